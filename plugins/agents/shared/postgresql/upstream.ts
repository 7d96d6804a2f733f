// Diagnoses why a standby does not stream, by comparing its position with the primary's history and WAL. Also manages replication slots.

import { AgentError, Type } from "systole/sdk";
import { matches, parseJson } from "../replication/json.ts";
import type { Position } from "../replication/record.ts";
import { historyOf, offsetOf } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { CHECKPOINT, sql } from "./server.ts";
import { slotOf } from "./settings.ts";

const Upstream = Type.Object({
  database: Type.String(),
  history: Type.String(),
  /** The history file of its timeline. */
  forks: Type.String(),
  /** The name of its oldest WAL file, without the timeline. */
  oldest: Type.String(),
  segmentBytes: Type.Number(),
});

const UPSTREAM = `SELECT json_build_object('database', (pg_control_system()).system_identifier::text, 'history', t,
'forks', coalesce(pg_read_file('pg_wal/' || t || '.history', 0, 1000000, true), ''),
'oldest', (SELECT min(right(name, 16)) FROM pg_ls_dir('pg_wal') name WHERE name ~ '^[0-9A-F]{24}$'),
'segmentBytes', (pg_control_init()).bytes_per_wal_segment) FROM left(pg_walfile_name(pg_current_wal_lsn()), 8) t`;

const IS_CHECKPOINTED = `SELECT left(redo_wal_file, 8) = left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_checkpoint()`;

/** `diverged-long-ago`: the primary has removed the WAL after the fork. pg_rewind would succeed, but its result could never become consistent. */
export type Diagnosis = "foreign" | "diverged" | "diverged-long-ago" | "wal-removed" | "compatible";

/** The fork points of a timeline's ancestors, oldest first. */
function forksOf(forks: string): readonly Omit<Position, "database">[] {
  const lines = [...forks.matchAll(/^(\d+)\s+([0-9A-F]+\/[0-9A-F]+)/gm)];
  return lines.map(([, parent, lsn = ""]) => ({ history: historyOf(Number(parent)), offset: offsetOf(lsn) }));
}

/** Whether a position is in the ancestry of a timeline, according to its history file. */
export function isAncestor({ history, offset }: Position, timeline: string, forks: string): boolean {
  if (history === timeline) return true;
  return forksOf(forks).some((fork) => fork.history === history && offset <= fork.offset);
}

/** `own`: the standby's replay position. Rejects if the primary is unreachable. */
export async function diagnose(ctx: Ctx, primary: string, own: Position): Promise<Diagnosis> {
  const upstream = parseJson(await sql(ctx, UPSTREAM, primary));
  if (!matches(Upstream, upstream)) throw new AgentError("generic", "it gave an unexpected answer");
  if (upstream.database !== own.database) return "foreign";
  const { oldest, segmentBytes } = upstream;
  const firstOffset = offsetOf(`${oldest.slice(0, 8)}/0`) + Number.parseInt(oldest.slice(8), 16) * segmentBytes;
  if (isAncestor(own, upstream.history, upstream.forks)) return own.offset < firstOffset ? "wal-removed" : "compatible";
  const fork = forksOf(upstream.forks).findLast(({ history }) => history <= own.history);
  return (fork?.offset ?? 0) < firstOffset ? "diverged-long-ago" : "diverged";
}

/** pg_rewind does not see a promotion until the new primary's first checkpoint. Rejects if that takes long; the checkpoint then continues. */
export async function ensureCheckpoint(ctx: Ctx, primary: string): Promise<void> {
  if ((await sql(ctx, IS_CHECKPOINTED, primary)) !== "t") await sql(ctx, CHECKPOINT, primary);
}

/**
 * Advances the primary by one WAL segment, if it is before `offset`. A standby with a partial record of the old timeline requests the segment with the
 * rest, and detects the fork only when it gets that. An idle primary, or one whose commits wait for this standby, would never get there.
 */
export async function advanceWal(ctx: Ctx, primary: string, offset: number): Promise<void> {
  const isBehind = `pg_current_wal_flush_lsn() - '0/0' < ${offset}`;
  // The commit puts a record into the new segment.
  const text = `SET synchronous_commit = local; SELECT pg_switch_wal(), pg_current_xact_id() WHERE ${isBehind}`;
  await sql(ctx, text, primary);
}

/** SQL that gives these nodes a slot each, and replaces those that have exceeded `max_slot_wal_keep_size`. */
export function slotsSql(nodes: readonly string[]): string {
  const names = `ARRAY[${nodes.map((node) => `'${slotOf(node)}'`).join(", ")}]::name[]`;
  return `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = ANY (${names}) AND wal_status = 'lost' AND NOT active;
SELECT pg_create_physical_replication_slot(name, true) FROM unnest(${names}) name WHERE name NOT IN (SELECT slot_name FROM pg_replication_slots)`;
}

/** A standby's slots from its time as the primary would only retain WAL. */
export const DROP_SLOTS = `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE starts_with(slot_name, 'systole_') AND NOT active`;

/** SQL that drops the unused slots that retain more WAL than this. */
export function dropSlotsBeyond(bytes: number): string {
  return `${DROP_SLOTS} AND pg_current_wal_flush_lsn() - restart_lsn > ${bytes}`;
}
