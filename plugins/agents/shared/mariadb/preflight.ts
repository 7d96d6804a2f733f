// Checks whether the server could start on this node.

import { checkAll, checkDaemon, checkFile, type PreflightResult } from "systole/sdk";
import type { Ctx } from "./manifest.ts";
import { describeStray, ping, runtimeDirectory, serverArguments, strayServer } from "./server.ts";

/** Without a server, the ping fails at once. Only one that hangs takes this long. */
const PING_TIMEOUT_MS = 5_000;
/** Stands in for the data directory, to which `--help` would write. */
const NO_DATA = "/nonexistent";
/** The rows of `--help --verbose` that name a file, or directories, without which the server does not start. */
const FILE_OPTION = /^(?:log-bin|log-bin-index|pid-file) +(\/.*)\/.*$/gm;
const DIRECTORY_OPTION = /^(?:tmpdir|aria-log-dir-path|innodb-(?:data|log-group)-home-dir) +(\/.*)$/gm;

/** A new server would take over the socket, and the monitor would mistake the other's answers for its own. */
async function checkOtherServers(ctx: Ctx): Promise<PreflightResult> {
  const stray = await strayServer(ctx);
  if (stray !== undefined) return { notReady: describeStray(ctx, stray), cause: "local" };

  const health = await ping(ctx, PING_TIMEOUT_MS);
  if (typeof health === "object" && "failed" in health) return "ready";
  return { notReady: `Another server answers at ${ctx.params.socket}. Stop it, or change socket.`, cause: "local" };
}

/** A server would create new, empty tablespaces, for example below a mount point. */
async function checkData({ fs, params: { dataDirectory } }: Ctx): Promise<PreflightResult> {
  const path = `${dataDirectory}/mysql`;
  if ((await fs.stat(path)) !== undefined) return "ready";
  const advice = "Mount its file system, or create a new database with mariadb-install-db.";
  return { notReady: `${dataDirectory} holds no database. ${advice}`, cause: "file", path };
}

async function checkWritable({ params: { user }, run }: Ctx, paths: readonly string[]): Promise<PreflightResult> {
  for (const path of paths) {
    if ((await run("test", ["-w", path], { user, allowFailure: true })).code === 0) continue;
    const problem = `The user ${user} cannot write to ${path}.`;
    return { notReady: `${problem} Check that it exists, its owner, and its permissions.`, cause: "file", path };
  }
  return "ready";
}

/** Without those of the data, and the one that a start creates. */
function directoriesIn(help: string, { params }: Ctx): string[] {
  const ofFiles = [...help.matchAll(FILE_OPTION)].map(([, directory = ""]) => directory);
  const named = [...help.matchAll(DIRECTORY_OPTION)].flatMap(([, list = ""]) => list.split(":"));
  const created = runtimeDirectory(params.socket);
  const isCreated = (path: string) => created !== undefined && runtimeDirectory(path.replace(/\/*$/, "/-")) === created;
  return [...new Set([...ofFiles, ...named])].filter(
    (path) => path.startsWith("/") && !path.startsWith(NO_DATA) && !isCreated(path),
  );
}

async function checkOptions(ctx: Ctx): Promise<PreflightResult> {
  const { program, configuration, user } = ctx.params;
  const args = [`--defaults-file=${configuration}`, `--user=${user}`, `--datadir=${NO_DATA}`, "--help", "--verbose"];
  const { code, stdout, stderr } = await ctx.run(program, args, { allowFailure: true });
  const error = /\[ERROR\] (.*)/.exec(stderr)?.[1] ?? (code === 0 ? undefined : stderr.trim());
  if (error === undefined) return await checkWritable(ctx, directoriesIn(stdout, ctx));

  // The data directory lists the plugins of INSTALL PLUGIN.
  if (/unknown (variable|option)/.test(error))
    return { unknown: `Unless a plugin defines it, a start fails with: ${error}` };
  return { notReady: `MariaDB rejects ${configuration}: ${error}`, cause: "file", path: configuration };
}

/** What the server would not refuse by itself, or not without harm. */
export function checkStart(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkOtherServers(ctx),
    () => checkData(ctx),
  );
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  const { program, configuration, dataDirectory, user } = ctx.params;
  // The data comes last: on shared storage it is missing, which would hide the other findings.
  return checkAll(
    () => checkDaemon(ctx, program, serverArguments(ctx), { user }),
    () => checkFile(ctx, configuration),
    () => checkOtherServers(ctx),
    () => checkOptions(ctx),
    () => checkData(ctx),
    () => checkWritable(ctx, [dataDirectory, `${dataDirectory}/mysql`]),
  );
}
