// Checks whether the device could be mounted on this node. It mounts nothing, because another node may have the disk.

import { checkAll, type PreflightResult } from "systole/sdk";
import { configuredDisk, isConfigured, mountTable, realPath } from "./identity.ts";
import type { Ctx } from "./manifest.ts";
import { hiddenMount } from "./mounts.ts";
import { statusOf } from "./status.ts";

/** Types that `mount` cannot mount from a host name without its helper program. */
const NEED_HELPER = ["nfs", "nfs4", "glusterfs"];
const IN_MEMORY = ["tmpfs", "ramfs"];

async function exists(ctx: Ctx, path: string): Promise<boolean> {
  return (await statusOf(ctx, path)) !== undefined;
}

async function checkDirectory(ctx: Ctx): Promise<PreflightResult> {
  const mounts = await mountTable(ctx);
  const directory = await realPath(ctx, ctx.params.directory);
  const other = hiddenMount(mounts, directory);
  if (other === undefined || (other.directory === directory && (await isConfigured(ctx, mounts, other))))
    return "ready";

  const notReady = `${other.source} (${other.type}) is mounted on ${other.directory}. Unmount that, or choose another directory.`;
  return { notReady, cause: "file", path: directory };
}

async function checkDevice(ctx: Ctx): Promise<PreflightResult> {
  const { device, type = /^[^/]+:\//.test(device) ? "nfs" : "" } = ctx.params;
  if (IN_MEMORY.includes(type) || (await configuredDisk(ctx)) !== undefined) return "ready";
  if (/^[A-Z]+=/.test(device)) return { notReady: `No disk has ${device}.`, cause: "file", path: "/dev/disk" };
  if (/^\/(?!\/)/.test(device))
    return (await exists(ctx, device))
      ? "ready"
      : { notReady: `${device} does not exist.`, cause: "file", path: device };

  if (NEED_HELPER.includes(type) && !(await exists(ctx, `/sbin/mount.${type}`)))
    return { notReady: `/sbin/mount.${type} does not exist. Install the client for ${type}.`, cause: "local" };
  return { unknown: `Only a mount shows whether ${device} is available.`, needsStart: true };
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkDirectory(ctx),
    () => checkDevice(ctx),
  );
}
