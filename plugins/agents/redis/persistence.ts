// Makes a server start from its newest data. Redis loads what its configuration names, however old that is, and later
// overwrites the rest. File times alone do not tell which is stale, because an ordinary shutdown writes the snapshot
// last. So the agent records how the running server persists.

import { matchesSchema, parseJson, type Static, systemCalls, Type } from "systole/sdk";
import { hexAt, systemCodeOf } from "../shared/file-queries.ts";
import { provenanceOf } from "../shared/replication/provenance.ts";
import type { Connection } from "./client.ts";
import { type Configuration, dataFiles, readConfiguration } from "./configuration.ts";
import { exists, keptName, modifiedSeconds, Obstacle } from "./files.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { hasBeenMember, type Reading, read, timeLimit, withServer } from "./server.ts";
import { primaryToCopy } from "./upstream.ts";

/** State key: how the last server persisted. */
const PERSISTENCE = "persistence";
/** State key: whether the configuration had `appendonly yes` at the last start. */
const CONFIGURED = "configured-append-only";
/** The field `ctime` in a snapshot's header, in hexadecimal: seconds, with the lowest byte first. */
const CREATION_TIME = /fa056374696d65c2(..)(..)(..)(..)/;
const HEADER_BYTES = 128;
/** A stop waits for the server's answer as long as a monitor does by default, and leaves most of its time for the save. */
const FINAL_ANSWER_MS = 20_000;
const FINAL_ANSWER_SHARE = 0.2;

const Persistence = Type.Object({
  /** Both are empty if CONFIG is renamed. */
  dir: Type.String(),
  dbfilename: Type.String(),
  isAppendOnly: Type.Boolean(),
  /** No later snapshot is known. */
  savedSeconds: Type.Number(),
});
type Persistence = Static<typeof Persistence>;
type DataFiles = ReturnType<typeof dataFiles>;

async function lastPersistence({ state }: Ctx): Promise<Persistence | undefined> {
  const stored = parseJson(await state.get(PERSISTENCE));
  return matchesSchema(Persistence, stored) ? stored : undefined;
}

/** Undefined while Redis loads or receives a copy, because it suspends its append-only file then. */
async function persistenceOf(ctx: Ctx, redis: Connection, reading: Reading): Promise<Persistence | undefined> {
  if (reading.loadedPercent !== undefined || reading.copiedBytes !== undefined) return undefined;

  const last = await lastPersistence(ctx);
  return {
    dir: await liveSetting(redis, "dir"),
    dbfilename: await liveSetting(redis, "dbfilename"),
    // After it is turned on, the file is stale until its first rewrite ends.
    isAppendOnly: reading.appendOnlyFile !== undefined && (last?.isAppendOnly !== false || !reading.isRewritePending),
    savedSeconds: reading.unsaved.sinceSeconds,
  };
}

async function store(ctx: Ctx, now: Persistence): Promise<void> {
  // If only the time of the snapshot has changed, the value need not be flushed to disk.
  const last = await lastPersistence(ctx);
  const lazy = JSON.stringify({ ...last, savedSeconds: now.savedSeconds }) === JSON.stringify(now);
  await ctx.state.set(PERSISTENCE, JSON.stringify(now), { lazy });
}

export async function recordPersistence(ctx: Ctx, redis: Connection, reading: Reading): Promise<void> {
  const now = await persistenceOf(ctx, redis, reading);
  if (now !== undefined) await store(ctx, now);
}

/** Asks a server that is about to stop how it persists, and makes sure that it will not exit with its data in no file. */
async function prepareExit(ctx: Ctx, redis: Connection): Promise<Persistence | undefined> {
  const now = await persistenceOf(ctx, redis, await read(redis));
  if (now?.isAppendOnly !== false) return now;

  // The append-only file is configured, but off or stale. Without a save point, the server would exit with its data in
  // neither file.
  const isConfigured = (await ctx.state.get(CONFIGURED)) === "true";
  // The writes that it has taken outside the cluster are on no other node.
  const hasOwnWrites = (await provenanceOf(ctx)) === "written";
  if (isConfigured || hasOwnWrites) await redis.attempt("CONFIG", "SET", "save", "86400 1");
  return now;
}

