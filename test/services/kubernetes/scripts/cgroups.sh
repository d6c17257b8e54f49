# The cluster and each of its machines have their own cgroups (version 1), and see no others.

CONTROLLERS='cpu|cpuacct|cpuset|memory|devices|freezer|blkio|pids|name=systemd'

# Prints each hierarchy that kubelet needs, such as "cpu,cpuacct", and this process's path in it.
own_cgroups() {
  sed -nE "s/^[0-9]+:((($CONTROLLERS),?)+):/\1 /p" /proc/self/cgroup
}

own_cgroup_folders() {
  local hierarchy path
  own_cgroups | while read -r hierarchy path; do
    echo "/sys/fs/cgroup/${hierarchy#name=}$path"
  done
}

# Moves this shell to the new cgroup $1 below its present one.
join_cgroup() {
  local parent
  for parent in $(own_cgroup_folders); do
    mkdir -p "$parent/$1"
    if [ -e "$parent/cpuset.cpus" ]; then
      cat "$parent/cpuset.cpus" >"$parent/$1/cpuset.cpus"
      cat "$parent/cpuset.mems" >"$parent/$1/cpuset.mems"
    fi
    echo $$ >"$parent/$1/cgroup.procs"
  done
}

# The same, and unmounts the outer cgroups.
enter_cgroup() {
  join_cgroup "$1"
  umount --recursive /sys/fs/cgroup
}

# Fails while the cgroup $1 has a process.
remove_cgroup() {
  local parent
  for parent in $(own_cgroup_folders); do
    [ ! -e "$parent/$1" ] || find "$parent/$1" -depth -type d -delete || return 1
  done
}

# Makes the kernel's settings read-only, and mounts the cgroups of this namespace.
mount_kernel_files() {
  local hierarchy
  mount -o bind,ro /proc/sys /proc/sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  own_cgroups | while read -r hierarchy _; do
    mount --mkdir -t cgroup -o "${hierarchy/name=/none,name=}" cgroup \
      "/sys/fs/cgroup/${hierarchy#name=}"
  done
}
