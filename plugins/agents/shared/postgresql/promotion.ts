// Makes a PostgreSQL instance the primary: a standby by a promotion that is verified before and afterwards, a resting primary by a plain start.

import { AgentError, pollUntil } from "systole/sdk";
import { claimPrimary, isAccepted, SCORES } from "../replication/election.ts";
import { recordHighWater } from "../replication/follower.ts";
import { publish, publishGeneration } from "../replication/peers.ts";
import { recordCaughtUp } from "../replication/primary.ts";
import { nodeSet, type ReplicationRecord, readRecord, updateRecord } from "../replication/record.ts";
import { forgetBacklog, inheritBacklog, inheritHistories } from "./archive.ts";
import { isStandby, readControl, readRecordEnd } from "./files.ts";
import { clearJob } from "./jobs.ts";
import { clearManualPromotion } from "./manual-promotion.ts";
import type { Ctx } from "./parameters.ts";
import { acksOf, positionOf, type Reading, read, replayLagBytes } from "./reading.ts";
import { recordResumption, resumablePosition } from "./resting.ts";
import { distrustData, isRestored, trustData } from "./restored.ts";
import { configuredValue, rejectIfExited, startPrimary, startStandby, untilReady } from "./server.ts";
import { sql, Unavailable, walFileSql } from "./session.ts";
import { configure, reconfigure, synchronousSettings, waitsFor } from "./settings.ts";
import { stopServer } from "./shutdown.ts";
import { createSlotsSql, slotOf } from "./slots.ts";
import { forksOf, laterHistory, newestHistory, nextHistory, restoreHistories } from "./timelines.ts";
import { lsnOf, parseHistory, timelineOf } from "./wal.ts";

const POLL_MS = 10;
const WAKE_AFTER_MS = 5 * POLL_MS;
const REPLAY_POLL_MS = 50;
/** The timeline, and from the next line on its history file. No row until recovery has ended. */
const NEW_TIMELINE = `SELECT t || E'\\n' || ${walFileSql("t || '.history'")}
FROM (SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8) t WHERE NOT pg_is_in_recovery()) promoted`;
/** PostgreSQL does not tell which transaction a replay waits for. */
const END_TRANSACTIONS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND state <> 'idle' AND pid <> pg_backend_pid()`;

/** The number of standbys that the first commits wait for. */
function firstAcks(ctx: Ctx, standbyNames: string): number {
  return ctx.params.synchronous === undefined ? acksOf(standbyNames) : Number(waitsFor(ctx, []));
}

/** Without its slot, the old primary would need a full copy after a few checkpoints. */
async function createSlots(ctx: Ctx, claimed: ReplicationRecord, last: ReplicationRecord | undefined): Promise<void> {
  const expected = nodeSet([...claimed.followers, ...(last === undefined ? [] : [last.primary, ...last.followers])]);
  const slots = expected.filter((node) => node !== ctx.node).map(slotOf);
  await sql(ctx, createSlotsSql(slots)).catch((error: unknown) => ctx.log.warn(`Slots are missing: ${String(error)}`));
}

async function announce(ctx: Ctx, { term, floor, inSync }: ReplicationRecord): Promise<void> {
  await clearManualPromotion(ctx);
  await recordCaughtUp(ctx, inSync);
  if (await isRestored(ctx)) await trustData(ctx);
  await publishGeneration(ctx, term, floor);
  await ctx.promotionScore(SCORES.primary);
  await publish(ctx, { role: "primary" });
}

/** Starts a resting primary. As with any promotion, the record names this node first. */
export async function resume(ctx: Ctx): Promise<void> {
  const control = await readControl(ctx);
  const own = await resumablePosition(ctx, control);
  if (own === undefined) throw new AgentError("generic", "Not promoted: another copy has become newer than this one.");

  await configure(ctx, await synchronousSettings(ctx, waitsFor(ctx, [])));
  const acks = firstAcks(ctx, await configuredValue(ctx, "synchronous_standby_names"));
  const last = await readRecord(ctx.record);
  const forks = forksOf(last, own.database);
  const claimed = await claimPrimary(ctx, own, { nextHistory: () => own.history, acks, details: { forks } });
  if (last?.database !== own.database) await forgetBacklog(ctx);
  await recordHighWater(ctx, own);
  await recordResumption(ctx, control);

  await stopServer(ctx);
  await clearJob(ctx);
  await startPrimary(ctx);
  await untilReady(ctx);
  await createSlots(ctx, claimed, last);
  await announce(ctx, claimed);
}

/** Waits until the standby has replayed all that it has. Queries that block the replay would also block the promotion, so they are ended. */
async function untilReplayed(ctx: Ctx, first: Reading): Promise<Reading> {
  let reading = first;
  while (!reading.isSettled || replayLagBytes(reading) > 0) {
    if (reading.replay === "blocked") await sql(ctx, END_TRANSACTIONS);
    await ctx.sleep(REPLAY_POLL_MS);
    reading = await read(ctx);
  }
  return reading;
}

/** Restarts the standby so that nothing pauses or delays its replay, and no history file leads it into another timeline. */
async function restartPinned(ctx: Ctx, history: string): Promise<Reading> {
  await stopServer(ctx);
  await startStandby(ctx, [`--recovery_target_timeline=${timelineOf(history)}`, "--recovery_min_apply_delay=0"]);
  await untilReady(ctx);
  return await untilReplayed(ctx, await read(ctx));
}

/** Rejects if the replay has ended before `received`, unless the rest is one incomplete record. */
async function verifyReplay(ctx: Ctx, { history, applied }: Reading, received: number): Promise<void> {
  if (applied >= received) return;
  const end = await readRecordEnd(ctx, { history, offset: applied }, await readControl(ctx));
  if (end !== undefined && end > received) return;

  await distrustData(ctx);
  const range = `received WAL up to ${lsnOf(received)}, but can replay it only up to ${lsnOf(applied)}`;
  throw new AgentError("generic", `Not promoted: PostgreSQL has ${range}. See the server's log.`);
}

