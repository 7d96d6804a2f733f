// Monitors a server whose disk hangs, without touching that disk.

import type { ResourceReport, ResourceState } from "systole/sdk";
import { findHungDisk, type HungDisk, wasDiskHung } from "../../shared/disks.ts";
import { publishUnfit, SCORES } from "../../shared/replication/election.ts";
import { publish, readNotice, readPeers } from "../../shared/replication/peers.ts";
import { readRecord } from "../../shared/replication/record.ts";
import type { Ctx } from "../parameters.ts";
import { TABLESPACES } from "../reading.ts";
import { HUNG } from "../session.ts";

const RECHECK_MS = 2_000;

/**
 * Whether this node is the primary, without asking its server. Its published state (notice) is missing after a restart
 * of Systole, so the cluster's role is the fallback.
 */
export async function isKnownAsPrimary(ctx: Ctx): Promise<boolean> {
  const notice = await readNotice(ctx, ctx.node);
  if (notice !== undefined) return notice.role === "primary";
  return (await ctx.cluster.instances()).some(({ node, role }) => node === ctx.node && role === "promoted");
}

/**
 * Whether a standby is in sync and fit to take over. The record alone does not tell: the standbys may use the same hung
 * storage, or have left since its last update.
 */
async function hasSuccessor(ctx: Ctx): Promise<boolean> {
  const inSync = (await readRecord(ctx.record))?.inSync ?? [];
  const peers = await readPeers(ctx);
  return peers.some(({ node, notice }) => inSync.includes(node) && notice?.role === "replica" && !notice.isUnfit);
}

/**
 * Why a hung disk forbids a switchover, if one does. It relies on the last monitors of this primary and of `target`,
 * since a query might hang too.
 */
export async function diskVeto(ctx: Ctx, target?: string): Promise<string | undefined> {
  if (await wasDiskHung(ctx))
    return `A disk of ${ctx.node} hangs, so PostgreSQL could not shut down there, and the node would be fenced. Check the storage.`;

  if (target === undefined || !(await readNotice(ctx, target))?.isUnfit) return undefined;
  return `A disk of ${target} hangs, or its data is damaged. "systole status" shows which.`;
}

async function probeDisks(ctx: Ctx, isSuspect: boolean): Promise<HungDisk | undefined> {
  const { dataDirectory } = ctx.params;
  const tablespaces = (await ctx.state.get(TABLESPACES))?.match(/.+/g) ?? [];
  const linked = ["pg_wal", ...tablespaces].map((link) => `${dataDirectory}/${link}`);
  return await findHungDisk(ctx, [dataDirectory, ...linked], isSuspect);
}

/**
 * Probes a disk again that was found hung. A restart of the server repairs no disk, so the last result holds until a
 * probe completes.
 */
export async function isDiskStillHung(ctx: Ctx): Promise<boolean> {
  return (await wasDiskHung(ctx)) && (await probeDisks(ctx, true)) !== undefined;
}

/**
 * The monitor's result while a disk hangs; undefined if all disks respond. A single monitor (interval 0) is read-only,
 * and tests only a disk that is known to hang. Only a primary fails, once the hang is overdue and a standby can take
 * over, because its stop would hang too and get the node fenced. A standby only stops being a candidate. `isSuspect`:
 * the server has not answered.
 */
export async function monitorDisks(ctx: Ctx, isSuspect: boolean): Promise<ResourceState | ResourceReport | undefined> {
  if ((await ctx.schedule.intervalMs()) === 0 && !(await wasDiskHung(ctx))) return undefined;

  const hung = await probeDisks(ctx, isSuspect);
  if (hung === undefined) return undefined;

  const isPrimary = await isKnownAsPrimary(ctx);
  if (isPrimary && hung.isOverdue && (await hasSuccessor(ctx))) {
    await ctx.state.set(HUNG, "yes");
    return { failed: hung.problem };
  }

  await ctx.promotionScore(isPrimary ? SCORES.primary : SCORES.never);
  await (isPrimary
    ? publish(ctx, { ...(await readNotice(ctx, ctx.node)), role: "primary", isUnmonitored: true })
    : publishUnfit(ctx));
  await ctx.schedule.recheck(RECHECK_MS);
  return { state: isPrimary ? "promoted" : "running", detail: hung.detail, degraded: hung.problem };
}
