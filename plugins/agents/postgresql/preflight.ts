// Checks whether an instance could start on this node. An empty data directory is no problem: the start copies the
// primary.

import { checkAll, checkDaemon, type PreflightResult } from "systole/sdk";
import { dataVersion, hasData } from "./files.ts";
import { isServing } from "./jobs.ts";
import { canWrite } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { querySetting } from "./server.ts";
import { briefQuery } from "./session.ts";

/**
 * Finds the first invalid line of pg_hba.conf; the view reads the file, not the loaded rules. A rule with an error that
 * still has a type is accepted by the server, and merely never matches.
 */
const INVALID_RULE = `SELECT concat_ws(': ', 'line ' || line_number, error) FROM pg_hba_file_rules WHERE type IS NULL LIMIT 1`;

async function checkWritable(ctx: Ctx, path: string): Promise<PreflightResult> {
  if (await canWrite(ctx, path)) return "ready";
  return {
    notReady: `${ctx.params.user} cannot write to ${path}. Create it, owned by this user.`,
    cause: "file",
    path,
  };
}

async function checkData(ctx: Ctx): Promise<PreflightResult> {
  if (!(await hasData(ctx))) return await checkWritable(ctx, ctx.params.dataDirectory.replace(/(?!^)\/[^/]+$/, ""));

  const { binaries, user } = ctx.params;
  const [installed] = /\d+/.exec((await ctx.run(`${binaries}/postgres`, ["-V"], { user })).stdout) ?? [];
  const needed = await dataVersion(ctx);
  if (installed !== undefined && Number(installed) !== needed)
    return {
      notReady: `The data needs PostgreSQL ${needed}, but ${binaries} has ${installed}. Install that version.`,
      cause: "local",
    };
  return await checkSettings(ctx);
}

export async function checkSettings(ctx: Ctx): Promise<PreflightResult> {
  const { code, stderr } = await querySetting(ctx, "port");
  return code === 0 ? "ready" : { notReady: `PostgreSQL rejects its configuration: ${stderr.trim()}`, cause: "file" };
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  const { binaries, dataDirectory, port, socket, user } = ctx.params;
  return checkAll(
    () => checkDaemon(ctx, `${binaries}/postgres`, ["-D", dataDirectory, "-p", `${port}`], { user }),
    () => checkWritable(ctx, socket),
    () => checkData(ctx),
  );
}

export async function checkAuthentication(ctx: Ctx): Promise<PreflightResult> {
  const { code, output, message } = await briefQuery(ctx, "postgres", INVALID_RULE);
  if (code !== 0) return { unknown: `pg_hba.conf was not checked: ${message}` };
  return output === "" ? "ready" : { notReady: `PostgreSQL rejects its pg_hba.conf, ${output}` };
}

export async function restartCheck(ctx: Ctx): Promise<PreflightResult> {
  if (!(await isServing(ctx))) return { unknown: "Its server does not run, and its data may be incomplete." };
  return await checkAll(
    () => preflight(ctx),
    () => checkAuthentication(ctx),
  );
}