/** Records the new timeline, if it has all that the claim promised. No other copy is rewound before that. Resolves with false until recovery has ended. */
export async function confirmPromotion(ctx: Ctx, claimed: ReplicationRecord): Promise<boolean> {
  const text = await sql(ctx, NEW_TIMELINE);
  if (text === "") return false;

  const [history = ""] = text.split("\n");
  const parent = parseHistory(text.slice(history.length)).at(-1);
  if (parent === undefined || parent.offset < claimed.floor) {
    await distrustData(ctx);
    throw new AgentError("generic", `The promotion has discarded WAL before ${lsnOf(claimed.floor)}, and is not used.`);
  }

  await updateRecord(ctx.record, (record) => {
    if (record?.term !== claimed.term) throw new AgentError("generic", "Another node was promoted meanwhile.");
    const { isUnverified: _, ...rest } = record;
    return { ...rest, history, floor: parent.offset, parent };
  });
  await announce(ctx, { ...claimed, floor: parent.offset });
  return true;
}

async function untilPromoted(ctx: Ctx, claimed: ReplicationRecord): Promise<void> {
  await pollUntil(ctx, { interval: POLL_MS }, async (waitedMs) => {
    await rejectIfExited(ctx);
    // A standby whose connection has just failed sleeps out wal_retrieve_retry_interval, even after it has seen the request.
    if (waitedMs === WAKE_AFTER_MS) await ctx.daemon.signal("SIGHUP");
    if (await isStandby(ctx)) return false;

    return await confirmPromotion(ctx, claimed).catch((error: unknown) => {
      // Returning clients can take all connections for a moment.
      if (error instanceof Unavailable && error.kind === "refusing") return false;
      throw error;
    });
  });
}

/** Promotes a standby that has read all of its WAL. */
export async function promote(ctx: Ctx, received: Reading): Promise<void> {
  await reconfigure(ctx, await synchronousSettings(ctx, waitsFor(ctx, [])));
  const last = await readRecord(ctx.record);
  const known = laterHistory(await newestHistory(ctx), received.history);

  const isHeld = received.hasTarget || received.replay === "paused" || received.replay === "delayed";
  const isPinned = isHeld || known > received.history;
  const replayed = isPinned ? await restartPinned(ctx, received.history) : await untilReplayed(ctx, received);
  if (!(await isAccepted(ctx, last))) await verifyReplay(ctx, replayed, received.offset);
  await inheritBacklog(ctx, replayed, last);

  // Only the node that claimed a timeline can know that it never began.
  const isUnused = last?.isUnverified === true && last.primary === ctx.node && last.history > known;
  const reusable = isUnused && !(await isRestored(ctx)) ? last.history : undefined;
  const forks = forksOf(last, received.database).filter(({ history }) => history !== reusable);
  const parent = { history: received.history, offset: replayed.applied };
  const claimed = await claimPrimary(ctx, positionOf(received), {
    nextHistory: (used = known) => (used === reusable ? used : nextHistory(laterHistory(used, known))),
    acks: firstAcks(ctx, received.standbyNames),
    details: { parent, floor: parent.offset, forks, isUnverified: true },
  });

  if (claimed.history > nextHistory(known)) {
    if (!isPinned) await restartPinned(ctx, received.history);
    await inheritHistories(ctx, replayed, await restoreHistories(ctx, known, claimed.history, forks));
  }
  await createSlots(ctx, claimed, last);
  await sql(ctx, "SELECT pg_promote(false)");
  await untilPromoted(ctx, claimed);
}
