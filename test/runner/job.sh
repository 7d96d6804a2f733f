# job.sh TIMES_FILE MODE COMMAND...: runs the process of a job, and records its CPU time.
# In the mode "isolated", this shell is the init process of new namespaces: it reaps orphans, and its end kills them.
set -e
times_file=$1 mode=$2
shift 2

if [ "$mode" = isolated ]; then
  ip link set lo up
  mount -t tmpfs tmpfs "$TMPDIR"
  mount -t tmpfs tmpfs /dev/shm
  # Names in these directories are unique only within one PID namespace.
  for directory in /run/netns /run/systole-nodes; do
    mkdir -p "$directory"
    mount -t tmpfs -o mode=755 tmpfs "$directory"
  done
fi

status=0
"$@" || status=$?
times >"$times_file"
exit "$status"
