// Keeps a snapshot of a replica's data before a full copy replaces it, if it may have writes that the primary lacks.

import { AgentError, pollUntil, systemCalls } from "systole/sdk";
import { statusOf } from "../shared/file-queries.ts";
import { CannotKeep } from "../shared/kept-copies.ts";
import { parentOf } from "../shared/path-names.ts";
import { endOf } from "../shared/replication/histories.ts";
import { highWaterOf, provenanceOf } from "../shared/replication/provenance.ts";
import type { Position, ReplicationRecord } from "../shared/replication/record.ts";
import { isUnwrittenAfter } from "./append-only.ts";
import type { Connection } from "./client.ts";
import { dataFiles } from "./configuration.ts";
import { keptName } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { liveConfiguration } from "./paths.ts";
import { isHistoryOf } from "./position.ts";
import { type Reading, read } from "./server.ts";

/** State key: the server's replication id, and when the agent asked it for the snapshot. */
const SAVING = "saving-since";
/** A larger snapshot is written in the course of several monitors. */
const SAVE_POLLING = { interval: 50, timeoutMs: 2_000 };
const RETRY_MS = 15_000;
const MIB = 1024 * 1024;
/** A full copy writes a snapshot and then an append-only file, each about as large as the kept snapshot. */
const SNAPSHOTS_OF_ROOM = 2;
/** Redis lets an append-only file grow to this size before it rewrites it. */
const LOG_BYTES = 64 * MIB;
/** No `CannotKeep`: discarding the data would not help, because a full copy has to be saved too. */
const CANNOT_SAVE = "Redis cannot save a snapshot. If the disk is full, free some space.";

/**
 * Whether the local data may have writes that the primary lacks. `position` must be in the database of the cluster's
 * record. The answer is yes unless something proves otherwise, since Redis acknowledges a write before a replica has it:
 *
 * - Data that was changed outside the cluster (it has a provenance) may, unless a snapshot of it is kept already.
 * - Data in the primary's own history has none.
 * - Data in an ancestor of the primary's history has none if that ended with a clean stop, or the data is known to end
 *   before the fork.
 *
 * See "The data outranks the record" in docs/internals/replication.md.
 */
export async function mayHaveOwnWrites(ctx: Ctx, record: ReplicationRecord, reading: Reading, position: Position) {
  const provenance = await provenanceOf(ctx);
  if (provenance !== undefined) return provenance !== "kept";

  // A restarted server without a marker (position.ts) has no position, so use the last one that a monitor has stored.
  const { history, offset } = (position.history === "" && (await highWaterOf(ctx))) || position;
  if (history === record.history) return false;
  const end = endOf(record, history);
  if (end === undefined) return true;
  if (end.isLossless) return false;

  // After a restart from the append-only file, the server has another replication id, and `offset` is only a lower
  // bound.
  if (isHistoryOf(reading, history) && offset <= end.offset) return false;
  return !(await isUnwrittenAfter(ctx, reading, { history, offset: end.offset }));
}

async function requireRoom(ctx: Ctx, snapshot: string, sizeBytes: number): Promise<void> {
  const neededBytes = SNAPSHOTS_OF_ROOM * sizeBytes + LOG_BYTES;
  const freeBytes = await systemCalls(ctx, ctx.params.user).freeBytes(parentOf(snapshot));
  if (freeBytes >= neededBytes) return;
  const sizes = `${Math.ceil(neededBytes / MIB)} MiB are needed and ${Math.floor(freeBytes / MIB)} are free`;
  throw new CannotKeep(`${sizes} beside ${snapshot}. Free disk space.`);
}

/** Resolves with the name of the kept file. A hard link suffices, because Redis replaces its snapshot by renaming. */
async function linkSnapshot(ctx: Ctx, redis: Connection, begunMs: number): Promise<string> {
  const { user, configuration } = ctx.params;
  const file = dataFiles(await liveConfiguration(ctx, redis)).snapshot;
  const status = await statusOf(systemCalls(ctx, user), file, { followLinks: false });
  if (Math.floor((status?.modifiedAtMs ?? 0) / 1_000) < Math.floor(begunMs / 1_000) - 1)
    throw new AgentError(
      "generic",
      `Redis has not saved ${file}. Check the free disk space, the server's log, and \`dir\` and \`dbfilename\` in ${configuration}.`,
    );
  await requireRoom(ctx, file, status?.sizeBytes ?? 0);

  const kept = await keptName(ctx, file);
  await systemCalls(ctx, user).hardLink(file, kept);
  ctx.log.warn(`The data is kept in ${kept}, before a full copy replaces it.`);
  return kept;
}

/** Whether the agent has asked this server for a snapshot, and has not been able to keep it yet. */
export async function isWaitingToKeep({ state }: Ctx, { replicationId }: Reading): Promise<boolean> {
  return (await state.get(SAVING))?.startsWith(`${replicationId} `) === true;
}

/** Saves and keeps a snapshot, for the operator's action `reinit`. It blocks the server. */
export async function keepSnapshot(ctx: Ctx, redis: Connection): Promise<string> {
  const begunMs = Date.now();
  const { isError, text } = await redis.attempt("SAVE");
  if (isError) throw new AgentError("generic", `Nothing was replaced (${text}). ${CANNOT_SAVE}`);
  return await linkSnapshot(ctx, redis, begunMs);
}

/**
 * Saves and keeps a snapshot of a detached server, in the course of several monitors. Resolves with false while Redis
 * saves, and rejects if it cannot.
 */
export async function keepSnapshotInBackground(ctx: Ctx, redis: Connection, reading: Reading): Promise<boolean> {
  const [replicationId, since] = (await ctx.state.get(SAVING))?.split(" ") ?? [];
  let begunMs = Number(since);
  const isRetryDue = reading.hasSaveFailed && Math.abs(Date.now() - begunMs) > RETRY_MS;

  if (replicationId !== reading.replicationId || isRetryDue) {
    // Redis runs one child process at a time.
    if (reading.isSaving || reading.isRewriting) return false;
    begunMs = Date.now();
    await redis.call("BGSAVE");
    await ctx.state.set(SAVING, `${reading.replicationId} ${begunMs}`);
  }

  let now = reading;
  const hasEnded = await pollUntil(ctx, SAVE_POLLING, async () => {
    now = await read(redis);
    return !now.isSaving;
  });
  if (!hasEnded) return false;
  if (now.hasSaveFailed) throw new AgentError("generic", CANNOT_SAVE);

  await linkSnapshot(ctx, redis, begunMs);
  await ctx.state.remove(SAVING);
  return true;
}
