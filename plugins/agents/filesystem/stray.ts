// Finds a mount of the resource's device that the cluster has not made, whatever its health.

import { configuredDisk, isBind, isConfigured, locate } from "./identity.ts";
import { type Ctx, exclusive } from "./manifest.ts";
import { isOnDisk, isSystemDisk, type Mount } from "./mounts.ts";

/**
 * Whether a mount of the device on any directory is a stray one, because a second mount would damage the disk. On a
 * node from which constraints exclude the resource, the device's name may mean another disk.
 */
function isExclusiveDisk({ params, placement }: Ctx): boolean {
  const isShareable = params.forceClone === true || exclusive.unless?.["type"]?.includes(params.type ?? "") === true;
  return !isShareable && !isBind(params) && placement?.isExcluded !== true;
}

async function mountElsewhere(ctx: Ctx, mounts: readonly Mount[]): Promise<Mount | undefined> {
  const disk = await configuredDisk(ctx);
  // btrfs has device numbers of its own, and an image file is mounted through a loop device.
  const isCandidate = ({ device, source }: Mount): boolean =>
    disk === undefined ? source.startsWith("/dev/loop") : device === disk.number || device.startsWith("0:");

  for (const mount of mounts.filter(isOnDisk).filter(isCandidate))
    if (!isSystemDisk(mounts, mount) && mount.directory !== "/" && (await isConfigured(ctx, mounts, mount)))
      return mount;
  return undefined;
}

export async function strayCheck(ctx: Ctx): Promise<string | undefined> {
  const { mounts, own } = await locate(ctx);
  const mount = own ?? (isExclusiveDisk(ctx) ? await mountElsewhere(ctx, mounts) : undefined);
  return mount && `${mount.source} is mounted on ${mount.directory}.`;
}