/**
 * Records how the server persists up to its exit. Only `stop` can make this fail. Without the server's answer nothing
 * is recorded: its append-only file may have been turned off since the last monitor, so the next start has to keep the
 * last snapshot.
 */
export async function withFinalPersistence(ctx: Ctx, stop: () => Promise<unknown>): Promise<void> {
  const timeLeftMs = timeLimit(ctx, FINAL_ANSWER_MS, FINAL_ANSWER_SHARE);
  const last = await withServer(ctx, (redis) => prepareExit(ctx, redis), timeLeftMs).catch((error: unknown) => {
    ctx.log.warn(`Redis is stopped although it has not told how it persists: ${String(error)}`);
  });
  if (last === undefined) return void (await stop());

  // A full disk must not fail the stop.
  await store(ctx, last).catch(() => undefined);
  await stop();
  await ctx.state
    .set(PERSISTENCE, JSON.stringify({ ...last, savedSeconds: Date.now() / 1_000 }))
    .catch(() => undefined);
}

/** The second in which a snapshot was begun. It lacks what was written while it was being saved. */
async function begunSeconds(ctx: Ctx, snapshot: string): Promise<number | undefined> {
  const header = await hexAt(systemCalls(ctx, ctx.params.user), snapshot, 0, HEADER_BYTES);
  const bytes = CREATION_TIME.exec(header)?.slice(1);
  return bytes && Number.parseInt(bytes.reverse().join(""), 16);
}

/**
 * Refuses a start if the server last ran with other data files than its configuration names, and these are newer. After
 * `CONFIG SET dir`, the data may be spread over both places, so the administrator has to choose.
 */
async function requireSamePlace(ctx: Ctx, found: Configuration, { dir, dbfilename }: Persistence): Promise<void> {
  const next = dataFiles(found);
  const used = dataFiles({ ...found, directory: dir, settings: new Map(found.settings).set("dbfilename", dbfilename) });
  if (dir === "" || used.snapshot === next.snapshot || (await primaryToCopy(ctx)) !== undefined) return;

  const newest = (files: DataFiles) => modifiedSeconds(ctx, files.snapshot, files.appendDirectory, files.singleFile);
  // Round down, because a copied file may lose the fraction of its time.
  if (Math.floor(await newest(used)) <= (await newest(next))) return;
  throw new Obstacle(
    `Redis last ran with "dir ${dir}" and "dbfilename ${dbfilename}", and would now start from older data. Set these in ${ctx.params.configuration}, or move the files.`,
  );
}

/**
 * Creates the append-only file from a copy of the snapshot, which is valid as such a file. Renames the `stalePaths`.
 */
async function seedAppendOnlyFile(ctx: Ctx, files: DataFiles, stalePaths: readonly string[]): Promise<void> {
  const options = { user: ctx.params.user };
  const calls = systemCalls(ctx, ctx.params.user);
  const seed = `${files.singleFile}.seed`;
  await calls.copyFile(files.snapshot, seed);

  for (const path of stalePaths) {
    if (!(await exists(ctx, path, options))) continue;
    const kept = await keptName(ctx, path);
    await calls.move(path, kept);
    ctx.log.warn(`The append-only file is older than the snapshot. It is kept in ${kept}.`);
  }

  if ((await calls.status(files.singleFile, { followLinks: false })) === undefined)
    await calls.move(seed, files.singleFile);
  ctx.log.info(`Starting from the snapshot ${files.snapshot}, because there is no current append-only file.`);
}

/**
 * Keeps a snapshot that the start will not load. A hard link suffices, because Redis replaces its snapshot by renaming.
 */
