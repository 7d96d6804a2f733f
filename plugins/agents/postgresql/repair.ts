// Repairs a PostgreSQL standby that does not stream from its primary. Data that cannot follow is copied again, and the
// old directory is kept. pg_rewind, which erases the diverged WAL, is used only for the former primary of an automatic
// failover, and only if that WAL has no acknowledged write, or the operator gives it up.

import { AgentError, type ResourceReport } from "systole/sdk";
import { reinitCommand } from "../shared/replication/advice.ts";
import { isAdmitted } from "../shared/replication/follower.ts";
import { failoverFrom } from "../shared/replication/histories.ts";
import type { Peer } from "../shared/replication/peers.ts";
import { noteSuperseded, provenanceOf } from "../shared/replication/provenance.ts";
import { type HistoryEnd, type Position, readRecord } from "../shared/replication/record.ts";
import { isReplayAsleep } from "./connection.ts";
import { beginRewind, replaceData, waitAsForeign } from "./copy.ts";
import { mayDiscard } from "./discard.ts";
import { readControl } from "./files.ts";
import { RECOVERING } from "./jobs.ts";
import { mayHaveAcknowledgedWrites } from "./own-writes.ts";
import type { Ctx } from "./parameters.ts";
import type { Reading } from "./reading.ts";
import { configuredValue } from "./server.ts";
import { sql } from "./session.ts";
import { findChildren } from "./shutdown.ts";
import { createSlotsSql, slotOf } from "./slots.ts";
import { recordAbandonedTimeline } from "./timelines.ts";
import { advanceWal, type Diagnosis, diagnose } from "./upstream.ts";

async function mayRewind(ctx: Ctx, failover: HistoryEnd, end: Position): Promise<boolean> {
  if (await mayDiscard(ctx)) return true;
  return (await provenanceOf(ctx)) === undefined && !(await mayHaveAcknowledgedWrites(ctx, failover, end));
}

/**
 * Whether a server that is not consistent yet may follow despite the diagnosis. It lacks the WAL before its position,
 * so that WAL cannot be compared, and `restore_command` may fetch what the primary has removed.
 */
async function mayStillGetWal(ctx: Ctx, diagnosis: Diagnosis): Promise<boolean> {
  if (diagnosis !== "wal-removed") return diagnosis === "namesake";
  return (await configuredValue(ctx, "restore_command")) !== "";
}

/**
 * Starts the repair that a standby needs, or returns why it does not stream. `reading`: undefined until it accepts
 * connections. upstream.ts explains the diagnoses.
 *
 * - Another database waits for the operator.
 * - Compatible data is not changed. The primary gets a slot for it, and is advanced if the standby must see a fork.
 * - Any other data is rewound or copied, but only from a primary whose promotion the cluster has confirmed.
 */
export async function repair(
  ctx: Ctx,
  primary: Peer,
  replayed: Position,
  reading?: Reading,
): Promise<ResourceReport | string> {
  const isReady = reading !== undefined;
  try {
    const diagnosis = await diagnose(ctx, primary.node, replayed);
    if (diagnosis === "foreign") return await waitAsForeign(ctx);

    const record = await readRecord(ctx.record);
    const isCompatible = diagnosis === "compatible" || (!isReady && (await mayStillGetWal(ctx, diagnosis)));
    // A missing slot is all that keeps a standby from a primary that was restored from a backup.
    if (isCompatible) await sql(ctx, createSlotsSql([slotOf(ctx.node)]), primary.node);
    if (isCompatible && isReady && replayed.history !== record?.history)
      await advanceWal(ctx, primary.node, reading.offset);
    if (isCompatible)
      return `It is not streaming from ${primary.node} yet. If this lasts, see the server's log, or copy the data again: ${reinitCommand(ctx)}`;

    if (!isAdmitted(record, primary))
      return `Its data differs from that of ${primary.node}, which the cluster has not admitted as the primary.`;

    // A rewind would also discard the files that a damaged primary has lost.
    const canRewind = diagnosis === "diverged" && isReady && primary.notice?.condition !== "damaged";
    const failover = canRewind && record ? failoverFrom(record, ctx.node, replayed.history) : undefined;
    if (failover !== undefined && reading?.isSettled !== true) return RECOVERING;
    if (failover !== undefined && (await mayRewind(ctx, failover, replayed)))
      return await beginRewind(ctx, primary.node);

    await recordAbandonedTimeline(ctx, replayed);
    const isBehind = diagnosis === "wal-removed";
    // Data that is more than merely behind is not elected from now on, and does not stop elections either.
    if (!isBehind || (await provenanceOf(ctx)) !== undefined) await noteSuperseded(ctx);
    const why = isBehind ? "has removed WAL that this standby needs" : "has another history";
    return await replaceData(ctx, `${primary.node} ${why}.`, failover !== undefined);
  } catch (error) {
    if (!(error instanceof AgentError) || error.code !== "generic") throw error;
    return `It cannot replicate from ${primary.node}: ${error.message}`;
  }
}

/**
 * Repairs a server that waits in vain for the WAL that would make it consistent: an old backup, or a rewind whose
 * source has failed since. Undefined while it makes progress.
 */
export async function repairUnready(ctx: Ctx, primary: Peer): Promise<ResourceReport | undefined> {
  if (!(await isReplayAsleep(ctx)) || (await findChildren(ctx, "walreceiver"))?.length !== 0) return undefined;

  const { database, needed, checkpoint } = await readControl(ctx);
  const outcome = await repair(ctx, primary, { database, ...(needed.offset === 0 ? checkpoint : needed) });
  return typeof outcome === "string" ? { ...RECOVERING, degraded: outcome } : outcome;
}
