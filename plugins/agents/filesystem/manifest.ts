// Parameters and permissions of the filesystem agent.

import { type Context, Duration, type Exclusive, type Static, Type } from "systole/sdk";

export const parameters = Type.Object({
  device: Type.String({
    description:
      "What to mount: a disk (`/dev/sdb1`, `UUID=...`, `LABEL=...`), an image file (with the option `loop`), a share (`server:/export`), a directory (with the option `bind`), or `tmpfs`",
    title: "a device, file or share, such as /dev/sdb1",
    pattern: "^[^\\s-]\\S*$",
  }),
  directory: Type.String({
    description: "Mount point. It is created if it is missing",
    title: "an absolute path, such as /srv/data, without a trailing slash",
    pattern: "^(/(?!\\.{1,2}(/|$))[^/\\n]+)+$",
  }),
  type: Type.Optional(
    Type.String({
      description: "Type of the filesystem, such as ext4, xfs, nfs or tmpfs; by default `mount` detects it",
      title: "the type of a filesystem, such as ext4",
      pattern: "^[a-z0-9][\\w.-]*$",
    }),
  ),
  options: Type.String({
    description: "Comma-separated options of `mount`, such as `noatime,ro`",
    title: "comma-separated mount options, such as noatime,ro",
    pattern: "^([^\\s,-][^\\s]*)?$",
    default: "",
  }),
  killAfter: Duration(
    "Grace period on stop: processes that use the filesystem get SIGTERM, and SIGKILL after this time",
    { defaultMs: 5_000 },
  ),
  forceClone: Type.Optional(
    Type.Boolean({
      description:
        "Allows a clone although `type` is not known to be safe on several nodes, as when each node has its own disk",
    }),
  ),
});

export const permissions = {
  run: [
    "mount -o * {device} *",
    "mount -t {type} -o * {device} *",
    "mount --no-canonicalize --make-private *",
    "umount --no-canonicalize *",
    "umount --no-canonicalize --force --internal-only *",
    "blockdev --flushbufs *",
    "findfs {device}",
    "find /sys/fs -maxdepth 4 -name cgroup -prune -o -name * -print",
    "find /proc -mindepth 2 -maxdepth 3 ( -lname * -o -lname * ) -print",
    "find /proc/self/ns /proc -maxdepth 3 -lname * -printf *",
    "grep -HsF * ...",
    "ss -xaHpe",
    "nsenter -t * -n ss -xaHpe",
    "ps -o pid=,comm= -p *",
    "kill -TERM ...",
    "kill -KILL ...",
  ],
  read: [
    "status /**",
    "/proc/self/mountinfo",
    "/proc/sys/kernel/random/boot_id",
    "/sys/devices/virtual/block/*/diskseq",
    "/sys/devices/virtual/block/*/loop/backing_file",
  ],
} as const;

/** Network filesystems. */
export const SHARE_TYPES = [
  "nfs",
  "nfs4",
  "efs",
  "cifs",
  "smb3",
  "smbfs",
  "ceph",
  "glusterfs",
  "lustre",
  "9p",
  "virtiofs",
];
export const READ_ONLY_TYPES = ["iso9660", "squashfs", "erofs", "cramfs", "romfs"];

/**
 * Keeps the resource on one node at a time. The option `ro` is no exception: ext4 and XFS replay their journal even
 * then.
 */
export const exclusive: Exclusive = {
  reason: "a filesystem such as ext4, XFS or btrfs is destroyed when two nodes mount the same disk",
  unless: {
    type: ["gfs2", "ocfs2", "cvfs", ...SHARE_TYPES, ...READ_ONLY_TYPES, "tmpfs", "ramfs", "overlay", "none"],
    options: ["bind", "rbind", "bind,ro", "ro,bind"],
    forceClone: ["true"],
  },
};

export type Parameters = Static<typeof parameters>;
export type Ctx = Context<Parameters, typeof permissions>;

/** Options of `run` for a program whose failure is handled by the caller, and whose messages are parsed. */
export const TOLERANT = { allowFailure: true, env: { LC_ALL: "C" } } as const;
