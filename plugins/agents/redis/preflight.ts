// Checks whether an instance could start on this node. The files must exist, but their settings are not tested: that
// would create the log file.

import { checkAll, checkDaemon, checkFile, type PreflightResult } from "systole/sdk";
import { readConfiguration } from "./configuration.ts";
import { exists } from "./files.ts";
import type { Ctx } from "./parameters.ts";
import { serverArguments } from "./server.ts";
import { checkPort } from "./stray.ts";

async function checkNamedFiles(ctx: Ctx): Promise<PreflightResult> {
  const { directory: path, unreadable } = await readConfiguration(ctx, ctx.params.configuration);
  const [file] = unreadable;
  if (file !== undefined) return { notReady: `${file} cannot be read.`, cause: "file", path: file };

  // The start creates the runtime directories.
  if (path === "/" || /^(\/var)?\/run\//.test(path) || (await exists(ctx, path))) return "ready";
  return { notReady: `The data directory ${path} does not exist.`, cause: "file", path };
}

export function checkFiles(ctx: Ctx): Promise<PreflightResult> {
  const { program, configuration, tlsCa, user } = ctx.params;
  return checkAll(
    () => checkDaemon(ctx, program, serverArguments(ctx), { user }),
    () => checkFile(ctx, configuration),
    async () => (tlsCa === undefined ? "ready" : await checkFile(ctx, tlsCa)),
    () => checkNamedFiles(ctx),
  );
}

export function preflight(ctx: Ctx): Promise<PreflightResult> {
  return checkAll(
    () => checkFiles(ctx),
    () => checkPort(ctx),
  );
}
