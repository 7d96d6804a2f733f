// Keeps a MariaDB resource on one data directory. With `siteDefaults`, each node's option file could name a different
// one, so the directory in use is stored in the record that all nodes share (`ctx.record`).

import {
  isAgentError,
  matchesSchema,
  type PreflightResult,
  parseJson,
  type Static,
  systemCalls,
  Type,
} from "systole/sdk";
import { isSameFile } from "../shared/file-queries.ts";
import type { Ctx } from "./manifest.ts";

const DirectoryRecord = Type.Object({ dataDirectory: Type.String({ pattern: "^/" }) });
type Location = Static<typeof DirectoryRecord>;

/**
 * The recorded directory, unless the parameter `dataDirectory` overrides it. A record of another form was left by a
 * deleted resource with the same id.
 */
function requiredDirectory({ params }: Ctx, text: string | undefined): string | undefined {
  const stored = parseJson(text);
  return params.dataDirectory === undefined && matchesSchema(DirectoryRecord, stored)
    ? stored.dataDirectory
    : undefined;
}

/** The directory that the resource has used, and has to keep. */
export async function usedDataDirectory(ctx: Ctx): Promise<string | undefined> {
  return requiredDirectory(ctx, await ctx.record.get());
}

/** Records the directory of the running server. Without quorum this only warns, and the next monitor tries again. */
export async function recordDataDirectory(ctx: Ctx, { dataDirectory }: Location): Promise<void> {
  if (!ctx.params.siteDefaults) return;

  try {
    const [stored, text] = [await ctx.record.get(), JSON.stringify({ dataDirectory })];
    if (stored !== text && requiredDirectory(ctx, stored) === undefined) await ctx.record.replace(stored, text);
  } catch (error) {
    if (!isAgentError(error) || ctx.signal.aborted) throw error;
    ctx.log.warn(`The data directory is not recorded yet: ${error.message}`);
  }
}

/** The directory that the resource has used, if this node's option file names another. */
export async function otherDataDirectory(ctx: Ctx, { dataDirectory }: Location): Promise<string | undefined> {
  if (!ctx.params.siteDefaults || ctx.params.dataDirectory !== undefined) return undefined;

  const used = await usedDataDirectory(ctx);
  if (used === undefined || used === dataDirectory) return undefined;
  return (await isSameFile(systemCalls(ctx), used, dataDirectory)) ? undefined : used;
}

export async function checkDataDirectory(ctx: Ctx, layout: Location): Promise<PreflightResult> {
  const used = await otherDataDirectory(ctx, layout);
  if (used === undefined) return "ready";

  const problem = `The database is in ${used}, but datadir on this node is ${layout.dataDirectory}.`;
  const advice = "Correct the option file. To change the directory on purpose, set the parameter dataDirectory.";
  return { notReady: `${problem} ${advice}`, cause: "local" };
}
