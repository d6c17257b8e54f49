/** Lets Podman run in a test's own namespaces, without a registry, a network or a cgroup. */

/** The image is empty. Its programs are those of the machine. */
export const IMAGE = 'localhost/empty';

/** Returns shell commands after which `podman` keeps all its state in `directory`. */
export function podmanIn(directory: string): string {
  return `mkdir -p ${directory}/image ${directory}/tmp
export CONTAINERS_CONF=${directory}/containers.conf
export CONTAINERS_STORAGE_CONF=${directory}/storage.conf
test -e /sys/fs/cgroup/cgroup.procs || mount -t cgroup2 -o ro none /sys/fs/cgroup
cat > $CONTAINERS_CONF <<END
[containers]
volumes = ["/usr:/usr:ro"]
cgroups = "disabled"
netns = "host"
pids_limit = 0
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
log_driver = "k8s-file"
[network]
network_config_dir = "${directory}/network"
[engine]
runtime = "crun"
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
tmp_dir = "${directory}/tmp"
END
cat > $CONTAINERS_STORAGE_CONF <<END
[storage]
driver = "vfs"
graphroot = "${directory}/graph"
runroot = "${directory}/run"
END
if ! podman image exists ${IMAGE}; then
  cp -P /bin /lib /lib64 ${directory}/image
  tar -C ${directory}/image -c . | podman import -q - ${IMAGE} >/dev/null
fi`;
}
