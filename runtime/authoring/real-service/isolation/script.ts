// The shell script that builds the isolation of `systole conform --real`, and starts a program in it. The shell stays
// the first process of the PID namespace, because Node.js would not reap orphans.
//
// The script has two stages. The first builds the mounts. The second enters a nested user namespace, in which Linux
// locks those mounts. Even root has no rights over the machine there: it cannot undo a mount, create a device, load a
// module or set the clock.
//
// Source: user_namespaces(7), mount_namespaces(7), pivot_root(2), and the kernel's
// Documentation/filesystems/overlayfs.rst.

import { shellWords } from "../../../model/command-line.ts";
import type { Entry, Layout } from "./layout.ts";

export interface ScriptOptions {
  readonly layout: Layout;
  /** The source of every mount, by which the program recognises them. */
  readonly label: string;
  readonly isRoot: boolean;
  /** The contents of uid_map and gid_map for the second stage. */
  readonly maps: { readonly users: string; readonly groups: string };
  readonly directory: string;
  readonly command: readonly string[];
}

/**
 * The script's shell functions. The new root is built on a tmpfs over /sys, which every machine has and no overlay
 * needs.
 */
const FUNCTIONS = `
root=/sys/root
layers=0
mount() { command mount --no-mtab "$@"; }
fresh() { mkdir -p "$root$2"; mount -t "$1" -o "$3" "$label" "$root$2"; }
protect() { mount -o remount,bind,ro "$1"; }

link() { ln -sfn -- "$2" "$root$1"; }
directory() { path=$1; shift; install -d "$@" "$root$path"; }
copy() { path=$1; shift; install "$@" "$path" "$root$path" || true; }

# A directory that cannot be a layer stays empty.
overlay() {
  path=$1; shift; layers=$((layers + 1))
  install -d "$@" /sys/upper$layers /sys/work$layers
  mkdir -p "$root$path"
  cd "$path" &&
    mount -t overlay -o "nodev,lowerdir=.,upperdir=/sys/upper$layers,workdir=/sys/work$layers$xattr" "$label" "$root$path" || true
}`;

const PRIVATE_MOUNTS = `
fresh tmpfs /run nodev,mode=755
fresh tmpfs /run/lock nodev,mode=1777
fresh tmpfs /tmp nodev,mode=1777
[ -L $root/var ] || [ -L $root/var/tmp ] || fresh tmpfs /var/tmp nodev,mode=1777
fresh tmpfs /dev nodev,mode=755
fresh tmpfs /dev/shm nodev,mode=1777
fresh devpts /dev/pts newinstance,ptmxmode=666
for name in null zero full random urandom tty; do
  : >$root/dev/$name
  mount --bind /dev/$name $root/dev/$name
  protect $root/dev/$name
done
link /dev/ptmx pts/ptmx
link /dev/fd /proc/self/fd
link /dev/stdin fd/0
link /dev/stdout fd/1
link /dev/stderr fd/2
fresh sysfs /sys ro
fresh proc /proc nosuid,nodev,noexec`;

/**
 * Makes the writable parts of /proc read-only, because they accept root's user id from any namespace. /proc/sys/net
 * stays writable: it concerns only the network namespace of the process that uses it.
 */
const PROTECT_PROC = `
for path in $(find $root/proc -mindepth 1 -maxdepth 1 ! -name '[0-9]*' ! -type l \\( -type d -o -perm /222 \\)); do
  mount --bind $path $path
  if [ $path = $root/proc/sys ]; then mount --bind $path/net $path/net; fi
  protect $path
done`;

const CHANGE_ROOT = `
cd $root
mkdir run/machine
pivot_root . run/machine
cd /
umount --no-mtab --lazy /run/machine
rmdir /run/machine`;

/**
 * The second stage. It waits until the first has written its id maps, because only a process outside a user namespace
 * may map more than one user into it. /sys is mounted again to show the new network.
 */
const SECOND_STAGE = `
until read -r _ </proc/self/gid_map; do sleep 0.01; done
mount --no-mtab -t sysfs -o ro "$0" /sys
ip link set lo up
cd "$1"
shift
exec "$@"`;

function entryLine(entry: Entry, isRoot: boolean): string {
  if (entry.kind === "link") return shellWords("link", entry.path, entry.target);

  const { mode, uid, gid } = entry.facts;
  const owner = isRoot ? ["-o", `${uid}`, "-g", `${gid}`] : [];
  return shellWords(entry.kind, entry.path, "-m", (mode & 0o1777).toString(8), ...owner);
}

/** For the standard input of `sh`, in new mount, PID and network namespaces. */
export function isolationScript({ layout, label, isRoot, maps, directory, command }: ScriptOptions): string {
  const lines = (entries: readonly Entry[]): string => entries.map((entry) => entryLine(entry, isRoot)).join("\n");
  // An ordinary user keeps their id, since databases refuse root, and gets the capabilities for addresses and mounts.
  const unshare = ["unshare", "--user", "--mount", "--net", "--ipc", "--uts", ...(isRoot ? [] : ["--keep-caps"])];

  return `main() {
umask 022
label=${shellWords(label)}
xattr=${isRoot ? "" : ",userxattr"}
${FUNCTIONS}
mount -t tmpfs -o nodev "$label" /sys
fresh tmpfs "" nodev,mode=755
${lines(layout.machine)}
${PRIVATE_MOUNTS}
${isRoot ? PROTECT_PROC : ""}
${lines(layout.needed)}
${CHANGE_ROOT}

${shellWords(...unshare, "sh", "-ec", SECOND_STAGE, label, directory, ...command)} &
while [ "$(readlink /proc/$!/ns/user)" = "$(readlink /proc/1/ns/user)" ]; do sleep 0.01; done
env printf %s ${shellWords(maps.users)} >/proc/$!/uid_map
env printf %s ${shellWords(maps.groups)} >/proc/$!/gid_map
wait $!
}
set -eu
[ $$ = 1 ]
main </dev/null
`;
}
