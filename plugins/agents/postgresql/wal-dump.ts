// Reads the records of the local WAL, with pg_waldump.

import { isAgentError } from "systole/sdk";
import { ENGLISH } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { lsnOf, type Point, timelineOf } from "./wal.ts";

/** A third of the monitor's default timeout. */
const TIMEOUT_MS = 10_000;
/** The counts in the statistics, without the records that no client waits for. */
const COMMIT_COUNT = /^Transaction\/(?!(?:ABORT|ASSIGNMENT|INVALIDATION) )\S+ +(\d+)/gm;

/** Empty if the WAL cannot be read from this point on. */
async function dump({ params, run }: Ctx, { history, offset }: Point, ...options: readonly string[]): Promise<string> {
  const { binaries, dataDirectory, user } = params;
  const args = ["-p", `${dataDirectory}/pg_wal`, "-t", `${timelineOf(history)}`, "-s", lsnOf(offset), ...options];
  try {
    return (await run(`${binaries}/pg_waldump`, args, { user, env: ENGLISH, timeoutMs: TIMEOUT_MS })).stdout;
  } catch (error) {
    if (!isAgentError(error)) throw error;
    return "";
  }
}

/** The number of commits from an offset up to `end`. Undefined if that WAL cannot be read. */
export async function countCommits(ctx: Ctx, offset: number, end: Point): Promise<number | undefined> {
  const statistics = await dump(ctx, { history: end.history, offset }, "-e", lsnOf(end.offset), "--stats=record");
  if (!/^Total /m.test(statistics)) return undefined;
  return [...statistics.matchAll(COMMIT_COUNT)].reduce((sum, [, count]) => sum + Number(count), 0);
}

/** Whether a complete record begins at this point or later. */
export async function hasRecordFrom(ctx: Ctx, point: Point): Promise<boolean> {
  return /^rmgr: /m.test(await dump(ctx, point, "-n", "1"));
}
