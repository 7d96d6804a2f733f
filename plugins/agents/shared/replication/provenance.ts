// The provenance of a copy: what has happened to its data outside the cluster's control. An agent reads that from the
// data, and notes it here, because the next start of the server erases the evidence. See docs/internals/replication.md.
//
// This file also keeps the copy's high-water mark, which reveals a rollback, and notes which nodes ran a primary during
// a maintenance.

import type { Instance } from "./peers.ts";
import { NotCommitted, nodeSet, type Position, type ReplicationRecord, updateRecord } from "./record.ts";

/**
 * - `written`: it may have taken writes that the record does not know. It stops elections until the operator chooses.
 * - `unexplained`: the record does not describe it, as after a restore from a backup. It is merely not elected.
 * - `kept`: it was one of these, and a snapshot of it is kept. It is not elected either, but may be overwritten.
 */
export type Provenance = "written" | "unexplained" | "kept";

/** The state key that is set for each provenance. */
const KEYS: Readonly<Record<Provenance, string>> = { written: "rival", unexplained: "restored", kept: "kept" };
/** State key: the high-water mark, a position that the data is known to have reached. */
const HIGH_WATER = "high-water";

/** Undefined for a copy that nothing outside the cluster has changed. */
export async function provenanceOf({ state }: Instance): Promise<Provenance | undefined> {
  for (const provenance of ["written", "unexplained", "kept"] as const)
    if ((await state.get(KEYS[provenance])) !== undefined) return provenance;
  return undefined;
}

/** Pass undefined once the data is the primary's. */
export async function setProvenance(ctx: Instance, provenance: Provenance | undefined): Promise<void> {
  if (provenance === (await provenanceOf(ctx))) return;

  const wanted = provenance && KEYS[provenance];
  if (wanted !== undefined) await ctx.state.set(wanted, "yes");
  for (const key of Object.values(KEYS)) if (key !== wanted) await ctx.state.remove(key);
}

/** Enters this node in the record as a rival, which stops elections. Rejects without quorum. */
export async function recordRival(ctx: Instance): Promise<void> {
  await updateRecord(ctx.record, (record) => record && { ...record, rival: record.rival ?? ctx.node });
}

/**
 * Only warns if the record cannot be changed: a demotion or a stop must continue without quorum. The next election
 * repeats the entry.
 */
async function withoutFailure(ctx: Instance, change: Promise<unknown>): Promise<void> {
  await change.catch((error: unknown) => {
    if (!(error instanceof NotCommitted)) throw error;
    ctx.log.warn(error.message);
  });
}

/** Called when the data shows that it has run as a primary, and does not continue the record's history. */
export async function noteUnknownWrites(ctx: Instance): Promise<void> {
  await setProvenance(ctx, "written");
  await withoutFailure(ctx, recordRival(ctx));
}

/**
 * Whether the resource has been unmanaged or in maintenance until this call. Always false for an agent that was
 * exported to Pacemaker.
 */
export function wasUnmanaged({ placement }: Instance): boolean {
  return placement?.isUnmanaged === true || placement?.wasUnmanaged === true;
}

function withPrimary(record: ReplicationRecord, node: string, isPrimary: boolean): ReplicationRecord {
  const { primaries: listed = [], ...rest } = record;
  if (listed.includes(node) === isPrimary) return record;

  const primaries = nodeSet([...listed, node]).filter((name) => isPrimary || name !== node);
  return primaries.length === 0 ? rest : { ...record, primaries };
}

/**
 * Records whether this node runs a primary at the end of a maintenance. All nodes are monitored before any is
 * recovered, so the list is complete when the next election reads it.
 */
export async function noteRunningPrimary(ctx: Instance, isPrimary: boolean): Promise<void> {
  await withoutFailure(
    ctx,
    updateRecord(ctx.record, (record) => record && withPrimary(record, ctx.node, isPrimary)),
  );
}

/** Called by a monitor that finds no primary here. */
export async function noteNoPrimary(ctx: Instance): Promise<void> {
  if (wasUnmanaged(ctx)) await noteRunningPrimary(ctx, false);
}

/**
 * Called when the cluster's primary is seen to run without this copy's writes. The copy stops no election after that.
 */
export async function noteSuperseded(ctx: Instance): Promise<void> {
  await setProvenance(ctx, "unexplained");
  await updateRecord(ctx.record, (record) => {
    if (record === undefined) return undefined;
    const { rival, ...rest } = withPrimary(record, ctx.node, false);
    return rival === undefined || rival === ctx.node ? rest : { ...rest, rival };
  });
}

/** Records a position that no crash can lose; undefined before the data is replaced. */
export async function recordHighWater({ state }: Instance, position: Position | undefined): Promise<void> {
  const text = position === undefined ? undefined : `${position.history} ${position.offset}`;
  if (text === (await state.get(HIGH_WATER))) return;
  await (text === undefined ? state.remove(HIGH_WATER) : state.set(HIGH_WATER, text));
}

export async function highWaterOf({ state }: Instance): Promise<Pick<Position, "history" | "offset"> | undefined> {
  const [history, offset] = (await state.get(HIGH_WATER))?.split(" ") ?? [];
  return history === undefined ? undefined : { history, offset: Number(offset) };
}

/** Whether the data is behind its high-water mark, as after a restore. The record does not describe it then. */
export async function hasRegressed(ctx: Instance, { history, offset }: Position): Promise<boolean> {
  const mark = await highWaterOf(ctx);
  return mark !== undefined && (history === mark.history ? offset < mark.offset : history < mark.history);
}
