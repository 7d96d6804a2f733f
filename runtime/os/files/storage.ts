// Tells whether other machines can reach the storage of a path, from the mount table and sysfs. It touches no mounted
// file system, so it also works while one hangs.
//
// Source: proc_pid_mountinfo(5), sysfs(5), makedev(3).

import type { DataLocation } from "../../model/records/preflight/survey.ts";
import { md5Hex } from "../md5.ts";
import { innermost, type Mount } from "./mounts.ts";
import { fileCall } from "./resource-files.ts";

type Storage = DataLocation["storage"];

const SHARED_TYPES = /^(nfs4?|cifs|smb3|ceph|gfs2|ocfs2|lustre|gpfs|beegfs|cvfs|fuse\.(glusterfs|ceph-fuse|sshfs))$/;
/** Only one machine can have these mounted, whatever their disk is. */
const LOCAL_TYPES = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|jfs|vfat|tmpfs|ramfs|overlay)$/;
/** By their path in sysfs: replicated and network disks, iSCSI, Fibre Channel and NVMe over Fabrics. */
const SHARED_DISKS = /\/((drbd|rbd|nbd|session)\d+|rport-[^/]+|nvme-fabrics)(\/|$)/;
const MAX_LOWER_DEVICES = 256;
const IDENTITY_CHARACTERS = 12;

/** The whole disks below a device in sysfs, through partitions, LVM, multipath and RAID. */
async function disksOf(entry: string): Promise<string[]> {
  const real = await fileCall("realpath", entry).catch(() => undefined);
  if (real === undefined) return [];
  // The disk below DRBD is a local one.
  if (SHARED_DISKS.test(real)) return [real];

  const partition = await fileCall("stat", `${real}/partition`).catch(() => undefined);
  if (partition !== undefined) return await disksOf(`${real}/..`);

  const lower = await fileCall("list", `${real}/slaves`, MAX_LOWER_DEVICES).catch(() => []);
  const disks = await Promise.all(lower.map(({ name }) => disksOf(`${real}/slaves/${name}`)));
  return lower.length === 0 ? [real] : disks.flat();
}

/**
 * Whether a block device is local or shared. Both arguments are entries of sysfs. It is local if it shares a disk with
 * the root file system, and shared if all its disks are in SHARED_DISKS. Anything else is unknown, because a virtual or
 * SAS disk may be attached to several machines.
 */
export async function diskStorage(device: string, rootDevice: string): Promise<Storage> {
  const disks = await disksOf(device);
  const systemDisks = await disksOf(rootDevice);
  if (disks.some((disk) => systemDisks.includes(disk))) return "local";
  return disks.length > 0 && disks.every((disk) => SHARED_DISKS.test(disk)) ? "shared" : "unknown";
}

/**
 * An id for storage under this running kernel. Device numbers and the boot id do not suffice: machines from one image
 * have the same numbers, and containers may have boot ids of their own. So the kernel is recognised by the nanosecond
 * at which it set up /dev/zero.
 */
async function identityOf(...parts: readonly string[]): Promise<Pick<DataLocation, "identity">> {
  const stamp = (await fileCall("describe", "/dev/zero").catch(() => undefined))?.details.ctimeNs;
  return stamp === undefined ? {} : { identity: md5Hex([stamp, ...parts].join(" ")).slice(0, IDENTITY_CHARACTERS) };
}

/** The path of what `mount` takes as a device, such as `LABEL=db`. A share has none. */
export function devicePath(device: string): string | undefined {
  const path = device.replace(/^((?:PART)?(?:UUID|LABEL))=/, (_, tag: string) => `/dev/disk/by-${tag.toLowerCase()}/`);
  return /^\/(?!\/)/.test(path) ? path : undefined;
}

/** MAJOR:MINOR, if it is a block device. */
export async function deviceNumber(path: string): Promise<string | undefined> {
  const facts = await fileCall("describe", path).catch(() => undefined);
  if (facts?.type !== "block-device") return undefined;

  // The encoding of makedev(3).
  const number = BigInt(facts.details.rdev);
  return `${(number >> 8n) & 0xfffn}:${(number & 0xffn) | ((number >> 12n) & 0xf_ff00n)}`;
}

/**
 * Whether the path is on a network or cluster file system. The root file system does not count, even if it comes from
 * the network. The path must have no links.
 */
export function isOnSharedStorage(path: string, mounts: readonly Mount[]): boolean {
  const mount = innermost(mounts, path).at(-1);
  return SHARED_TYPES.test(mount?.type ?? "") && mount?.device !== innermost(mounts, "/").at(-1)?.device;
}

/** Describes the storage of a path. The path must have no links, and need not exist. */
export async function storageOf(path: string, mounts: readonly Mount[]): Promise<Omit<DataLocation, "path">> {
  const mount = innermost(mounts, path).at(-1);
  const rootDevice = innermost(mounts, "/").at(-1)?.device;

  const device = path.startsWith("/dev/") ? await deviceNumber(path) : undefined;
  if (device !== undefined) {
    const storage = await diskStorage(`/sys/dev/block/${device}`, `/sys/dev/block/${rootDevice}`);
    return { mountPoint: path, storage, ...(await identityOf(device)) };
  }
  // A volume may have its device only on the active node.
  if (mount === undefined || mount.point === "/dev") return { mountPoint: path, storage: "unknown" };

  const isLocal = mount.device === rootDevice || LOCAL_TYPES.test(mount.type);
  if (isOnSharedStorage(path, mounts)) return { mountPoint: mount.point, storage: "shared" };

  const identity = await identityOf(mount.device, mount.root, mount.point);
  return { mountPoint: mount.point, storage: isLocal ? "local" : "unknown", ...identity };
}