async function keepUnusedSnapshot(ctx: Ctx, snapshot: string, savedSeconds: number): Promise<void> {
  const kept = await keptName(ctx, snapshot, new Date(savedSeconds * 1_000));
  const outcome = await systemCalls(ctx, ctx.params.user)
    .hardLink(snapshot, kept)
    .then(
      () => `It is kept in ${kept}.`,
      (error: unknown) => `It cannot be kept in ${kept} (${systemCodeOf(error)}).`,
    );
  ctx.log.warn(`Starting from the append-only file, although ${snapshot} was written later. ${outcome}`);
}

/**
 * Chooses between the snapshot and the append-only file, and resolves with whether the existing append-only file is the
 * one to load. `last`: how the last server persisted, if the agent has seen it.
 *
 * The append-only file wins unless it is missing or known to be stale. Redis with `appendonly yes` ignores the
 * snapshot, so if the snapshot wins, a new append-only file is made from it. A stale append-only file is kept under
 * another name, and so is a losing snapshot that may have writes of its own.
 */
async function chooseFile(ctx: Ctx, files: DataFiles, last: Persistence | undefined): Promise<boolean> {
  const { appendDirectory, isAppendOnly, manifest, singleFile, snapshot } = files;
  const savedSeconds = await modifiedSeconds(ctx, snapshot);
  if ((await modifiedSeconds(ctx, manifest, singleFile)) === 0) {
    if (isAppendOnly && savedSeconds > 0) await seedAppendOnlyFile(ctx, files, []);
    return false;
  }

  const appendedSeconds = await modifiedSeconds(ctx, appendDirectory, singleFile);
  if (appendedSeconds > savedSeconds) return true;

  // How long after the last append the snapshot was begun. If that is negative, the snapshot lacks writes.
  const leadSeconds = ((await begunSeconds(ctx, snapshot)) ?? savedSeconds) - Math.floor(appendedSeconds);
  if (!isAppendOnly && leadSeconds >= 0) return false;

  // The append-only file is stale if the last server ran without it. If the agent has never seen the server, only a
  // snapshot from a later second surely has every write.
  const isStale = last ? !last.isAppendOnly && leadSeconds >= 0 : leadSeconds > 0 && !(await hasBeenMember(ctx));
  if (isStale) await seedAppendOnlyFile(ctx, files, [appendDirectory, singleFile]);
  else if (!last?.isAppendOnly || Math.floor(savedSeconds) > last.savedSeconds)
    await keepUnusedSnapshot(ctx, snapshot, savedSeconds);
  return !isStale;
}

/** Called before a start. Resolves with the arguments that the server needs to load its newest data. */
export async function prepareData(ctx: Ctx): Promise<readonly string[]> {
  const { configuration } = ctx.params;
  const found = await readConfiguration(ctx, configuration);
  if (found.unreadable.length > 0) return [];

  const last = await lastPersistence(ctx);
  if (last !== undefined) await requireSamePlace(ctx, found, last);

  // If `appendonly` was turned off in the configuration since the last start, obey that, as for the restore of a
  // snapshot.
  const files = dataFiles(found);
  const isTurnedOff = !files.isAppendOnly && (await ctx.state.get(CONFIGURED)) === "true";
  if (isTurnedOff && last) await ctx.state.set(PERSISTENCE, JSON.stringify({ ...last, isAppendOnly: false }));
  await ctx.state.set(CONFIGURED, `${files.isAppendOnly}`);
  if (isTurnedOff || !(files.isAppendOnly || last?.isAppendOnly)) return [];

  const needsAppendOnlyFile = await chooseFile(ctx, files, last);
  if (!needsAppendOnlyFile || files.isAppendOnly) return [];

  ctx.log.warn(`Starting with "appendonly yes", as Redis last ran: its snapshot is older. Set it in ${configuration}.`);
  return ["--appendonly", "yes"];
}
