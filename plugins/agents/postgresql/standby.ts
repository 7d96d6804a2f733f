// Monitors a running PostgreSQL standby that has a primary: follows it, and repairs replication.

import { AgentError, type ResourceReport } from "systole/sdk";
import { recordContact } from "../shared/replication/contact.ts";
import { SCORES } from "../shared/replication/election.ts";
import {
  hasRegressed,
  isAdmitted,
  isLegacy,
  predatesManualPromotion,
  recordForLegacy,
  recordHighWater,
  reportFollower,
} from "../shared/replication/follower.ts";
import type { Peer } from "../shared/replication/peers.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import { followBacklog } from "./archive/backlog.ts";
import { replayPenalty } from "./candidate.ts";
import { beginRewind, replaceData, UNPROVEN, waitAsForeign } from "./copy.ts";
import { RESTARTED } from "./failed-replay.ts";
import { readControl } from "./files.ts";
import { conditionOf, scanIfDue } from "./health/condition.ts";
import { RECHECK_MS, RECOVERING } from "./jobs.ts";
import { canLowerLimits, raisedLimitsProblem } from "./limits.ts";
import { checkLogins, loginProblem } from "./logins.ts";
import { hasManualPromotion } from "./manual-promotion.ts";
import type { Ctx } from "./parameters.ts";
import { acksOf, positionOf, type Reading, readIfReady, replayLagBytes } from "./reading.ts";
import { unblockReplay } from "./replay.ts";
import { isRestored, trustData } from "./restored.ts";
import { sql } from "./session.ts";
import { createSlotsSql, DROP_SLOTS, dropSlotsSql, slotOf } from "./slots.ts";
import { bringUp } from "./startup.ts";
import { recordForks } from "./timelines.ts";
import { advanceWal, diagnose, follow } from "./upstream.ts";

/** Twice the `wal_retrieve_retry_interval` that the agent sets. */
const RECONNECT_MS = 2_000;
const PAUSED =
  "Its replay of WAL is paused, by pg_wal_replay_pause() or by a setting that is lower than the primary's. To resume: SELECT pg_wal_replay_resume()";
const REPLAY_DETAILS: Readonly<Record<Reading["replay"], string>> = {
  idle: "replay is done",
  working: "replay is behind",
  blocked: "a query blocks the replay",
  delayed: "replay is delayed",
  paused: "replay is paused",
};

/**
 * Starts the repair that a standby needs, or returns why it does not stream. `received`: undefined until it accepts
 * connections.
 */
async function repair(ctx: Ctx, primary: Peer, own: Position, received?: number): Promise<ResourceReport | string> {
  const isReady = received !== undefined;
  try {
    const diagnosis = await diagnose(ctx, primary.node, own);
    if (diagnosis === "foreign") return await waitAsForeign(ctx);
    if (primary.notice !== undefined) await sql(ctx, createSlotsSql([slotOf(ctx.node)]), primary.node);
    if (diagnosis === "compatible" && isReady && own.history !== (await readRecord(ctx.record))?.history)
      await advanceWal(ctx, primary.node, received);
    if (diagnosis === "compatible" || (diagnosis === "wal-removed" && !isReady))
      return `It is not streaming from ${primary.node} yet. If this lasts, see the server's log.`;
    const record = await readRecord(ctx.record);
    if (!isAdmitted(record, primary))
      return `Its data differs from that of ${primary.node}, which the cluster has not admitted as the primary.`;
    // A rewind discards what a copy keeps, also the files that the primary has lost.
    const mustKeep = predatesManualPromotion(record, own) || primary.notice?.condition === "damaged";
    if (diagnosis === "diverged" && isReady && !mustKeep) return await beginRewind(ctx, primary.node);
    const why = diagnosis === "diverged" ? "has another history" : "has removed WAL that this standby needs";
    return await replaceData(ctx, `${primary.node} ${why}.`);
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return `It cannot replicate from ${primary.node}: ${error.message}`;
  }
}

/**
 * Repairs a copy or rewind that cannot become consistent, because its source was replaced by a primary with less WAL.
 */
async function repairUnready(ctx: Ctx, primary: Peer): Promise<ResourceReport | undefined> {
  const { database, needed } = await readControl(ctx);
  if (needed.offset === 0 || needed.history === (await readRecord(ctx.record))?.history) return undefined;
  const outcome = await repair(ctx, primary, { database, ...needed });
  return typeof outcome === "string" ? undefined : outcome;
}

/** Restored data is trusted again once it has the primary's current offset. */
async function setTarget(ctx: Ctx, primary: Peer, own: Position): Promise<void> {
  const offset = await sql(ctx, "SELECT pg_current_wal_flush_lsn() - '0/0'", primary.node).catch(() => undefined);
  if (offset === undefined) return;
  await recordHighWater(ctx, { ...own, offset: Number(offset) });
  await trustData(ctx);
}

