// The state "resting": a primary that has stopped cleanly, and has no successor, stands for election with its server
// down. Starting it as a standby would be a recovery, which empties unlogged tables and leaves data that pg_upgrade
// refuses. Its promotion "resumes" it: the server starts as a primary, in the same timeline.

import type { ResourceReport } from "systole/sdk";
import { readPeers } from "../shared/replication/peers.ts";
import { requirePromotable } from "../shared/replication/promotable.ts";
import { hasRegressed, provenanceOf } from "../shared/replication/provenance.ts";
import { type Position, readRecord } from "../shared/replication/record.ts";
import { rivalOf } from "../shared/replication/rules.ts";
import { stand } from "./candidate.ts";
import { type Control, hasFile, readRecordEnd } from "./files.ts";
import { currentJob, idle } from "./jobs.ts";
import type { Ctx } from "./parameters.ts";
import { withAncestors } from "./timelines.ts";

/**
 * State key: the checkpoint from which a primary was last resumed. If the data is at that checkpoint again, it was
 * rolled back.
 */
const RESUMED = "resumed";
/** State key: since when the instance rests. */
const SINCE = "resting-since";
/** A promotion normally follows within this time. */
const PATIENCE_MS = 30_000;

const WHY_DOWN =
  "Its server stays down until a node is promoted, because a start as a standby empties unlogged tables.";

/** Throws if no promotion can follow. */
export function reportResting(ctx: Ctx): ResourceReport {
  requirePromotable(ctx, WHY_DOWN);
  return { state: "running", detail: "shut down cleanly, awaits promotion" };
}

function nameOf({ database, checkpoint }: Control): string {
  return `${database} ${checkpoint.history} ${checkpoint.offset}`;
}

export async function recordResumption({ state }: Ctx, control: Control): Promise<void> {
  await state.set(RESUMED, nameOf(control));
}

/** Called when the server cannot start at all, so that it may rest again once its configuration is repaired. */
export async function forgetResumption({ state }: Ctx): Promise<void> {
  await state.remove(RESUMED);
}

/** The positions that the other copies of this database have published. */
async function otherPositions(ctx: Ctx, { database }: Position): Promise<readonly Position[]> {
  return (await readPeers(ctx)).flatMap(({ notice }) =>
    notice?.position?.database === database ? notice.position : [],
  );
}

/**
 * The end of the WAL, if the data may continue its timeline: no other copy has, or can have, anything after it.
 * Otherwise two different sequences of WAL would share one timeline. All of this must hold:
 *
 * - The data was shut down cleanly, is no backup, and has not resumed from this checkpoint before.
 * - No other node has published a later position.
 * - If the cluster's record is of this database, it names this node and timeline, knows of no rival primary, and
 *   demands no more WAL (`floor`). Unless it shows the clean stop (`isClosed`), the data must also show no change from
 *   outside the cluster, and no rollback.
 */
export async function resumablePosition(ctx: Ctx, control: Control): Promise<Position | undefined> {
  const { database, checkpoint, isShutDown } = control;
  if (!isShutDown || (await ctx.state.get(RESUMED)) === nameOf(control)) return undefined;
  if ((await hasFile(ctx, "backup_label")) || (await hasFile(ctx, "recovery.signal"))) return undefined;
  const offset = await readRecordEnd(ctx, checkpoint, control);
  if (offset === undefined) return undefined;

  const own = await withAncestors(ctx, { database, history: checkpoint.history, offset });
  const isAhead = (other: Position) =>
    other.history === own.history ? other.offset > offset : other.history > own.history;
  if ((await otherPositions(ctx, own)).some(isAhead)) return undefined;

  const record = await readRecord(ctx.record);
  if (record?.database !== database) return own;
  const isLast =
    record.primary === ctx.node && record.history === own.history && rivalOf(record, new Map()) === undefined;
  const isCurrent = record.isClosed || (!(await provenanceOf(ctx)) && !(await hasRegressed(ctx, own)));
  return isLast && isCurrent && offset >= record.floor ? own : undefined;
}

/** Begins or continues to rest. Undefined if the server has to start as a standby instead. */
export async function rest(ctx: Ctx, control: Control, isImminent: boolean): Promise<ResourceReport | undefined> {
  const own = await resumablePosition(ctx, control);
  if (own === undefined) return undefined;

  if ((await currentJob(ctx)) !== "resting") await ctx.state.set(SINCE, `${Date.now()}`);
  const isOverdue = Math.abs(Date.now() - Number(await ctx.state.get(SINCE))) > PATIENCE_MS;
  // The cluster may be waiting for a standby that can get the last WAL only from here.
  if (isOverdue && (await otherPositions(ctx, own)).some(({ offset }) => offset < own.offset)) return undefined;

  const report = reportResting(ctx);
  await idle(ctx, "resting");
  const { degraded = isOverdue ? WHY_DOWN : undefined } = await stand(ctx, own, { isImminent, condition: "sound" });
  return degraded === undefined ? report : { ...report, degraded };
}
