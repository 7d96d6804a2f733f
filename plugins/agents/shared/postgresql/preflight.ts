// Checks whether an instance could start on this node. An empty data directory is no problem: the start copies the
// primary.

import { checkAll, checkDaemon, type PreflightResult } from "systole/sdk";
import { dataVersion, hasData } from "./files.ts";
import { canWrite } from "./layout.ts";
import type { Ctx } from "./parameters.ts";
import { querySetting } from "./server.ts";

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
