// Monitors a running PostgreSQL standby that has a primary: connects it, and reports on its replication. With
// `mayRepair`, which only recurring monitors have, it may also restart, rewind or copy the standby.
//
// "The record" is the cluster's record of the last primary; docs/internals/replication.md explains it. The "high-water
// mark" is a position that this node's data is known to have reached. Data behind it is not elected.

import { matchesSchema, parseJson, type ResourceReport, type Static, Type } from "systole/sdk";
import { recordContact } from "../shared/replication/contact.ts";
import { SCORES } from "../shared/replication/election.ts";
import { reportFollower } from "../shared/replication/follower.ts";
import { type Peer, readPeers } from "../shared/replication/peers.ts";
import { hasRegressed, provenanceOf, recordHighWater } from "../shared/replication/provenance.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import { followBacklog } from "./archive/backlog.ts";
import { replayPenalty } from "./candidate.ts";
import { connect, isStreamingFrom, reconnect } from "./connection.ts";
import { UNPROVEN } from "./copy.ts";
import { trustData } from "./examination.ts";
import { RESTARTED } from "./failed-replay.ts";
import { readControl } from "./files.ts";
import { conditionOf, scanIfDue } from "./health/condition.ts";
import { RECHECK_MS, RECOVERING } from "./jobs.ts";
import { canLowerLimits, raisedLimitsProblem } from "./limits.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, readIfReady, replayedPosition, replayLagBytes } from "./reading.ts";
import { repair, repairUnready } from "./repair.ts";
import { unblockReplay } from "./replay.ts";
import { connectionTo, PING, ping, replicationLoginError, sql } from "./session.ts";
import { reconfigure } from "./settings.ts";
import { DROP_SLOTS, dropSlotsSql } from "./slots.ts";
import { bringUp } from "./startup.ts";
import { idleSettings } from "./synchronous.ts";
import { isLeftBehind } from "./timelines.ts";
import { isFollowing } from "./upstream.ts";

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
 * Makes restored data trusted again once it reaches the primary's current offset, by recording that offset as its
 * high-water mark.
 */
async function trustOnceCaughtUp(ctx: Ctx, primary: Peer, own: Position): Promise<void> {
  const offset = await sql(ctx, "SELECT pg_current_wal_flush_lsn() - '0/0'", primary.node).catch(() => undefined);
  if (offset === undefined) return;
  await recordHighWater(ctx, { ...own, offset: Number(offset) });
  await trustData(ctx);
}

/**
 * Drops the stale originals of logical failover slots that have moved to the primary. Each comes back as a synchronized
 * copy, which the original would block. A slot that merely has the same name on the primary was never `synced`.
 */
async function dropSupersededSlots(ctx: Ctx, { failoverSlots }: Reading, primary: Peer): Promise<void> {
  const own = failoverSlots.filter(({ isSynced }) => !isSynced).map(({ name }) => name);
  if (own.length === 0) return;

  const query = "SELECT slot_name FROM pg_replication_slots WHERE failover AND synced";
  const upstream = (await sql(ctx, query, primary.node).catch(() => "")).split("\n");
  const superseded = own.filter((name) => upstream.includes(name));
  if (superseded.length > 0) await sql(ctx, dropSlotsSql(superseded));
}

const LOGINS = "logins";
const CHECK_INTERVAL_MS = 60_000;
/** The interval after a refusal. It is shorter, so that a repair shows soon. */
const RETRY_INTERVAL_MS = 5_000;

const Logins = Type.Object({
  checkedMs: Type.Number(),
  /** The nodes that accept connections, but refuse this node's login. */
  refusedBy: Type.Array(Type.String()),
  reason: Type.String(),
});
type Logins = Static<typeof Logins>;

async function refusal(ctx: Ctx, node: string): Promise<{ node: string; reason: string }[]> {
  if ((await ping(ctx, `${connectionTo(ctx, node)} dbname=postgres`)) !== PING.accepting) return [];
  const reason = await replicationLoginError(ctx, node);
  return reason === undefined ? [] : [{ node, reason }];
}

/**
 * Checks that a standby could log in to every other node. A running stream survives a change of the password or of
 * pg_hba.conf, so otherwise only the next failover would reveal a refused login. The result of the last check, which is
 * repeated when it is due.
 */
async function checkLogins(ctx: Ctx): Promise<Logins> {
  const last = parseJson(await ctx.state.get(LOGINS));
  if (matchesSchema(Logins, last)) {
    const intervalMs = last.refusedBy.length === 0 ? CHECK_INTERVAL_MS : RETRY_INTERVAL_MS;
    if (Math.abs(Date.now() - last.checkedMs) < intervalMs) return last;
  }

  const online = (await ctx.cluster.nodes()).filter((node) => node.online).map(({ name }) => name);
  const peers = (await readPeers(ctx)).filter(({ node }) => online.includes(node));
  const refusals = (await Promise.all(peers.map(({ node }) => refusal(ctx, node)))).flat();
  const refusedBy = refusals.map(({ node }) => node);
  const logins = { checkedMs: Date.now(), refusedBy, reason: refusals[0]?.reason ?? "" };
  await ctx.state.set(LOGINS, JSON.stringify(logins), { lazy: true });
  return logins;
}

function loginProblem({ refusedBy, reason }: Logins): string | undefined {
  if (refusedBy.length === 0) return undefined;
  return `It cannot log in to ${refusedBy.join(", ")}, so replication would stop at the next failover. Check listen_addresses, .pgpass and pg_hba.conf: ${reason}`;
}

