// Makes a PostgreSQL instance the primary. A standby is promoted, with checks before and afterwards. A former primary
// whose server has stayed down since a clean stop (resting.ts) is simply started.
//
// Either way, the node first claims the role in the cluster's record. A `history` is a timeline.

import { AgentError, pollUntil } from "systole/sdk";
import { claimPrimary, isAccepted, SCORES } from "../shared/replication/election.ts";
import { resetCaughtUp } from "../shared/replication/measurement.ts";
import { publish } from "../shared/replication/peers.ts";
import { provenanceOf, recordHighWater, setProvenance } from "../shared/replication/provenance.ts";
import { forksOf, nodeSet, type ReplicationRecord, readRecord, updateRecord } from "../shared/replication/record.ts";
import { forgetBacklog, inheritBacklog, inheritHistories } from "./archive/backlog.ts";
import { recordPrimaryStart } from "./examination.ts";
import { isStandby, readControl } from "./files.ts";
import { clearJob } from "./jobs.ts";
import type { Ctx } from "./parameters.ts";
import { positionOf, type Reading } from "./reading.ts";
import { replayPinned, untilReplayed, verifyReplay } from "./replay.ts";
import { recordResumption, resumablePosition } from "./resting.ts";
import { configuredValue, rejectIfExited, serverNotice, startPrimary, untilReady } from "./server.ts";
import { sql, Unavailable, walFileSql } from "./session.ts";
import { configure, reconfigure } from "./settings.ts";
import { stopServer } from "./shutdown.ts";
import { createSlotsSql, slotOf } from "./slots.ts";
import { firstAcks, firstSettings } from "./synchronous.ts";
import { laterHistory, newestHistory, nextHistory, restoreHistories, withAncestors } from "./timelines.ts";
import { lsnOf, parseHistory } from "./wal.ts";

const POLL_MS = 10;
const WAKE_AFTER_MS = 5 * POLL_MS;
/** The timeline, and from the next line on its history file. No row until recovery has ended. */
const NEW_TIMELINE = `SELECT t || E'\\n' || ${walFileSql("t || '.history'")}
FROM (SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8) t WHERE NOT pg_is_in_recovery()) promoted`;

/**
 * Creates slots for the followers and for the old primary. Without its slot, the old primary would need a full copy
 * after a few checkpoints.
 */
async function createSlots(ctx: Ctx, claimed: ReplicationRecord, last: ReplicationRecord | undefined): Promise<void> {
  const expected = nodeSet([...claimed.followers, ...(last === undefined ? [] : [last.primary, ...last.followers])]);
  const slots = expected.filter((node) => node !== ctx.node).map(slotOf);
  await sql(ctx, createSlotsSql(slots)).catch((error: unknown) => ctx.log.warn(`Slots are missing: ${String(error)}`));
}

async function announce(ctx: Ctx, { inSync }: ReplicationRecord): Promise<void> {
  await resetCaughtUp(ctx, inSync);
  await setProvenance(ctx, undefined);
  await ctx.promotionScore(SCORES.primary);
  await publish(ctx, { role: "primary", ...(await serverNotice(ctx)) });
}

/** Starts a resting primary. As with any promotion, the record names this node first. */
export async function resume(ctx: Ctx): Promise<void> {
  const control = await readControl(ctx);
  const own = await resumablePosition(ctx, control);
  if (own === undefined) throw new AgentError("generic", "Not promoted: another copy has become newer than this one.");

  await configure(ctx, await firstSettings(ctx));
  const acks = firstAcks(ctx, await configuredValue(ctx, "synchronous_standby_names"));
  const last = await readRecord(ctx.record);
  const claimed = await claimPrimary(ctx, own, { nextHistory: () => own.history, acks });
  if (last?.database !== own.database) await forgetBacklog(ctx);
  await recordHighWater(ctx, own);
  await recordResumption(ctx, control);

  await stopServer(ctx);
  await clearJob(ctx);
  await startPrimary(ctx);
  await untilReady(ctx);
  await recordPrimaryStart(ctx);
  await createSlots(ctx, claimed, last);
  await announce(ctx, claimed);
}

