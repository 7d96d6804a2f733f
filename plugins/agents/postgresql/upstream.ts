// Connects a standby to its primary, and diagnoses why it does not stream, by comparing its position with the primary's
// history and WAL.

import { AgentError, matchesSchema, parseJson, Type } from "systole/sdk";
import { registerFollower } from "../shared/replication/follower.ts";
import type { Peer } from "../shared/replication/peers.ts";
import type { Position } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { CHECKPOINT, SEGMENTS, sql, walFileSql } from "./session.ts";
import { isConfigured, reconfigure, upstreamSettings } from "./settings.ts";
import { parseHistory, startOf } from "./wal.ts";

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
'forks', ${walFileSql("t || '.history'")},
'oldest', (SELECT min(right(name, 16) COLLATE "C") FROM ${SEGMENTS}),
'segmentBytes', (pg_control_init()).bytes_per_wal_segment) FROM left(pg_walfile_name(pg_current_wal_lsn()), 8) t`;

const IS_CHECKPOINTED = `SELECT left(redo_wal_file, 8) = left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_checkpoint()`;

/**
 * `diverged-long-ago`: the primary has removed the WAL after the fork. pg_rewind would succeed, but its result could
 * never become consistent.
 */
export type Diagnosis = "foreign" | "diverged" | "diverged-long-ago" | "wal-removed" | "compatible";

/** Resolves with whether the upstream has changed. */
export async function follow(ctx: Ctx, { node, notice, legacy }: Peer): Promise<boolean> {
  // A node that left with its services running has no attributes, but still has its slots.
  if (legacy === undefined && (await isConfigured(ctx, await upstreamSettings(ctx, node, true)))) return false;
  const settings = await upstreamSettings(ctx, node, notice !== undefined);
  if (await isConfigured(ctx, settings)) return false;

  await registerFollower(ctx);
  await reconfigure(ctx, settings);
  return true;
}

/** Whether a position is in the ancestry of a timeline, according to its history file. */
export function isAncestor({ history, offset }: Position, timeline: string, forks: string): boolean {
  return history === timeline || parseHistory(forks).some((fork) => fork.history === history && offset <= fork.offset);
}

/** `own`: the standby's replay position. Rejects if the primary is unreachable. */
export async function diagnose(ctx: Ctx, primary: string, own: Position): Promise<Diagnosis> {
  const upstream = parseJson(await sql(ctx, UPSTREAM, primary));
  if (!matchesSchema(Upstream, upstream)) throw new AgentError("generic", "it sent an unexpected response");
  if (upstream.database !== own.database) return "foreign";

  const firstOffset = startOf(upstream.oldest, upstream.segmentBytes);
  if (isAncestor(own, upstream.history, upstream.forks)) return own.offset < firstOffset ? "wal-removed" : "compatible";

  const fork = parseHistory(upstream.forks).findLast(({ history }) => history <= own.history);
  return (fork?.offset ?? 0) < firstOffset ? "diverged-long-ago" : "diverged";
}

/**
 * pg_rewind does not see a promotion until the new primary's first checkpoint. Rejects if that takes long; the
 * checkpoint then continues.
 */
export async function ensureCheckpoint(ctx: Ctx, primary: string): Promise<void> {
  if ((await sql(ctx, IS_CHECKPOINTED, primary)) !== "t") await sql(ctx, CHECKPOINT, primary);
}

/**
 * Advances the primary by one WAL segment, if it is before `offset`. A standby with a partial record of the old
 * timeline requests the segment with the rest, and detects the fork only when it gets that. An idle primary, or one
 * whose commits wait for this standby, would never get there.
 */
export async function advanceWal(ctx: Ctx, primary: string, offset: number): Promise<void> {
  const isBehind = `pg_current_wal_flush_lsn() - '0/0' < ${offset}`;
  // The commit puts a record into the new segment.
  const text = `SET synchronous_commit = local; SELECT pg_switch_wal(), pg_current_xact_id() WHERE ${isBehind}`;
  await sql(ctx, text, primary);
}
