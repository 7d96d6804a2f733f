// Connects a standby to its primary, and diagnoses why it does not stream, by comparing its position with the primary's
// history and WAL.

import { AgentError, matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { registerFollower } from "../shared/replication/follower.ts";
import type { Peer } from "../shared/replication/peers.ts";
import type { Position } from "../shared/replication/record.ts";
import { readWal } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { CHECKPOINT, SEGMENTS, sql, walFileSql } from "./session.ts";
import { isConfigured, reconfigure, upstreamSettings } from "./settings.ts";
import { parseHistory, startOf } from "./wal.ts";

/** The primary's side of the comparison. */
const Upstream = Type.Object({
  database: Type.String(),
  history: Type.String(),
  offset: Type.Number(),
  /** The history file of its timeline. */
  forks: Type.String(),
  /** The name of its oldest WAL file, without the timeline. */
  oldest: Type.String(),
  segmentBytes: Type.Number(),
  /** Its WAL before the standby's position, in each timeline that has the segment. */
  tails: Type.Array(Type.String()),
});

/**
 * How much WAL is compared. It holds the checksums of the last records, so two histories do not agree in it by chance.
 */
const TAIL_BYTES = 4_096;

/**
 * The query for an `Upstream`. In it, `t` is the timeline, `s` the size of a segment, `o` the offset of the standby's
 * last byte, and `n` the number of bytes to compare, which stay within that byte's segment.
 */
function upstreamSql(offset: number): string {
  const hex = (number: string) => `upper(lpad(to_hex(${number}), 8, '0'))`;
  return `SELECT json_build_object('database', (pg_control_system()).system_identifier::text, 'history', t,
'offset', pg_current_wal_flush_lsn() - '0/0', 'forks', ${walFileSql("t || '.history'")},
'oldest', (SELECT min(right(name, 16) COLLATE "C") FROM ${SEGMENTS}),
'segmentBytes', s,
'tails', array_remove(ARRAY(SELECT encode(pg_read_binary_file('pg_wal/' || name, o % s + 1 - n, n, true), 'hex')
  FROM ${SEGMENTS} AND right(name, 16) = ${hex("o / 4294967296")} || ${hex("o % 4294967296 / s")}), NULL))
FROM left(pg_walfile_name(pg_current_wal_lsn()), 8) t, (SELECT (pg_control_init()).bytes_per_wal_segment s, ${offset - 1}::bigint o) last,
  least(${TAIL_BYTES}, o % s + 1) n`;
}

const IS_CHECKPOINTED = `SELECT left(redo_wal_file, 8) = left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_checkpoint()`;

/**
 * How a standby's data relates to the primary's.
 *
 * `foreign`: another database. `diverged`: the standby has WAL past the point where the primary's timeline forked.
 * `wal-removed`: the primary no longer has the WAL that the standby needs next.
 *
 * `diverged-long-ago`: the primary has also removed the WAL after the fork. pg_rewind would succeed, but its result
 * could never become consistent.
 *
 * `namesake`: the primary has other WAL in a timeline of the same number, which pg_rewind cannot see.
 */
export type Diagnosis = "foreign" | "diverged" | "diverged-long-ago" | "namesake" | "wal-removed" | "compatible";

export async function isFollowing(ctx: Ctx, { node }: Peer): Promise<boolean> {
  return await isConfigured(ctx, await upstreamSettings(ctx, node));
}

export async function follow(ctx: Ctx, primary: Peer): Promise<void> {
  if (await isFollowing(ctx, primary)) return;

  await registerFollower(ctx);
  await reconfigure(ctx, await upstreamSettings(ctx, primary.node));
}

/** Whether a position is in the ancestry of a timeline, according to its history file. */
export function isAncestor({ history, offset }: Position, timeline: string, forks: string): boolean {
  return history === timeline || parseHistory(forks).some((fork) => fork.history === history && offset <= fork.offset);
}

/** False if the primary has other WAL before this position. True also if either no longer has that segment. */
async function hasSameWal(ctx: Ctx, { history, offset }: Position, { tails, segmentBytes }: Static<typeof Upstream>) {
  const bytes = (tails[0]?.length ?? 0) / 2;
  if (bytes === 0) return true;

  const tail = await readWal(ctx, { history, offset: offset - bytes }, bytes, segmentBytes);
  return tail === "" || tails.includes(tail);
}

/** `own`: the standby's replay position. Rejects if the primary is unreachable. */
export async function diagnose(ctx: Ctx, primary: string, own: Position): Promise<Diagnosis> {
  const upstream = parseJson(await sql(ctx, upstreamSql(own.offset), primary));
  if (!matchesSchema(Upstream, upstream)) throw new AgentError("generic", "it sent an unexpected response");
  if (upstream.database !== own.database) return "foreign";

  const firstOffset = startOf(upstream.oldest, upstream.segmentBytes);
  if (isAncestor(own, upstream.history, upstream.forks)) {
    if (own.offset < firstOffset) return "wal-removed";
    return own.offset <= upstream.offset && (await hasSameWal(ctx, own, upstream)) ? "compatible" : "namesake";
  }

  const fork = parseHistory(upstream.forks).findLast(({ history }) => history <= own.history);
  return (fork?.offset ?? 0) < firstOffset ? "diverged-long-ago" : "diverged";
}

/**
 * Makes the primary write its first checkpoint, because pg_rewind does not see a promotion before that. Rejects if it
 * takes long; the checkpoint then continues.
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
