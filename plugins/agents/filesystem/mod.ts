// Resource agent that mounts a disk, an image file, a share, a directory (`bind`) or memory (`tmpfs`). Needs root.

import { AgentError, checkAll, defineResourceAgent, type PreflightResult, type ResourceState } from "systole/sdk";
import { healthOf } from "./health.ts";
import { holdOn } from "./holders.ts";
import {
  configuredDisk,
  forget,
  isBind,
  isConfigured,
  type Located,
  locate,
  locateForStop,
  mountTable,
  realPath,
  record,
  unreleasedDisk,
} from "./identity.ts";
import { type Ctx, exclusive, type Parameters, parameters, permissions, TOLERANT } from "./manifest.ts";
import { hiddenMount, isOnDisk, isSystemDisk, type Mount, mountOf } from "./mounts.ts";
import { statusOf } from "./status.ts";
import { unmount } from "./unmount.ts";

/** Classifies a failure of `mount`, so that the cluster knows whether another node could succeed. */
function mountError({ device, directory }: Parameters, stderr: string): AgentError {
  const text = `${device} cannot be mounted on ${directory}: ${stderr.trim().replace(/\s*\n\s*/g, " ")}`;
  if (/does not exist|can't find (UUID|LABEL|PARTUUID|PARTLABEL)/i.test(stderr))
    return new AgentError("arguments", text);
  // The message for a bad superblock mentions a "helper program" too.
  if (/unknown filesystem type|mount\.<type> helper/.test(stderr)) return new AgentError("not-installed", text);
  if (/must be superuser|permission denied/.test(stderr)) return new AgentError("privileges", text);
  return new AgentError("generic", text);
}

/** Throws if something else is mounted on the directory or below it, because the new mount would hide that. */
function refuseForeignMount({ device }: Parameters, { mounts, directory }: Located): void {
  const foreign = hiddenMount(mounts, directory);
  if (foreign === undefined) return;
  const why = `${foreign.source} (${foreign.type}) is mounted on ${foreign.directory}`;
  throw new AgentError(
    "arguments",
    `${device} was not mounted on ${directory}: ${why}. Unmount that, or choose another directory.`,
  );
}

async function mountDevice(ctx: Ctx, located: Located): Promise<Mount> {
  const { device, type, options } = ctx.params;
  const { directory } = located;
  refuseForeignMount(ctx.params, located);

  const disk = await configuredDisk(ctx);
  // Blocks that this node has cached are stale once another node has written to the disk.
  if (disk !== undefined) await ctx.run("blockdev", ["--flushbufs", disk.path], TOLERANT);

  const args = options === "" ? "X-mount.mkdir" : `${options},X-mount.mkdir`;
  const how = [...(type === undefined ? [] : ["-t", type]), "-o", args];
  const { code, stderr } = await ctx.run("mount", [...how, device, directory], TOLERANT);
  if (code !== 0) throw mountError(ctx.params, stderr);

  const mount = mountOf(await mountTable(ctx), directory);
  if (mount?.directory !== directory)
    throw new AgentError("generic", `mount succeeded, but nothing is on ${directory}.`);
  await record(ctx, mount);
  return mount;
}

async function stateWithoutMount(ctx: Ctx): Promise<ResourceState> {
  const disk = await unreleasedDisk(ctx);
  const hold = disk && (await holdOn(ctx, disk));
  const { device, directory } = ctx.params;
  return hold === undefined ? "stopped" : { failed: `${device} is not on ${directory}, but ${hold.why}.` };
}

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

/**
 * Checks whether the device could be mounted on this node. It mounts nothing, because another node may have the disk.
 */
function preflight(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkDirectory(ctx),
    () => checkDevice(ctx),
  );
}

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

async function strayCheck(ctx: Ctx): Promise<string | undefined> {
  const { mounts, own } = await locate(ctx);
  const mount = own ?? (isExclusiveDisk(ctx) ? await mountElsewhere(ctx, mounts) : undefined);
  return mount && `${mount.source} is mounted on ${mount.directory}.`;
}

export default defineResourceAgent({
  name: "filesystem",
  summary: "Mounts a disk, an image file, a share, a directory or memory",
  traits: { supplies: "mount", diskParameter: "device", mountParameter: "directory" },
  parameters,
  reloadable: ["killAfter"],
  permissions,
  exclusive,
  timeouts: { monitor: "20s", start: "60s", stop: "60s" },
  async monitor(ctx) {
    const { mounts, own, renamedFrom } = await locate(ctx);
    if (own === undefined) return await stateWithoutMount(ctx);

    const health = await healthOf(ctx, mounts, own);
    if (health !== "running" || renamedFrom === undefined) return health;
    const what = `${renamedFrom} of ${own.source}, which is mounted on ${own.directory}, was renamed to ${own.root}`;
    return { state: "running", degraded: `${what}. The next start will not mount it. Rename it back, or restart.` };
  },
  watch: async (ctx) => [{ mount: (await locate(ctx)).directory }],
  preflight,
  strayCheck,
  async start(ctx) {
    const located = await locate(ctx);
    const mount = located.own ?? (await mountDevice(ctx, located));
    const health = await healthOf(ctx, await mountTable(ctx), mount);
    if (health !== "running" && "failed" in health) throw new AgentError("generic", health.failed);
  },
  async stop(ctx) {
    const identified = await locateForStop(ctx);
    if (identified !== undefined) await unmount(ctx, identified);
    await forget(ctx);
  },
});
