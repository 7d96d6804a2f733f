// Installs packages into a root disk from this machine, by chroot. In an emulated guest, the storage stack would take
// half an hour.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { execute, type Lab } from "./lab.ts";

/**
 * $1: the raw disk. $2: its mount point. $3: the packages. No service starts, and each machine gets an id of its own at
 * its first boot.
 */
const CHROOT = `mount -o loop "$1" "$2"
mount --bind -o ro "$3" "$2/srv/packages"
mount -t proc proc "$2/proc"
printf '#!/bin/sh\\nexit 101\\n' >"$2/usr/sbin/policy-rc.d"
chmod 755 "$2/usr/sbin/policy-rc.d"
env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$2" sh -e
rm "$2/usr/sbin/policy-rc.d"
: >"$2/etc/machine-id"
umount -R "$2"`;

/** Runs a shell script in the root file system on `disk`, without a network. */
export async function runOnDisk(lab: Lab, disk: string, script: string): Promise<void> {
  const root = join(lab.directory, "root");
  mkdirSync(root, { recursive: true });
  const namespaces = ["--mount", "--net", "--uts", "--ipc", "--pid", "--fork"];
  await execute(
    "unshare",
    [...namespaces, "sh", "-ec", CHROOT, "sh", disk, root, join(lab.directory, "packages")],
    script,
  );
}

/** Gives both nodes a fresh root disk on top of this one. */
export async function bootFrom(lab: Lab, disk: string): Promise<void> {
  for (const name of ["n1", "n2"]) {
    const overlay = join(lab.directory, name, "root.qcow2");
    await execute("qemu-img", ["create", "-q", "-f", "qcow2", "-F", "raw", "-b", disk, overlay]);
  }
}
