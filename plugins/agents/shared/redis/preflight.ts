// Checks whether an instance could start on this node. Redis cannot test its configuration without starting, so only
// the files are checked.

import { checkAll, checkDaemon, checkFile, type PreflightResult } from "systole/sdk";
import { configured } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { serverArguments } from "./server.ts";
import { respondingServer } from "./stray.ts";

async function checkDataDirectory(ctx: Ctx): Promise<PreflightResult> {
  const path = await configured(ctx, "dir");
  // The start creates the runtime directories.
  if (path === undefined || !path.startsWith("/") || /^(\/var)?\/run\//.test(path)) return "ready";

  const { code } = await ctx.run("stat", ["-c", "%Y", path], { allowFailure: true });
  return code === 0 ? "ready" : { notReady: `The data directory ${path} does not exist.`, cause: "file", path };
}

async function checkPort(ctx: Ctx): Promise<PreflightResult> {
  const server = await respondingServer(ctx);
  if (server === undefined) return "ready";
  return {
    notReady: `Another server (pid ${server.pid}) holds port ${ctx.params.port}. Stop it, and disable its unit.`,
    cause: "local",
  };
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  const { program, configuration, tlsCa, user } = ctx.params;
  return checkAll(
    () => checkDaemon(ctx, program, serverArguments(ctx), { user }),
    () => checkFile(ctx, configuration),
    async () => (tlsCa === undefined ? "ready" : await checkFile(ctx, tlsCa)),
    () => checkDataDirectory(ctx),
    () => checkPort(ctx),
  );
}
