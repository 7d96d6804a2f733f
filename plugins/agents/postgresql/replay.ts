// Makes a standby replay all the WAL that it has, which both a promotion and a change of timeline need.

import { AgentError } from "systole/sdk";
import { setProvenance } from "../shared/replication/provenance.ts";
import { readControl, readRecordEnd } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, read, replayLagBytes } from "./reading.ts";
import { raisedLimits, startStandby, untilReady } from "./server.ts";
import { sql } from "./session.ts";
import { stopServer } from "./shutdown.ts";
import { lsnOf, timelineOf } from "./wal.ts";

const POLL_MS = 50;
/** Ends all transactions, because PostgreSQL does not tell which one a replay waits for. */
const END_TRANSACTIONS = `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND state <> 'idle' AND pid <> pg_backend_pid()`;

export async function unblockReplay(ctx: Ctx, { replay }: Reading): Promise<void> {
  if (replay !== "blocked") return;
  ctx.log.warn("Terminating the transactions on this standby, because they block a replay that clients wait for.");
  await sql(ctx, END_TRANSACTIONS);
}

/** Waits until the standby has replayed all that it has. Undefined if it will not without a restart. */
export async function untilReplayed(ctx: Ctx, first: Reading): Promise<Reading | undefined> {
  for (let reading = first; ; reading = await read(ctx)) {
    if (reading.hasTarget || reading.replay === "paused" || reading.replay === "delayed") return undefined;
    if (reading.isSettled && replayLagBytes(reading) === 0) return reading;
    await unblockReplay(ctx, reading);
    await ctx.sleep(POLL_MS);
  }
}

/**
 * Restarts the standby pinned to the timeline `history`, and waits until it has replayed all that it has. After the
 * restart, nothing pauses or delays its replay, and no history file leads it into another timeline.
 */
export async function replayPinned(ctx: Ctx, history: string): Promise<Reading> {
  await stopServer(ctx);
  const pinned = [`--recovery_target_timeline=${timelineOf(history)}`, "--recovery_min_apply_delay=0"];
  await startStandby(ctx, [...pinned, ...(await raisedLimits(ctx))]);
  await untilReady(ctx);
  // The replay pauses wherever the primary has raised a limit such as `max_connections`. The next start takes the new
  // value over.
  return (await untilReplayed(ctx, await read(ctx))) ?? (await replayPinned(ctx, history));
}

/** Rejects if the replay has ended before `received`, unless the rest is one incomplete record. */
export async function verifyReplay(ctx: Ctx, { history, applied }: Reading, received: number): Promise<void> {
  if (applied >= received) return;
  const end = await readRecordEnd(ctx, { history, offset: applied }, await readControl(ctx));
  if (end !== undefined && end > received) return;

  // Bar this data from further elections (shared/replication/provenance.ts).
  await setProvenance(ctx, "unexplained");
  const range = `received WAL up to ${lsnOf(received)}, but can replay it only up to ${lsnOf(applied)}`;
  throw new AgentError("generic", `Not promoted: PostgreSQL has ${range}. See the server's log.`);
}
