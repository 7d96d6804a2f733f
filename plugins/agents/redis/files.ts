// The files of a Redis server that is down: its log, its runtime directory, and a damaged append-only file.

import { AgentError } from "systole/sdk";
import { resolvePath } from "../shared/path-names.ts";
import { recordHighWater } from "../shared/replication/follower.ts";
import { dataFiles, readConfiguration } from "./configuration.ts";
import type { Ctx } from "./parameters.ts";
import { primaryToCopy } from "./upstream.ts";

/** The exit code of `redis-check-aof` and `redis-check-rdb` for an invalid file. */
const INVALID = 1;

export async function exists({ run }: Ctx, path: string, options: { readonly user?: string } = {}): Promise<boolean> {
  return (await run("stat", ["-c", "%Y", path], { ...options, allowFailure: true })).code === 0;
}

export function keptName(path: string, time: Date): string {
  return `${path}.kept-${time.toISOString().replace(/[-:]|\.\d+/g, "")}`;
}

/** The last warnings in the log file. A server with a log file prints nothing. */
export async function lastWarnings(ctx: Ctx): Promise<string> {
  const { directory, settings } = await readConfiguration(ctx, ctx.params.configuration);
  const name = settings.get("logfile");
  if (!name) return "";

  const file = resolvePath(directory, name);
  const { stdout } = await ctx.run("tail", ["-n", "2", file], { user: ctx.params.user, allowFailure: true });
  const warnings = [...stdout.matchAll(/^\d+:\w .*? # (.*)$/gm)].map(([, text]) => text);
  return warnings.length === 0 ? "" : `${file} ends with: ${warnings.join(" ")}`;
}

/**
 * Creates the directories below /run for the socket and the pid file. They vanish at each boot, and the distribution's
 * unit, which makes them, is disabled.
 */
export async function createRuntimeDirectories(ctx: Ctx): Promise<void> {
  const { settings } = await readConfiguration(ctx, ctx.params.configuration);
  for (const setting of ["unixsocket", "pidfile"]) {
    const [, directory] = /^(?:\/var)?(\/run\/.+)\/[^/]+$/.exec(settings.get(setting) ?? "") ?? [];
    if (directory === undefined) continue;

    // If this fails and the server needs the directory, its own error says so.
    if (!(await exists(ctx, directory)))
      await ctx.run("install", ["-d", "-o", ctx.params.user, directory], { allowFailure: true });
  }
}

/**
 * Asks the checkers that come with the server, file by file: given the manifest, that of Valkey 9.1 rejects every
 * snapshot. They run at a low priority.
 */
async function isDamaged(ctx: Ctx, directory: string, manifest: string): Promise<boolean> {
  const { program, user } = ctx.params;
  const options = { user, allowFailure: true };
  const prefix = program.endsWith("-server") ? program.replace(/-server$/, "") : "redis";
  const { stdout } = await ctx.run("cat", [manifest], options);

  // The last file is the likeliest, and usually small.
  for (const [, name, format] of [...stdout.matchAll(/^file ([^\s"]+\.(aof|rdb)) .*type [bi]/gm)].reverse()) {
    const { code } = await ctx.run("nice", [`${prefix}-check-${format}`, `${directory}/${name}`], options);
    if (code === INVALID) return true;
  }
  return false;
}

/**
 * After a server has exited while it was starting: sets a damaged append-only file aside if there is a primary to copy,
 * and resolves with whether it did. A power loss can damage the file, and so does Redis 7.0 itself when its disk is
 * full.
 */
export async function setDamagedDataAside(ctx: Ctx): Promise<boolean> {
  const primary = await primaryToCopy(ctx);
  if (primary === undefined) return false;

  const { appendDirectory: path, manifest } = dataFiles(await readConfiguration(ctx, ctx.params.configuration));
  const options = { user: ctx.params.user, allowFailure: true };
  const size = await ctx.run("du", ["-sb", path], options);
  if (size.code !== 0 || !(await isDamaged(ctx, path, manifest))) return false;

  const [blocks = 0, blockBytes = 0] = (await ctx.run("stat", ["-f", "-c", "%a %S", path], options)).stdout.split(" ");
  if (Number(blocks) * Number(blockBytes) < Number.parseInt(size.stdout, 10))
    throw new AgentError(
      "generic",
      `${path} is damaged, and there is no space for a new copy beside it. Free disk space.`,
    );
  const kept = keptName(path, new Date());
  await ctx.run("mv", ["-T", path, kept], { user: ctx.params.user });
  await recordHighWater(ctx, undefined);
  ctx.log.warn(`Copying all data from ${primary.node}: the append-only file is damaged. It is kept in ${kept}.`);
  return true;
}
