// Finds out whether a former primary may have acknowledged a write that its successor lacks. The answer is yes unless
// its WAL, its settings and the cluster's record prove otherwise, because a rewind erases such a write.

import type { HistoryEnd, Position } from "../shared/replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { COMMIT_LEVELS } from "./reading.ts";
import { sql } from "./session.ts";
import { countCommits } from "./wal-dump.ts";

/**
 * How many commits can have been waiting for a standby at once: one for each connection. 0 unless the settings make
 * every role wait until a standby has flushed the commit.
 */
const MAX_WAITING = `WITH settings AS (SELECT name, setting, source FROM pg_settings)
SELECT CASE WHEN current_setting('synchronous_standby_names') <> '' AND bool_and(lower(level) IN ('on', 'remote_apply', 'true', 'yes', '1'))
  THEN current_setting('max_connections') ELSE '0' END FROM (${COMMIT_LEVELS}) levels (level)`;

/**
 * `failover`: the fork at which this node was replaced. `end`: the end of its WAL.
 *
 * The record alone is not enough: an administrator may have turned the waiting off since the last monitor, and so may a
 * role or a session. More commits than connections show that some have not waited.
 */
export async function mayHaveAcknowledgedWrites(ctx: Ctx, failover: HistoryEnd, end: Position): Promise<boolean> {
  const commits = await countCommits(ctx, failover.offset, end);
  if (commits === 0) return false;
  if (commits === undefined || failover.isSynchronous !== true) return true;

  const wereAllWaiting = commits <= Number(await sql(ctx, MAX_WAITING));
  return !wereAllWaiting;
}
