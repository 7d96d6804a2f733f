// Starts, pings and finds MariaDB servers. Sources: mariadbd(8), mariadb-admin(1), and the behaviour of MariaDB 10.11.

import {
  AgentError,
  type DaemonState,
  inspectProcess,
  isAgentError,
  type LiveProcess,
  quotedOutput,
  systemCalls,
} from "systole/sdk";
import { isSameFile, lastLines } from "../shared/file-queries.ts";
import type { Health } from "../shared/http.ts";
import { createRuntimeDirectory } from "../shared/runtime-directory.ts";
import { type Ctx, SYNC_BINLOG } from "./manifest.ts";
import { configuredLayout, type Layout, readSettings, type Settings } from "./settings.ts";

/**
 * The server's command line. It has `--user`, because the server drops its privileges itself, after it has raised its
 * limits. It has no `--pid-file`, which would also rename the binary logs.
 */
export function serverArguments(
  { params: { user } }: Ctx,
  configuration: string,
  { dataDirectory, socket }: Pick<Layout, "dataDirectory" | "socket">,
): string[] {
  return [`--defaults-file=${configuration}`, `--user=${user}`, `--datadir=${dataDirectory}`, `--socket=${socket}`];
}

/**
 * By default the server does not sync its binary log. After a power loss, the log would lack acknowledged commits, and
 * so would the replicas and backups that it feeds.
 */
export function durabilityArguments({ options }: Settings): string[] {
  return options.has("log-bin") && !options.has("sync-binlog") ? [SYNC_BINLOG] : [];
}

/** The directory of a file, if that is below /run and so vanishes at each boot. */
export function runtimeDirectory(file: string): string | undefined {
  return /^(?:\/var)?(\/run\/.+)\/[^/]+$/.exec(file)?.[1];
}

/** The directories of the socket and the pid file, which the distribution's unit would create. */
export function runtimeDirectories({ layout, options }: Settings): string[] {
  const ofPidFile = runtimeDirectory(options.get("pid-file") ?? "");
  return [...new Set([runtimeDirectory(layout.socket), ofPidFile])].flatMap((directory) => directory ?? []);
}

export async function createRuntimeDirectories(ctx: Ctx, settings: Settings): Promise<void> {
  for (const directory of runtimeDirectories(settings))
    await createRuntimeDirectory(systemCalls(ctx), directory, ctx.params.user);
}

/**
 * Logs in as the system user, whom the socket identifies without a password. A refusal proves that the server works,
 * too.
 */
export async function ping({ params: { user }, run }: Ctx, socket: string, timeoutMs: number): Promise<Health> {
  // TLS protects nothing on a socket, and fails if the client cannot meet the server's settings.
  const args = ["--no-defaults", "--skip-ssl", "--protocol=socket", `--socket=${socket}`, `--user=${user}`, "ping"];
  try {
    const { code, stdout, stderr } = await run("mariadb-admin", args, { user, timeoutMs, allowFailure: true });
    if (code === 0 && stdout.includes("is alive")) return "running";

    const reason = /^error: '(.*)'$/m.exec(stderr)?.[1] ?? stderr.trim();
    if (/too many connections|exceeded the 'max_/i.test(reason))
      return { state: "running", detail: "busy", degraded: `${reason}. Raise the limit, or lower the load.` };
    // The exit code is 0 for every error that the server itself has sent.
    if (code !== 0) return { failed: `MariaDB does not answer: ${reason}` };

    const advice = `Grant the monitor access: CREATE OR REPLACE USER ${user}@localhost IDENTIFIED VIA unix_socket`;
    return { state: "running", detail: "login refused", degraded: `${reason}. ${advice}` };
  } catch (error) {
    if (isAgentError(error) && error.systemCode === "ETIMEDOUT") return { failed: error.message };
    throw error;
  }
}

/** The end of the file that `log_error` names, if that is set. The server then prints nothing to its output. */
async function errorLog(ctx: Ctx, { options, layout }: Settings): Promise<string | undefined> {
  const file = options.get("log-error");
  if (!file) return undefined;

  const named = /\.[^/]*$/.test(file) ? file : `${file}.err`;
  const path = named.startsWith("/") ? named : `${layout.dataDirectory}/${named}`;
  return await lastLines(systemCalls(ctx, ctx.params.user), path, 100);
}

/** Quotes the first errors of the failed start. The last lines are only their consequences. */
export async function describeExit(ctx: Ctx, { ended = "It has exited", output = "" }: DaemonState): Promise<string> {
  const firstErrors = (log = "") =>
    log
      .split("[Note] Starting MariaDB")
      .at(-1)
      ?.match(/(?<=\[ERROR\] ).*/g)
      ?.slice(0, 2);
  const errors = firstErrors(output) ?? firstErrors(await errorLog(ctx, await readSettings(ctx)));
  return errors === undefined ? ended : `${ended.split(";")[0]}${quotedOutput(errors.join(" / "))}`;
}

/**
 * A server on this data that the cluster has not started, such as the distribution's unit. Valid only while the
 * instance has no daemon.
 */
export async function strayServer(ctx: Ctx): Promise<LiveProcess | undefined> {
  const { user } = ctx.params;
  const { code, stdout, stderr } = await ctx.run("pgrep", ["-x", "-u", user, "mariadbd|mysqld"], {
    allowFailure: true,
  });
  if (code > 1 && !stderr.includes("invalid user"))
    throw new AgentError("generic", `pgrep cannot list the servers: ${stderr.trim()}`);

  const pids = stdout.match(/\d+/g) ?? [];
  const dataDirectory = pids.length === 0 ? undefined : (await configuredLayout(ctx))?.dataDirectory;
  if (dataDirectory === undefined) return undefined;

  for (const pid of pids) {
    // A server works in its data directory, whatever its options, pid file and mount namespace are.
    if (await isSameFile(systemCalls(ctx), `/proc/${pid}/cwd`, dataDirectory))
      return await inspectProcess(ctx, Number(pid));
  }
  return undefined;
}

export function describeStray({ identity: { pid } }: LiveProcess): string {
  return `A server that the cluster has not started (pid ${pid}) uses the data directory. Disable its unit: systemctl disable --now mariadb`;
}
