// Finds what keeps a disk in use after it was unmounted from the resource's directory. A stop waits until the disk is
// free. The monitor must report such a disk too, because the cluster accepts a failed stop if the monitor then returns
// "stopped".

import { driverEntry, type Identified, isBind, mediumOf, mountTable } from "./identity.ts";
import type { Ctx, Parameters } from "./manifest.ts";
import { isOnDisk, isSystemDisk, isViewOf, type Mount } from "./mounts.ts";
import { namespaceHolders } from "./users.ts";

/**
 * Whether a stop must free the whole disk. That is not so for a bind mount, a share, or the operating system's disk.
 */
export function ownsDisk(params: Parameters, mounts: readonly Mount[], mount: Mount): boolean {
  return !isBind(params) && isOnDisk(mount) && !isSystemDisk(mounts, mount);
}

/**
 * Any remaining mount of the same disk (root `/`). After the resource's unmount, that is another subvolume, which may
 * be a separate resource.
 */
export function siblingOf(mounts: readonly Mount[], mount: Mount): Mount | undefined {
  return mounts.find((other) => isViewOf(other, { ...mount, root: "/" }));
}

/**
 * Updates the device number of a recorded mount. A btrfs gets a new number when it is mounted after its last unmount.
 */
function renumbered(mounts: readonly Mount[], mount: Mount): Mount {
  const current = mounts.find(({ source, type }) => source === mount.source && type === mount.type);
  return mount.type === "btrfs" && current !== undefined ? { ...mount, device: current.device } : mount;
}

export interface Hold {
  readonly why: string;
  /** Processes whose exit releases the disk, if they can be found. */
  readonly pids: readonly string[];
}

/** What on this node still holds the files of a mount that is gone. Undefined if nothing does. */
export async function holdOn(ctx: Ctx, { mount: recorded, medium }: Identified): Promise<Hold | undefined> {
  const mounts = await mountTable(ctx);
  const mount = renumbered(mounts, recorded);
  // Another medium means that the loop device has been reused for another image.
  if (!ownsDisk(ctx.params, mounts, mount) || (await mediumOf(ctx, mount)) !== medium) return undefined;

  const view = mounts.find((other) => isViewOf(other, mount));
  if (view !== undefined) return { why: `it is still mounted on ${view.directory}`, pids: [] };

  // While another subvolume is mounted, the disk stays in use, so only this subvolume's files count.
  const hasSibling = siblingOf(mounts, mount) !== undefined;
  const pids = await namespaceHolders(ctx, hasSibling ? mount : { ...mount, root: "/" });
  if (pids.length > 0) return { why: "it is still mounted in a container or another mount namespace", pids };

  if (hasSibling || (await driverEntry(ctx, mount.source)) === undefined) return undefined;
  const why = `the kernel still uses ${mount.source}, as after "umount --lazy", for an overlay, or while it is frozen`;
  return { why, pids: [] };
}
