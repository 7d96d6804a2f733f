// Finds out whether a former primary may have acknowledged a write that its successor lacks. The answer is yes unless
// its WAL, its settings and the cluster's record prove otherwise, because a rewind erases such a write.

import { isAgentError } from "systole/sdk";
import type { HistoryEnd, Position } from "../shared/replication/record.ts";
import { ENGLISH } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { COMMIT_LEVELS } from "./reading.ts";
import { sql } from "./session.ts";
import { lsnOf, timelineOf } from "./wal.ts";

/** A third of the monitor's default timeout. WAL that takes longer to read surely has commits. */
const DUMP_TIMEOUT_MS = 10_000;
/** The counts in the statistics of pg_waldump, without the records that no client waits for. */
const COMMIT_COUNT = /^Transaction\/(?!(?:ABORT|ASSIGNMENT|INVALIDATION) )\S+ +(\d+)/gm;

/**
 * How many commits can have been waiting for a standby at once: one for each connection. 0 unless the settings make
 * every role wait until a standby has flushed the commit.
 */
const MAX_WAITING = `WITH settings AS (SELECT name, setting, source FROM pg_settings)
SELECT CASE WHEN current_setting('synchronous_standby_names') <> '' AND bool_and(lower(level) IN ('on', 'remote_apply', 'true', 'yes', '1'))
  THEN current_setting('max_connections') ELSE '0' END FROM (${COMMIT_LEVELS}) levels (level)`;

/** The number of commits in the local WAL from an offset up to `end`. Infinite if that WAL cannot be read. */
async function countCommits({ params, run }: Ctx, fromOffset: number, end: Position): Promise<number> {
  const { binaries, dataDirectory, user } = params;
  const range = ["-t", `${timelineOf(end.history)}`, "-s", lsnOf(fromOffset), "-e", lsnOf(end.offset)];
  const args = ["-p", `${dataDirectory}/pg_wal`, ...range, "--stats=record"];
  try {
    const { stdout } = await run(`${binaries}/pg_waldump`, args, { user, env: ENGLISH, timeoutMs: DUMP_TIMEOUT_MS });
    if (!/^Total /m.test(stdout)) return Number.POSITIVE_INFINITY;
    return [...stdout.matchAll(COMMIT_COUNT)].reduce((sum, [, count]) => sum + Number(count), 0);
  } catch (error) {
    if (!isAgentError(error)) throw error;
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * `failover`: the fork at which this node was replaced. `end`: the end of its WAL.
 *
 * The record alone is not enough: an administrator may have turned the waiting off since the last monitor, and so may a
 * role or a session. More commits than connections show that some have not waited.
 */
export async function mayHaveAcknowledgedWrites(ctx: Ctx, failover: HistoryEnd, end: Position): Promise<boolean> {
  const commits = await countCommits(ctx, failover.offset, end);
  if (commits === 0) return false;
  return failover.isSynchronous !== true || !(commits <= Number(await sql(ctx, MAX_WAITING)));
}
