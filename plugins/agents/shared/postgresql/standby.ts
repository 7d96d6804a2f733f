// Monitors a running PostgreSQL standby: follows the primary and repairs replication, or stands for election.

import { AgentError, type ResourceReport } from "systole/sdk";
import { refusalAdvice } from "../replication/advice.ts";
import { recordContact } from "../replication/contact.ts";
import { isAccepted, publishPosition, publishUnfit, SCORES, standForElection } from "../replication/election.ts";
import {
  hasRegressed,
  isAdmitted,
  isLegacy,
  predatesManualPromotion,
  recordForLegacy,
  recordHighWater,
  registerFollower,
  reportFollower,
} from "../replication/follower.ts";
import type { Peer } from "../replication/peers.ts";
import { type Position, readRecord } from "../replication/record.ts";
import { reachOf } from "../replication/rules.ts";
import { beginRewind, RECOVERING, replaceData, UNPROVEN, waitAsForeign } from "./copy.ts";
import { freeBytes, readControl } from "./files.ts";
import { hasManualPromotion } from "./manual-promotion.ts";
import type { Ctx } from "./parameters.ts";
import { isRestored, trustData } from "./restored.ts";
import { acksOf, positionOf, type Reading, readIfReady, sql } from "./server.ts";
import { isConfigured, reconfigure, upstreamSettings } from "./settings.ts";
import { advanceWal, DROP_SLOTS, diagnose, slotsSql } from "./upstream.ts";

/** A promotion writes a WAL segment, and the next one follows soon. */
const ROOM_TO_PROMOTE_BYTES = 32 * 1024 * 1024;
const RECHECK_MS = 500;
/** Twice the `wal_retrieve_retry_interval` that the agent sets. */
const RECONNECT_MS = 2_000;
const PAUSED =
  "Its replay of WAL is paused, by pg_wal_replay_pause() or by a setting that is lower than the primary's. To go on: SELECT pg_wal_replay_resume()";

/** Resolves with whether the upstream has changed. */
export async function follow(ctx: Ctx, { node, notice, legacy }: Peer): Promise<boolean> {
  // A node that left with its services running has no attributes, but still has its slots.
  if (legacy === undefined && (await isConfigured(ctx, upstreamSettings(ctx, node, true)))) return false;
  const settings = upstreamSettings(ctx, node, notice !== undefined);
  if (await isConfigured(ctx, settings)) return false;
  await registerFollower(ctx);
  await reconfigure(ctx, settings);
  return true;
}

/** Starts the repair that a standby needs, or returns why it does not stream. `received`: undefined until it accepts connections. */
async function repair(ctx: Ctx, primary: Peer, own: Position, received?: number): Promise<ResourceReport | string> {
  const isReady = received !== undefined;
  try {
    const diagnosis = await diagnose(ctx, primary.node, own);
    if (diagnosis === "foreign") return await waitAsForeign(ctx);
    if (primary.notice !== undefined) await sql(ctx, slotsSql([ctx.node]), primary.node);
    if (diagnosis === "compatible" && isReady && own.history !== (await readRecord(ctx.record))?.history)
      await advanceWal(ctx, primary.node, received);
    if (diagnosis === "compatible" || (diagnosis === "wal-removed" && !isReady))
      return `It is not streaming from ${primary.node} yet. If this lasts, see the server's log.`;
    const record = await readRecord(ctx.record);
    if (!isAdmitted(record, primary))
      return `Its data differs from that of ${primary.node}, which the cluster has not admitted as the primary.`;
    // A rewind discards what a copy keeps.
    if (diagnosis === "diverged" && isReady && !predatesManualPromotion(record, own))
      return await beginRewind(ctx, primary.node);
    const why = diagnosis === "diverged" ? "has another history" : "has removed WAL that this standby needs";
    return await replaceData(ctx, `${primary.node} ${why}.`);
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return `It cannot replicate from ${primary.node}: ${error.message}`;
  }
}

/** Repairs a copy or rewind that cannot become consistent, because its source was replaced by a primary with less WAL. */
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

/** Whether the record describes this data, or that does not matter. */
async function isTrusted(ctx: Ctx, own: Position): Promise<boolean> {
  const record = await readRecord(ctx.record);
  if (record === undefined || (await isAccepted(ctx, record))) return true;
  if (record.isClosed && reachOf(record, own) >= record.floor) return true;
  return !(await isRestored(ctx)) && !(await hasRegressed(ctx, own));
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
  // In maintenance, as during an upgrade that changes the settings, no monitor follows the probe. So it reports the state after the reconnect.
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
  if (await isLegacy(ctx, primary))
    await recordForLegacy(ctx, primary, isStreaming ? replayed : undefined, acksOf(reading.standbyNames));
  if (isStreaming) {
    if ((await ctx.state.get(UNPROVEN)) !== undefined) await ctx.state.remove(UNPROVEN);
    if (await isRestored(ctx)) await setTarget(ctx, primary, replayed);
    if (!(await hasRegressed(ctx, replayed))) await recordHighWater(ctx, replayed);
    const report = await reportFollower(ctx, primary);
    return reading.isPaused ? { ...report, degraded: PAUSED } : report;
  }
  // A standby that is still in sync has probably just lost the primary. Querying that would delay the failover.
  const isInSync = (await readRecord(ctx.record))?.inSync.includes(ctx.node) === true;
  const outcome =
    mayRepair && !isInSync
      ? await repair(ctx, primary, replayed, reading.offset)
      : `It is not connected to ${primary.node}.`;
  return typeof outcome === "string" ? await reportFollower(ctx, primary, outcome) : outcome;
}

/** Monitors a standby while there is no primary. `isImminent`: a promotion is about to begin. */
export async function monitorCandidate(
  ctx: Ctx,
  reading: Reading | undefined,
  isImminent: boolean,
): Promise<ResourceReport> {
  await ctx.schedule.recheck(RECHECK_MS);
  const own = reading?.isSettled === true ? positionOf(reading) : undefined;
  if (own === undefined || !(await isTrusted(ctx, own))) {
    await ctx.promotionScore(SCORES.never);
    await (own === undefined ? publishPosition(ctx, undefined) : publishUnfit(ctx));
    const reason = "its data was restored from a backup, and may lack writes that it had";
    return own === undefined
      ? RECOVERING
      : { state: "running", degraded: await refusalAdvice(ctx, { code: "behind", reason }) };
  }
  const isFull = (await freeBytes(ctx)) < ROOM_TO_PROMOTE_BYTES;
  const { refusal, newer } = await standForElection(ctx, own, { isImminent, isAble: !isFull });
  // The newest copy may be barred from promotion. The others fetch its WAL, and qualify by that.
  if (newer !== undefined) await reconfigure(ctx, upstreamSettings(ctx, newer, false));
  const report = { state: "running", detail: "no primary" } as const;
  if (refusal !== undefined) return { ...report, degraded: await refusalAdvice(ctx, refusal) };
  return isFull ? { ...report, degraded: "It cannot be promoted, because its disk is full. Make room." } : report;
}
