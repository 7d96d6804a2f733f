# job.sh TIMES_FILE TSX_CACHE MODE COMMAND...: runs the process of a job, and records its CPU time.
# In the mode "isolated", this shell is the init process of new namespaces: it reaps orphans, and its end kills them.
# In the mode "background", the job gets only the CPU time that no other wants.
set -e
times_file=$1 tsx_cache=$2 mode=$3
shift 3

if [ "$mode" = isolated ]; then
  ip link set lo up
  mount -t tmpfs tmpfs "$TMPDIR"
  mount -t tmpfs tmpfs /dev/shm
  # Names in these directories are unique only within one PID namespace.
  for directory in /run/netns /run/systole-nodes /run/systole-started; do
    mkdir -p "$directory"
    mount -t tmpfs -o mode=755 tmpfs "$directory"
  done
  # Some OCF agents run `su - root`. What the profile does on this machine, and how long it takes, is unknown.
  for profile in ~root/.bash_profile ~root/.bash_login ~root/.profile; do
    if [ -f "$profile" ]; then mount --bind /dev/null "$profile"; fi
  done
elif [ "$mode" = background ]; then
  # The kernel shares CPU time between sessions first, and each job has its own.
  if [ -w /proc/self/autogroup ]; then echo 19 >/proc/self/autogroup || true; fi
  set -- nice -n 19 chrt --idle 0 "$@"
fi

# tsx keeps what it has compiled in TMPDIR, which is new for each job.
mkdir -p "$tsx_cache"
ln -s "$tsx_cache" "$TMPDIR/tsx-$EUID"

status=0
"$@" || status=$?
times >"$times_file"
exit "$status"