async function monitorStreaming(ctx: Ctx, reading: Reading, primary: Peer, mayRepair: boolean) {
  const replayed = replayedPosition(reading);
  for (const key of [UNPROVEN, RESTARTED]) if ((await ctx.state.get(key)) !== undefined) await ctx.state.remove(key);
  if ((await provenanceOf(ctx)) !== undefined) await trustOnceCaughtUp(ctx, primary, replayed);
  if (!(await hasRegressed(ctx, replayed))) await recordHighWater(ctx, replayed);

  if (mayRepair) {
    // The operator has lowered limits such as max_connections by a restart. This standby follows with a restart of its
    // own.
    if (await canLowerLimits(ctx, reading)) {
      await ctx.schedule.recheck(RECHECK_MS);
      return (await bringUp(ctx)) ?? RECOVERING;
    }
    await reconfigure(ctx, await idleSettings(ctx));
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

/** A standby whose data differs from the primary's stays unconnected until it is repaired. */
async function monitorIncompatible(ctx: Ctx, reading: Reading, primary: Peer, mayRepair: boolean) {
  await ctx.promotionScore(SCORES.never);
  await ctx.schedule.recheck(RECHECK_MS);
  const outcome = mayRepair
    ? await repair(ctx, primary, replayedPosition(reading), reading)
    : `It cannot follow ${primary.node} until its data is repaired.`;
  return typeof outcome === "string"
    ? ({ state: "running", detail: "not replicating", degraded: outcome } as const)
    : outcome;
}

/**
 * Reconnects a standby that streams with outdated settings. It reports the state after the reconnect, so that a planned
 * change shows no problem.
 */
async function monitorOutdated(ctx: Ctx, reading: Reading, primary: Peer, mayRepair: boolean): Promise<ResourceReport> {
  const problem = await reconnect(ctx, primary, reading);
  if (problem === undefined) {
    await ctx.sleep(RECONNECT_MS);
    return await monitorFollower(ctx, await readIfReady(ctx), primary, mayRepair);
  }

  await recordContact(ctx, primary, reading.silenceMs);
  // No repair: the server at the new address may not be the primary.
  return { ...(await monitorStreaming(ctx, reading, primary, false)), degraded: problem };
}

/**
 * Monitors a standby that has a primary. `reading`: undefined until the server accepts connections. Data is changed
 * only with `mayRepair`.
 *
 * A standby whose settings do not name this primary is connected first, if its WAL is compatible (connection.ts). One
 * that still replays its own WAL is reported as recovering. One that does not stream is repaired (repair.ts), but not
 * while it has just been connected, or is still in sync.
 */
export async function monitorFollower(
  ctx: Ctx,
  reading: Reading | undefined,
  primary: Peer,
  mayRepair: boolean,
): Promise<ResourceReport> {
  const hasCurrentSettings = await isFollowing(ctx, primary);
  if (!hasCurrentSettings && reading !== undefined && (await isStreamingFrom(ctx, primary, reading)))
    return await monitorOutdated(ctx, reading, primary, mayRepair);

  const link = hasCurrentSettings ? undefined : await connect(ctx, primary, reading);
  if (link === "incompatible" && reading !== undefined)
    return await monitorIncompatible(ctx, reading, primary, mayRepair);

  const isJustConnected = link === "connected";
  // In maintenance, as during an upgrade that changes the settings, no monitor follows the probe. So it reports the
  // state after the reconnect.
  if (isJustConnected && !mayRepair && reading?.isStreaming === true) {
    await ctx.sleep(RECONNECT_MS);
    return await monitorFollower(ctx, await readIfReady(ctx), primary, mayRepair);
  }
  if (reading?.isSettled !== true) {
    await ctx.promotionScore(SCORES.never);
    await ctx.schedule.recheck(RECHECK_MS);
    return (
      (mayRepair && !isJustConnected && reading === undefined ? await repairUnready(ctx, primary) : undefined) ??
      RECOVERING
    );
  }

  // Slots for standbys are left from its time as the primary, and would only retain WAL.
  if (reading.slots.length > 0) await sql(ctx, DROP_SLOTS);
  const replayed = replayedPosition(reading);
  const isStreaming = reading.isStreaming && !isJustConnected;
  await recordContact(ctx, primary, isStreaming ? reading.silenceMs : undefined);
  if (isStreaming) return await monitorStreaming(ctx, reading, primary, mayRepair);

  const record = await readRecord(ctx.record);
  // A standby that was started in a fixed timeline (pinned) reaches the primary's timeline only by a restart. That is
  // useless while the newest timeline here does not contain its data (`isLeftBehind`): it would be pinned again.
  const isPinnedElsewhere = reading.isPinned && record?.primary === primary.node && record.history !== reading.history;
  if (mayRepair && isPinnedElsewhere && !(await isLeftBehind(ctx, await readControl(ctx))))
    return (await bringUp(ctx)) ?? RECOVERING;

  // A standby that is still in sync has probably just lost the primary. Querying that would delay the failover.
  const isInSync = record?.inSync.includes(ctx.node) === true;

  // Commits may be waiting for this standby, and it connects again only when its replay gets on.
  const isAwaited = record !== undefined && record.acks > 0 && (!isInSync || record.history !== reading.history);
  if (mayRepair && isAwaited) await unblockReplay(ctx, reading);

  const outcome =
    mayRepair && !isInSync && !isJustConnected
      ? await repair(ctx, primary, replayed, reading)
      : `It is not connected to ${primary.node}.`;
  if (typeof outcome !== "string") return outcome;
  const problem = reading.replay === "paused" ? `It cannot follow ${primary.node}. ${PAUSED}` : outcome;
  return await reportFollower(ctx, primary, problem, { condition: await conditionOf(ctx, reading) });
}
