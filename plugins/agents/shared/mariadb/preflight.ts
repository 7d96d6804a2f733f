// Checks whether the server could start on this node.

import { checkAll, checkDaemon, checkFile, type PreflightResult } from "systole/sdk";
import type { Ctx } from "./manifest.ts";
import { describeStray, ping, serverArguments, strayServer } from "./server.ts";

/** Without a server, the ping fails at once. Only one that hangs takes this long. */
const PING_TIMEOUT_MS = 5_000;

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

/** With the real data directory, this command would write to it. */
async function checkOptions({ params: { program, configuration, user }, run }: Ctx): Promise<PreflightResult> {
  const args = [`--defaults-file=${configuration}`, `--user=${user}`, "--datadir=/nonexistent", "--help", "--verbose"];
  const { code, stderr } = await run(program, args, { allowFailure: true });
  const error = /\[ERROR\] (.*)/.exec(stderr)?.[1] ?? (code === 0 ? undefined : stderr.trim());
  if (error === undefined) return "ready";

  // The data directory lists the plugins of INSTALL PLUGIN.
  if (/unknown (variable|option)/.test(error))
    return { unknown: `Unless a plugin defines it, a start fails with: ${error}` };
  return { notReady: `MariaDB refuses ${configuration}: ${error}`, cause: "file", path: configuration };
}

/** What the server would not refuse by itself, or not without harm. */
export function checkStart(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkOtherServers(ctx),
    () => checkData(ctx),
  );
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  const { program, configuration, user } = ctx.params;
  // The data comes last: on shared storage it is missing, which would hide the other findings.
  return checkAll(
    () => checkDaemon(ctx, program, serverArguments(ctx), { user }),
    () => checkFile(ctx, configuration),
    () => checkOtherServers(ctx),
    () => checkOptions(ctx),
    () => checkData(ctx),
  );
}
