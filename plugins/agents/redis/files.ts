// Handles the files of a Redis server that is down: its log, its runtime directory, a damaged append-only file, and old
// data that is kept under another name.

import { AgentError, systemCalls } from "systole/sdk";
import { ifFailed, lastLines, statusOf, textOf } from "../shared/file-queries.ts";
import { expectKeptCopy, keptSuffix } from "../shared/kept-copies.ts";
import { resolvePath } from "../shared/path-names.ts";
import { recordHighWater } from "../shared/replication/provenance.ts";
import { createRuntimeDirectory } from "../shared/runtime-directory.ts";
import { dataFiles, readConfiguration } from "./configuration.ts";
import type { Ctx } from "./parameters.ts";
import { primaryToCopy } from "./upstream.ts";

/** The exit code of `redis-check-aof` and `redis-check-rdb` for an invalid file. */
const INVALID = 1;
/**
 * State key: the modification time of an append-only file that was found damaged. It is stored because the check of a
 * large file takes long.
 */
const DAMAGED = "damaged-file";

/** A symbolic link counts, wherever it leads. */
export async function exists(ctx: Ctx, path: string, options: { readonly user?: string } = {}): Promise<boolean> {
  return (await statusOf(systemCalls(ctx), path, { ...options, followLinks: false })) !== undefined;
}

/**
 * A reason why the server must not start yet, such as damaged data and no primary to copy from. The instance does not
 * fail: it waits, and each monitor tries again (startup.ts).
 */
export class Obstacle extends AgentError {
  constructor(problem: string) {
    super("generic", problem);
  }
}

/** The last write to these files, or to those in these directories. 0 if there are none. */
export async function modifiedSeconds({ params: { user }, run }: Ctx, ...paths: readonly string[]): Promise<number> {
  const times = [0];
  for (const path of paths) {
    const search = ["-L", path, "-maxdepth", "1", "-type", "f", "-not", "-name", "temp-*", "-printf", "%T@,"];
    const { stdout } = await run("find", search, { user, allowFailure: true });
    times.push(...stdout.split(",").map(Number));
  }
  return Math.max(...times);
}

/** The name under which a file or directory is about to be kept. */
export async function keptName(ctx: Ctx, path: string, time = new Date()): Promise<string> {
  await expectKeptCopy(ctx);
  return path + keptSuffix(time);
}

export async function findKeptCopies({ params: { user }, run }: Ctx, directory: string): Promise<readonly string[]> {
  const search = ["-L", directory, "-maxdepth", "1", "-path", `${directory}/*.kept-*`];
  return (await run("find", search, { user, allowFailure: true })).stdout.match(/.+/g) ?? [];
}

/** The last warnings in the log file. A server with a log file prints nothing. */
export async function lastWarnings(ctx: Ctx): Promise<string> {
  const { directory, settings } = await readConfiguration(ctx, ctx.params.configuration);
  const name = settings.get("logfile");
  if (!name) return "";

  const file = resolvePath(directory, name);
  const tail = await lastLines(systemCalls(ctx, ctx.params.user), file, 2);
  const warnings = [...tail.matchAll(/^\d+:\w .*? # (.*)$/gm)].map(([, text]) => text);
  return warnings.length === 0 ? "" : `${file} ends with: ${warnings.join(" ")}`;
}

/** Creates the directories below /run for the socket and the pid file. */
export async function createRuntimeDirectories(ctx: Ctx): Promise<void> {
  const { settings } = await readConfiguration(ctx, ctx.params.configuration);
  for (const setting of ["unixsocket", "pidfile"]) {
    const [, directory] = /^(?:\/var)?(\/run\/.+)\/[^/]+$/.exec(settings.get(setting) ?? "") ?? [];
    if (directory === undefined) continue;

    // If this fails and the server needs the directory, its own error says so.
    await createRuntimeDirectory(systemCalls(ctx), directory, ctx.params.user).catch(ifFailed);
  }
}

function checkerOf({ params: { program } }: Ctx, format: string): string {
  return `${program.endsWith("-server") ? program.replace(/-server$/, "") : "redis"}-check-${format}`;
}

/**
 * Whether a part of the append-only file is invalid, according to the checkers that come with the server. They run at a
 * low priority, and file by file: given the manifest, the checker of Valkey 9.1 rejects every snapshot.
 */
async function isDamaged(ctx: Ctx, directory: string, manifest: string): Promise<boolean> {
  const options = { user: ctx.params.user, allowFailure: true };
  const listing = await textOf(systemCalls(ctx, ctx.params.user), manifest);

  // The last file is the likeliest, and usually small.
  for (const [, name, format = ""] of [...listing.matchAll(/^file ([^\s"]+\.(aof|rdb)) .*type [bi]/gm)].reverse()) {
    const { code } = await ctx.run("nice", [checkerOf(ctx, format), `${directory}/${name}`], options);
    if (code === INVALID) return true;
  }
  return false;
}

/**
 * After a server has exited while it was starting: resolves with whether its append-only file is damaged. A power loss
 * can damage the file, and so does Redis 7.0 itself when its disk is full.
 */
export async function checkForDamage(ctx: Ctx): Promise<boolean> {
  const { appendDirectory, manifest } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  if (!(await isDamaged(ctx, appendDirectory, manifest))) return false;

  await ctx.state.set(DAMAGED, `${await modifiedSeconds(ctx, appendDirectory)}`);
  return true;
}

async function hasRoomBeside(ctx: Ctx, path: string): Promise<boolean> {
  const files = systemCalls(ctx, ctx.params.user);
  const size = await files.treeSize(path).catch(ifFailed);
  const freeBytes = (await files.freeBytes(path).catch(ifFailed)) ?? 0;
  return size !== undefined && freeBytes >= size.sizeBytes;
}

/** Sets a file aside that was found damaged and has not been repaired since. Resolves with whether it did. */
export async function setDamagedDataAside(ctx: Ctx): Promise<boolean> {
  const damaged = await ctx.state.get(DAMAGED);
  if (damaged === undefined) return false;

  const { appendDirectory: path, manifest } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  if (damaged !== `${await modifiedSeconds(ctx, path)}`) {
    await ctx.state.remove(DAMAGED);
    return false;
  }

  const primary = await primaryToCopy(ctx);
  if (primary === undefined)
    throw new Obstacle(
      `${path} is damaged, so this node waits for a primary to copy from. If no other node has the data, back that directory up, and repair it: ${checkerOf(ctx, "aof")} --fix ${manifest}`,
    );
  if (!(await hasRoomBeside(ctx, path)))
    throw new Obstacle(`${path} is damaged, and there is no space for a new copy beside it. Free disk space.`);

  const kept = await keptName(ctx, path);
  await systemCalls(ctx, ctx.params.user).move(path, kept);
  await recordHighWater(ctx, undefined);
  await ctx.state.remove(DAMAGED);
  ctx.log.warn(`Copying all data from ${primary.node}: the append-only file is damaged. It is kept in ${kept}.`);
  return true;
}
