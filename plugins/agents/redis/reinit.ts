// The operator action `reinit`: keeps a snapshot of a replica's data, then replaces it with a full copy.

import { AgentError } from "systole/sdk";
import { CannotKeep } from "../shared/kept-copies.ts";
import type { Connection } from "./client.ts";
import { isWaitingToKeep, keepSnapshot } from "./keeping.ts";
import type { Ctx } from "./parameters.ts";
import { copyFrom } from "./replica.ts";
import { read, withServer } from "./server.ts";
import { primaryToCopy } from "./upstream.ts";

/** Resolves with a sentence on the old data. It is discarded only if the replica already waits for room to keep it. */
async function keepOrDiscard(ctx: Ctx, redis: Connection): Promise<string> {
  const reading = await read(redis);
  if (!reading.hasKeys) return "";
  try {
    return ` Its old data is kept in ${await keepSnapshot(ctx, redis)}.`;
  } catch (error) {
    if (!(error instanceof CannotKeep)) throw error;
    if (!(await isWaitingToKeep(ctx, reading)))
      throw new AgentError("generic", `Nothing was replaced: ${error.message}`);
    return " Its old data is discarded, because there is no room to keep it.";
  }
}

export async function reinit(ctx: Ctx): Promise<string> {
  const primary = await primaryToCopy(ctx);
  if (primary === undefined) throw new AgentError("generic", "No other node is the primary to copy from.");
  return await withServer(ctx, async (redis) => {
    const oldData = await keepOrDiscard(ctx, redis);
    await copyFrom(ctx, redis, primary);
    await ctx.schedule.recheck(100);
    return `${ctx.node} is being copied from ${primary.node}.${oldData}`;
  });
}