/**
 * A failover slot that has moved to the primary comes back as a synchronized copy, which the stale original would block.
 * A slot that merely has the same name there was never `synced`.
 */
async function dropSupersededSlots(ctx: Ctx, { failoverSlots }: Reading, primary: Peer): Promise<void> {
  const own = failoverSlots.filter(({ isSynced }) => !isSynced).map(({ name }) => name);
  if (own.length === 0) return;

  const query = "SELECT slot_name FROM pg_replication_slots WHERE failover AND synced";
  const upstream = (await sql(ctx, query, primary.node).catch(() => "")).split("\n");
  const superseded = own.filter((name) => upstream.includes(name));
  if (superseded.length > 0) await sql(ctx, dropSlotsSql(superseded));
}

async function monitorStreaming(ctx: Ctx, reading: Reading, primary: Peer, mayRepair: boolean) {
  const replayed = { ...positionOf(reading), offset: reading.applied };
  for (const key of [UNPROVEN, RESTARTED]) if ((await ctx.state.get(key)) !== undefined) await ctx.state.remove(key);
  if (await isRestored(ctx)) await setTarget(ctx, primary, replayed);
  if (!(await hasRegressed(ctx, replayed))) await recordHighWater(ctx, replayed);

  if (mayRepair) {
    // This completes the restart by which the operator has lowered them.
    if (await canLowerLimits(ctx, reading)) {
      await ctx.schedule.recheck(RECHECK_MS);
      return (await bringUp(ctx)) ?? RECOVERING;
    }
    await followBacklog(ctx, reading, primary);
    await dropSupersededSlots(ctx, reading, primary);
    await scanIfDue(ctx, reading);
  }

  const logins = await checkLogins(ctx);
  const penalty = replayPenalty(reading);
  const condition = await conditionOf(ctx, reading);
  const report = await reportFollower(ctx, primary, undefined, { penalty, refusedBy: logins.refusedBy, condition });
  const paused = reading.replay === "paused" ? PAUSED : undefined;
  const degraded = paused ?? report.degraded ?? loginProblem(logins) ?? raisedLimitsProblem(ctx, reading);
  return {
    ...report,
    figures: { ...report.figures, replayLagBytes: replayLagBytes(reading) },
    ...(penalty === 0 ? {} : { detail: `${report.detail}, ${REPLAY_DETAILS[reading.replay]}` }),
    ...(degraded === undefined ? {} : { degraded }),
  };
}

/** `reading`: undefined until the server accepts connections. Data is changed only with `mayRepair`. */
export async function monitorFollower(
  ctx: Ctx,
  reading: Reading | undefined,
  primary: Peer,
  mayRepair: boolean,
): Promise<ResourceReport> {
  if (mayRepair && (await hasManualPromotion(ctx)) && isAdmitted(await readRecord(ctx.record), primary))
    return await replaceData(ctx, `this server was promoted by hand, and may have commits that ${primary.node} lacks.`);
  const isNew = await follow(ctx, primary);
  // In maintenance, as during an upgrade that changes the settings, no monitor follows the probe. So it reports the
  // state after the reconnect.
  if (isNew && !mayRepair && reading?.isStreaming === true) {
    await ctx.sleep(RECONNECT_MS);
    return await monitorFollower(ctx, await readIfReady(ctx), primary, mayRepair);
  }
  if (reading?.isSettled !== true) {
    await ctx.promotionScore(SCORES.never);
    await ctx.schedule.recheck(RECHECK_MS);
    return (mayRepair && reading === undefined ? await repairUnready(ctx, primary) : undefined) ?? RECOVERING;
  }
  if (reading.hasSlots) await sql(ctx, DROP_SLOTS);
  const replayed = { ...positionOf(reading), offset: reading.applied };
  const isStreaming = reading.isStreaming && !isNew;
  await recordContact(ctx, primary, isStreaming ? reading.silenceMs : undefined);
  if (await isLegacy(ctx, primary)) {
    await recordForLegacy(ctx, primary, isStreaming ? replayed : undefined, acksOf(reading.standbyNames));
    if (isStreaming) await recordForks(ctx, reading);
  }
  if (isStreaming) return await monitorStreaming(ctx, reading, primary, mayRepair);

  const record = await readRecord(ctx.record);
  // A standby that is still in sync has probably just lost the primary. Querying that would delay the failover.
  const isInSync = record?.inSync.includes(ctx.node) === true;
  // Only its replay can make it connect again, and commits may be waiting for that.
  const isAwaited = record !== undefined && record.acks > 0 && (!isInSync || record.history !== reading.history);
  if (mayRepair && isAwaited) await unblockReplay(ctx, reading);

  const outcome =
    mayRepair && !isInSync
      ? await repair(ctx, primary, replayed, reading.offset)
      : `It is not connected to ${primary.node}.`;
  if (typeof outcome !== "string") return outcome;
  return await reportFollower(ctx, primary, outcome, { condition: await conditionOf(ctx, reading) });
}