/**
 * Records the new timeline, if it has all that the claim promised. No other copy is rewound before that. Resolves with
 * false until recovery has ended.
 */
export async function confirmPromotion(ctx: Ctx, claimed: ReplicationRecord): Promise<boolean> {
  const text = await sql(ctx, NEW_TIMELINE);
  if (text === "") return false;

  const [history = ""] = text.split("\n");
  const parent = parseHistory(text.slice(history.length)).at(-1);
  if (parent === undefined || parent.offset < claimed.floor) {
    await setProvenance(ctx, "unexplained");
    throw new AgentError("generic", `The promotion has discarded WAL before ${lsnOf(claimed.floor)}, and is not used.`);
  }

  await updateRecord(ctx.record, (record) => {
    if (record?.term !== claimed.term) throw new AgentError("generic", "Another node was promoted meanwhile.");
    const { isUnverified: _, ...rest } = record;
    return { ...rest, history, floor: parent.offset, parent: { ...record.parent, ...parent } };
  });
  await announce(ctx, claimed);
  return true;
}

async function untilPromoted(ctx: Ctx, claimed: ReplicationRecord): Promise<void> {
  await pollUntil(ctx, { interval: POLL_MS }, async (waitedMs) => {
    await rejectIfExited(ctx);
    // A standby whose connection has just failed sleeps out wal_retrieve_retry_interval, even after it has seen the
    // request.
    if (waitedMs === WAKE_AFTER_MS) await ctx.daemon.signal("SIGHUP");
    if (await isStandby(ctx)) return false;

    return await confirmPromotion(ctx, claimed).catch((error: unknown) => {
      // Returning clients can take all connections for a moment.
      if (error instanceof Unavailable && error.kind === "refusing") return false;
      throw error;
    });
  });
}

/**
 * Promotes a standby that has read all of its WAL: lets it replay everything, claims the role and a timeline in the
 * record, calls pg_promote, and confirms the claim. The timeline must be one that no other node has used
 * (timelines.ts).
 */
export async function promote(ctx: Ctx, received: Reading): Promise<void> {
  await reconfigure(ctx, await firstSettings(ctx));
  const last = await readRecord(ctx.record);
  const newestLocal = laterHistory(await newestHistory(ctx), received.history);

  // If a newer timeline has a history file here, or the replay is paused, restart the server pinned to its own
  // timeline.
  const unpinned = newestLocal === received.history ? await untilReplayed(ctx, received) : undefined;
  const replayed = unpinned ?? (await replayPinned(ctx, received.history));
  // An incomplete replay is an error, unless an operator has accepted a loss.
  if (!(await isAccepted(ctx, last))) await verifyReplay(ctx, replayed, received.offset);
  await inheritBacklog(ctx, replayed, last);

  // If this node's last promotion failed before its timeline began, that number is used again. Only the node that
  // claimed a timeline can know that it never began.
  const isUnused = last?.isUnverified === true && last.primary === ctx.node && last.history > newestLocal;
  const reusable = isUnused && !(await provenanceOf(ctx)) ? last.history : undefined;
  const forks = forksOf(last, received.database).filter(({ history }) => history !== reusable);
  const claimed = await claimPrimary(ctx, await withAncestors(ctx, positionOf(received)), {
    nextHistory: (used = newestLocal) => (used === reusable ? used : nextHistory(laterHistory(used, newestLocal))),
    acks: firstAcks(ctx, received.standbyNames),
    details: { floor: replayed.applied, forks, isUnverified: true },
  });

  // The claim has skipped timelines that other nodes have used. Their history files make PostgreSQL skip them too.
  if (claimed.history > nextHistory(newestLocal)) {
    if (unpinned !== undefined) await replayPinned(ctx, received.history);
    await inheritHistories(ctx, replayed, await restoreHistories(ctx, newestLocal, claimed.history, forks));
  }
  await createSlots(ctx, claimed, last);
  await recordPrimaryStart(ctx);
  await sql(ctx, "SELECT pg_promote(false)");
  await untilPromoted(ctx, claimed);
}
