// Resource agent that mounts a disk, an image file, a share, a directory (`bind`) or memory (`tmpfs`). Needs root.

import { AgentError, defineResourceAgent, type ResourceState } from "systole/sdk";
import { healthOf } from "./health.ts";
import { holdOn } from "./holders.ts";
import {
  configuredDisk,
  forget,
  type Located,
  locate,
  locateForStop,
  mountTable,
  record,
  unreleasedDisk,
} from "./identity.ts";
import { type Ctx, exclusive, type Parameters, parameters, permissions, TOLERANT } from "./manifest.ts";
import { hiddenMount, type Mount, mountOf } from "./mounts.ts";
import { preflight } from "./preflight.ts";
import { strayCheck } from "./stray.ts";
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
