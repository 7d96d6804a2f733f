// The operator action `reinit`: keeps a snapshot of a replica's data, then replaces it with a full copy.

import { AgentError } from "systole/sdk";
import { keepSnapshot } from "./keeping.ts";
import type { Ctx } from "./parameters.ts";
import { copyFrom } from "./replica.ts";
import { read, withServer } from "./server.ts";
import { primaryToCopy } from "./upstream.ts";

export async function reinit(ctx: Ctx): Promise<string> {
  const primary = await primaryToCopy(ctx);
  if (primary === undefined) throw new AgentError("generic", "No other node is the primary to copy from.");
  return await withServer(ctx, async (redis) => {
    const kept = (await read(redis)).hasKeys ? ` Its old data is kept in ${await keepSnapshot(ctx, redis)}.` : "";
    await copyFrom(ctx, redis, primary);
    await ctx.schedule.recheck(100);
    return `${ctx.node} is being copied from ${primary.node}.${kept}`;
  });
}
