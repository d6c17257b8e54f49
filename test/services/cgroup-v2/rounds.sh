# The guest's script. In each round, it kills the driver's container while four writers of another
# pod wait in `close`. guest-files.ts has the files in /test, and the variables.

CGROUPS=/sys/fs/cgroup
MANIFESTS=/etc/kubernetes/manifests
URL=http://127.0.0.1:4001

main() {
  trap 'show_logs; sleep 1; echo b >/proc/sysrq-trigger' EXIT
  describe_kernel
  fact cgroups "$(findmnt -n -o FSTYPE $CGROUPS)"
  await ctr version
  for image in /test/*.tar; do ctr --namespace k8s.io images import "$image"; done

  # The control: a cgroup that gives a controller to its children cannot take a process.
  mkdir $WATCHDOGS
  echo +memory >$WATCHDOGS/cgroup.subtree_control
  # In an emulator, kubelet's housekeeping would take most of the processor from the pods.
  systemctl set-property --runtime system.slice CPUWeight=10
  systemctl start kubelet
  await is_ready
  curl -fsS --json "{ \"volume\": \"$VOLUME\" }" $URL/volumes/create
  publish

  round control kill_and_allow_moves
  round kill kill_cgroup
  round memory exhaust_memory
  fact event "$(grep '^oom_group_kill [1-9]' "${container%/*}/memory.events" | cut -d ' ' -f 1)"
}

kill_cgroup() { echo 1 >"$container/cgroup.kill"; }
kill_and_allow_moves() { rmdir $WATCHDOGS && kill_cgroup; }
exhaust_memory() { echo 0 >"$container/memory.max"; }

# round NAME KILL
round() {
  echo "Round $1 begins after $(cut -d ' ' -f 1 /proc/uptime) s"
  log=/var/tmp/$1/log
  node=$(pgrep -of '^quorlite serve')
  container=$(cgroup_of "$node")
  cp "/test/$1.yaml" $MANIFESTS
  await has_four paused
  # At a reload, systemd applies its own view of the cgroups again.
  systemctl daemon-reload
  fact "$1-node" "$(echo "$container" | sed -E "s|^$CGROUPS/||; s/(pod|-)[0-9a-f]{32,}/\1ID/g")"
  # A watchdog's subshell has the same command line. It only watches the node, and may die with it.
  fact "$1-watchdog" $(places_of --parent "$node" -f ' keeper$')
  fact "$1-holder" $(places_of -f 'INT; read -r _$')
  fact "$1-problems" $(curl -fsS $URL/status | jq -r '.problems[].kind' | grep cgroup | sort)

  # A frozen node cannot store the open files. SIGSTOP would make the watchdog pause the writers.
  mkdir "$container/frozen"
  echo "$node" >"$container/frozen/cgroup.procs"
  echo 1 >"$container/frozen/cgroup.freeze"
  await grep -q 'frozen 1' "$container/frozen/cgroup.events"
  touch "/var/tmp/$1/go"
  await has_four closing
  await are_writers_waiting
  $2
  await have_writers_ended
  rm "$MANIFESTS/$1.yaml"

  await is_ready
  await call NodeUnpublishVolume
  publish
  fact "$1-stored" "$(grep -c ^stored "$log")"
  fact "$1-failed" $(sed -n 's/^failed //p' "$log" | sort | uniq -c)
  fact "$1-lost" $(lost_files)
}

# Without an API server, kubelet knows no CSI volume, so this script makes kubelet's calls.
publish() {
  # This file keeps kubelet from removing the folder of a pod that it does not know.
  install -D /dev/null "${TARGET%/*}/vol_data.json"
  await call NodePublishVolume
}

call() {
  curl -sS --http2-prior-knowledge --unix-socket "$CSI_SOCKET" -H 'content-type: application/grpc' \
    --data-binary "@/test/$1" -D /run/reply -o /dev/null "http://localhost/csi.v1.Node/$1"
  grep -q '^grpc-status: 0' /run/reply || { cat /run/reply && false; }
}

lost_files() {
  sed -n 's/^stored //p' "$log" | sort | while read -r name; do
    { read -r text <"$TARGET/$name" && [ "$text" = "$name" ]; } 2>/dev/null || echo "$name"
  done
}

# Prints the cgroups of the processes that `pgrep` finds with these arguments.
places_of() {
  for pid in $(pgrep "$@"); do cgroup_of "$pid"; done |
    sed "s|^$container$|container|; s|^$CGROUPS/||" | sort -u
}

cgroup_of() { sed "s|^0::|$CGROUPS|" "/proc/$1/cgroup"; }
is_ready() { curl -fsS --max-time 20 $URL/readyz; }
has_four() { [ "$(grep -c "^$1" "$log")" = 4 ]; }
are_writers_waiting() { [ "$(ps -C perl -o wchan:40= | grep -cE 'request_wait|fuse')" = 4 ]; }
have_writers_ended() { ! pgrep -x perl; }

# Repeats a command until it succeeds. The limit only ends a round that hangs.
await() {
  deadline=$(($(date +%s) + 480))
  until "$@" >/run/attempt 2>&1; do
    [ "$(date +%s)" -lt $deadline ] || { echo "Gave up on $*" && cat /run/attempt && exit 1; }
    sleep 3
  done
}

show_logs() {
  journalctl --no-pager -o cat -n 30 -u kubelet
  tail -n 60 /var/log/pods/*/*/*.log || true
}

main
