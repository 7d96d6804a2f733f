// Unmounts a filesystem, and waits until nothing on this machine holds it. It never unmounts lazily: that would report
// success while processes still write to a disk that another node then mounts.

import { AgentError } from "systole/sdk";
import { hasServer, probeServer } from "./health.ts";
import { holdOn, ownsDisk, siblingOf } from "./holders.ts";
import { type Identified, isSameMount, mediumOf, mountTable } from "./identity.ts";
import { type Ctx, TOLERANT } from "./manifest.ts";
import { isViewOf, type Mount, mountOf, subtree } from "./mounts.ts";
import { describeProcesses, usersOf } from "./users.ts";

const RETRY_MS = 50;
/** Largest share of the stop timeout for the grace period after SIGTERM. */
const GRACE_SHARE = 0.6;
/**
 * The time reserved for reporting what keeps the filesystem busy: a `share` of the timeout, between `least` and `most`.
 * A loaded machine needs more.
 */
const REPORT_MS = { least: 1_000, most: 5_000, share: 0.25 };

/** Terminates the processes that block an unmount: SIGTERM, then SIGKILL after the grace period. */
class Eviction {
  readonly #ctx: Ctx;
  readonly #graceMs: number;
  readonly #reportMs: number;
  /** By pid: the call's remaining time when the process got SIGTERM. All times in this class count down. */
  readonly #signalledAtMs = new Map<string, number>();
  /** All grace periods end at this remaining time. */
  readonly #graceEndsAtMs: number;

  constructor(ctx: Ctx) {
    const remainingMs = ctx.remainingMs();
    this.#ctx = ctx;
    this.#graceMs = ctx.params.killAfter;
    this.#graceEndsAtMs = remainingMs * (1 - GRACE_SHARE);
    this.#reportMs = Math.min(REPORT_MS.most, Math.max(REPORT_MS.least, remainingMs * REPORT_MS.share));
  }

  /** Signals the processes and sleeps. Throws shortly before the deadline. `why`: what blocks the unmount. */
  async evict(pids: readonly string[], why: string): Promise<void> {
    const ctx = this.#ctx;
    const { directory } = ctx.params;
    const nowMs = ctx.remainingMs();
    if (nowMs < this.#reportMs) {
      const who =
        pids.length === 0
          ? "No process uses it: look for swap files, loop devices and NFS exports."
          : `These processes use it and do not terminate: ${await describeProcesses(ctx, pids)}.`;
      throw new AgentError("generic", `${directory} cannot be unmounted (${why}). ${who}`);
    }

    const overdue = pids.filter(
      (pid) => nowMs < this.#graceEndsAtMs || (this.#signalledAtMs.get(pid) ?? nowMs) - nowMs >= this.#graceMs,
    );
    const fresh = pids.filter((pid) => !this.#signalledAtMs.has(pid) && !overdue.includes(pid));

    if (fresh.length > 0) {
      ctx.log.info(`Sent SIGTERM, because they use ${directory}: ${await describeProcesses(ctx, fresh)}`);
      for (const pid of fresh) this.#signalledAtMs.set(pid, nowMs);
      await ctx.run("kill", ["-TERM", ...fresh], TOLERANT);
    }
    if (overdue.length > 0) {
      ctx.log.warn(`Killed, because they use ${directory}: ${await describeProcesses(ctx, overdue)}`);
      await ctx.run("kill", ["-KILL", ...overdue], TOLERANT);
    }

    await ctx.sleep(RETRY_MS);
  }
}

/**
 * Makes the parent of `mount` private if it has peers that are not `selected` for unmounting. An unmount propagates to
 * the peers of its parent, and a peer that stays, such as the source of a bind mount, must keep its submounts.
 */
async function isolateParent(
  ctx: Ctx,
  mounts: readonly Mount[],
  selected: readonly Mount[],
  mount: Mount,
): Promise<void> {
  const parent = selected.find(({ id }) => id === mount.parent);
  if (parent?.peerGroup === undefined || parent.directory === mount.directory) return;
  if (mounts.some((peer) => peer.peerGroup === parent.peerGroup && !selected.includes(peer)))
    await ctx.run("mount", ["--no-canonicalize", "--make-private", parent.directory]);
}

/** Unmounts the selected mounts and their submounts. */
async function unmountAll(ctx: Ctx, eviction: Eviction, select: (mount: Mount) => boolean): Promise<void> {
  const silent = new Set<string>();
  for (;;) {
    const mounts = await mountTable(ctx);
    const selected = mounts
      .filter(select)
      .toReversed()
      .flatMap((one) => subtree(mounts, one));
    const [first] = selected;
    if (first === undefined) return;

    // `umount` takes a path, and would hit whatever hides the mount.
    const mount = selected.find((one) => mountOf(mounts, one.directory) === one);
    if (mount === undefined) {
      const cover = mountOf(mounts, first.directory);
      const why = `${first.directory} is hidden by the mount of ${cover?.source} on ${cover?.directory}`;
      throw new AgentError("generic", `${ctx.params.directory} cannot be unmounted: ${why}. Unmount that first.`);
    }

    await isolateParent(ctx, mounts, selected, mount);
    // Force aborts the requests in flight, so it is used only if the server does not respond.
    if (hasServer(mount) && !silent.has(mount.device) && (await probeServer(ctx, mount)).isSilent)
      silent.add(mount.device);
    const force = silent.has(mount.device) ? ["--force", "--internal-only"] : [];
    const { code, stderr } = await ctx.run("umount", ["--no-canonicalize", ...force, mount.directory], TOLERANT);
    if (code === 0) continue;

    const isWhole = mounts.every((other) => other.device !== mount.device || selected.includes(other));
    await eviction.evict(await usersOf(ctx, { mount, isWhole }), stderr.trim());
  }
}

/** Waits until the disk is free for another node, and terminates the containers that still hold it. */
async function releaseDisk(ctx: Ctx, eviction: Eviction, identified: Identified): Promise<void> {
  for (let hold = await holdOn(ctx, identified); hold !== undefined; hold = await holdOn(ctx, identified))
    await eviction.evict(hold.pids, hold.why);
  const { mount, medium } = identified;
  const sibling = siblingOf(await mountTable(ctx), mount);
  if (sibling !== undefined && (await mediumOf(ctx, mount)) === medium)
    ctx.log.warn(
      `Another subvolume of ${mount.source} stays mounted on ${sibling.directory}. No other node may mount the disk.`,
    );
}

/**
 * Removes the resource's mount, which may be gone already. For a disk, also removes every other mount of the same
 * files.
 */
export async function unmount(ctx: Ctx, identified: Identified): Promise<void> {
  const { mount } = identified;
  const eviction = new Eviction(ctx);
  const isOwner = ownsDisk(ctx.params, await mountTable(ctx), mount);
  // The same mount may have been made several times on the directory.
  const isStacked = (other: Mount): boolean => isSameMount({ ...other, id: mount.id }, mount);
  await unmountAll(ctx, eviction, (other) => (isOwner ? isViewOf(other, mount) : isStacked(other)));
  if (isOwner) await releaseDisk(ctx, eviction, identified);
}
