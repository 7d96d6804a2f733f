// Checks whether the server could start on this node.

import { type AgentError, checkAll, checkDaemon, checkFile, type PreflightResult, systemCalls } from "systole/sdk";
import { isAccessible, isDirectory } from "../shared/file-queries.ts";
import { checkDataDirectory } from "./data-directory.ts";
import { type Ctx, FIXED_DEFAULTS } from "./manifest.ts";
import { keyFiles } from "./paths.ts";
import { describeStray, ping, runtimeDirectories, runtimeDirectory, serverArguments, strayServer } from "./server.ts";
import { findInstallation, NO_DATA, readSettings, type Settings, showHelp } from "./settings.ts";

/** Without a server, the ping fails at once. Only a server that hangs takes this long. */
const PING_TIMEOUT_MS = 5_000;
/** The rows of `--help --verbose` that name a file, or directories, without which the server does not start. */
const FILE_OPTION = /^(?:log-bin|log-bin-index|pid-file) +(\/.*)\/.*$/gm;
const DIRECTORY_OPTION = /^(?:tmpdir|aria-log-dir-path|innodb-(?:data|log-group)-home-dir) +(\/.*)$/gm;

/**
 * Refuses a start while another server uses the data or the socket. A new server would take over the socket, and the
 * monitor would mistake the other server's answers for its own.
 */
async function checkOtherServers(ctx: Ctx, { layout: { socket } }: Settings): Promise<PreflightResult> {
  const stray = await strayServer(ctx);
  if (stray !== undefined) return { notReady: describeStray(stray), cause: "local" };

  const health = await ping(ctx, socket, PING_TIMEOUT_MS);
  if (typeof health === "object" && "failed" in health) return "ready";
  return { notReady: `Another server answers at ${socket}. Stop it, or change socket.`, cause: "local" };
}

/**
 * Refuses a data directory without a database, such as an empty mount point. The server would create new, empty
 * tablespaces there.
 */
async function checkData(ctx: Ctx, { layout: { dataDirectory } }: Settings): Promise<PreflightResult> {
  const path = `${dataDirectory}/mysql`;
  if (await isDirectory(systemCalls(ctx), path)) return "ready";
  const advice = "Mount its file system, or create a new database with mariadb-install-db.";
  return { notReady: `${dataDirectory} holds no database. ${advice}`, cause: "file", path };
}

async function checkAccess(ctx: Ctx, access: "read" | "write to", paths: readonly string[]): Promise<PreflightResult> {
  const { user } = ctx.params;
  for (const path of paths) {
    if (await isAccessible(systemCalls(ctx, user), path, access === "read" ? "read" : "write")) continue;
    const problem = `The user ${user} cannot ${access} ${path}.`;
    return { notReady: `${problem} Check that it exists, its owner, and its permissions.`, cause: "file", path };
  }
  return "ready";
}

/**
 * The directories that the output of `--help --verbose` names, except those inside the data directory and those that a
 * start creates.
 */
function directoriesIn(help: string, settings: Settings): string[] {
  const ofFiles = [...help.matchAll(FILE_OPTION)].map(([, directory = ""]) => directory);
  const named = [...help.matchAll(DIRECTORY_OPTION)].flatMap(([, list = ""]) => list.split(":"));
  const created = runtimeDirectories(settings);
  const isCreated = (path: string) => created.includes(runtimeDirectory(path.replace(/\/*$/, "/-")) ?? "");
  return [...new Set([...ofFiles, ...named])].filter(
    (path) => path.startsWith("/") && !path.startsWith(NO_DATA) && !isCreated(path),
  );
}

async function checkOptions(ctx: Ctx, settings: Settings): Promise<PreflightResult> {
  const { configuration } = settings;
  const { code, stdout, stderr } = await showHelp(ctx, settings);
  const error = /\[ERROR\] (.*)/.exec(stderr)?.[1] ?? (code === 0 ? undefined : stderr.trim());
  if (error === undefined) return await checkAccess(ctx, "write to", directoriesIn(stdout, settings));

  // A plugin may define the option. Plugins from INSTALL PLUGIN are listed in the data directory, which this check does
  // not read.
  if (/unknown (variable|option)/.test(error))
    return { unknown: `Unless a plugin defines it, a start fails with: ${error}` };
  return { notReady: `MariaDB rejects ${configuration}: ${error}`, cause: "file", path: configuration };
}

/** The checks before each start: for what the server would not refuse by itself, or not without harm. */
export function checkStart(ctx: Ctx, settings: Settings): Promise<PreflightResult> {
  return checkAll(
    () => checkDataDirectory(ctx, settings.layout),
    () => checkOtherServers(ctx, settings),
    () => checkData(ctx, settings),
  );
}

function checkSettings(ctx: Ctx, settings: Settings): Promise<PreflightResult> {
  const { dataDirectory } = settings.layout;
  // The data comes last: on shared storage it is missing, which would hide the other problems.
  return checkAll(
    () => checkDataDirectory(ctx, settings.layout),
    () => checkOtherServers(ctx, settings),
    () => checkAccess(ctx, "read", keyFiles(settings)),
    () => checkOptions(ctx, settings),
    () => checkData(ctx, settings),
    () => checkAccess(ctx, "write to", [dataDirectory, `${dataDirectory}/mysql`]),
  );
}

async function checkInstallation(
  ctx: Ctx,
  check: (settings: Settings) => Promise<PreflightResult>,
): Promise<PreflightResult> {
  const { program, configuration } = await findInstallation(ctx);
  return await checkAll(
    () => checkDaemon(ctx, program, serverArguments(ctx, configuration, FIXED_DEFAULTS), { user: ctx.params.user }),
    () => checkFile(ctx, configuration),
    async () => {
      const settings = await readSettings(ctx).catch((error: AgentError) => error);
      if (!(settings instanceof Error)) return await check(settings);
      if (settings.code !== "not-installed") throw settings;
      return { notReady: settings.message, cause: "file", path: configuration };
    },
  );
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  return checkInstallation(ctx, (settings) => checkSettings(ctx, settings));
}

/**
 * Checks whether the running server could start again. It skips the test of the options, which may open logs that the
 * server has locked.
 */
export function restartCheck(ctx: Ctx): Promise<PreflightResult> {
  return checkInstallation(ctx, (settings) => checkAccess(ctx, "read", keyFiles(settings)));
}
