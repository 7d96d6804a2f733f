// Finds the files and directories that a Redis server uses, and checks the disks below them.

import type { ResourcePaths } from "systole/sdk";
import { findHungDisk, type HungDisk } from "../shared/disks.ts";
import { parentOf, resolvePath } from "../shared/path-names.ts";
import type { Connection } from "./client.ts";
import { type Configuration, dataFiles, readConfiguration } from "./configuration.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { isAlive, withServerBriefly } from "./server.ts";

/** State key: the server's pid and then its directories, one on each line. A hung server cannot be asked. */
const DIRECTORIES = "directories";

/**
 * The configuration file, overridden by where the running server says that its data is. If CONFIG is renamed, only the
 * file counts.
 */
export async function liveConfiguration(ctx: Ctx, redis: Connection): Promise<Configuration> {
  const found = await readConfiguration(ctx, ctx.params.configuration);
  for (const name of ["dbfilename", "appendonly", "appenddirname"]) {
    const value = await liveSetting(redis, name);
    if (value !== "") found.settings.set(name, value);
  }
  return { ...found, directory: (await liveSetting(redis, "dir")) || found.directory };
}

/**
 * The data directories. The directory of the append-only files is listed too, because it may be a link or a mount
 * point.
 */
function directoriesOf(found: Configuration): string[] {
  const { isAppendOnly, appendDirectory } = dataFiles(found);
  return isAppendOnly ? [found.directory, appendDirectory] : [found.directory];
}

export async function paths(ctx: Ctx): Promise<ResourcePaths> {
  const { configuration, tlsCa, program, user } = ctx.params;
  const ask = () => withServerBriefly(ctx, (redis) => liveConfiguration(ctx, redis)).catch(() => undefined);
  const found = ((await isAlive(ctx)) && (await ask())) || (await readConfiguration(ctx, configuration));

  const { directory, files, modules, settings, unreadable } = found;
  const named = (pattern: RegExp) => [...settings].flatMap(([name, value]) => (pattern.test(name) && value) || []);
  const resolved = (names: readonly string[]) => names.map((path) => resolvePath(directory, path));
  // The start creates the runtime directories.
  const written = [directory, ...resolved(named(/^logfile$/)).map(parentOf)].filter(
    (path) => !/^(\/var)?\/run\//.test(path),
  );
  const isComplete = unreadable.length === 0;
  return {
    user,
    programs: [program],
    configuration: resolved([files, named(/^(aclfile|tls-(ca-cert|dh-params)-file)$/), modules, tlsCa ?? []].flat()),
    individual: [...resolved(named(/^tls-(client-)?(cert|key)-file$/)), ...written],
    // "/" means that no `dir` was found. An unreadable file may set it, so the data directory is unknown then.
    replicated: isComplete || directory !== "/" ? directoriesOf(found) : [],
    ...(!isComplete && { incomplete: `${unreadable[0]} cannot be read.` }),
  };
}

async function recordedDirectories({ state }: Ctx, pid: number): Promise<readonly string[]> {
  const [owner, ...directories] = (await state.get(DIRECTORIES))?.split("\n") ?? [];
  return owner === `${pid}` ? directories : [];
}

export async function recordDirectories(ctx: Ctx, redis: Connection, pid: number): Promise<void> {
  if ((await recordedDirectories(ctx, pid)).length > 0) return;
  await ctx.state.set(DIRECTORIES, [pid, ...directoriesOf(await liveConfiguration(ctx, redis))].join("\n"));
}

export async function dataDirectory(ctx: Ctx, pid: number): Promise<string> {
  return (await recordedDirectories(ctx, pid))[0] ?? (await readConfiguration(ctx, ctx.params.configuration)).directory;
}

/**
 * Finds a hung disk below the data. `isSuspect`: the server has just failed to answer, so probe even after a recent
 * success.
 */
export async function checkDisks(ctx: Ctx, pid: number, isSuspect = false): Promise<HungDisk | undefined> {
  return await findHungDisk(ctx, await recordedDirectories(ctx, pid), isSuspect);
}
