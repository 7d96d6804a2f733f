// Refuses a planned stop after which the primary would reject writes, because of `min-replicas-to-write`.

import type { PlannedStop } from "systole/sdk";
import { missingReplicas } from "../shared/replication/stop-veto.ts";
import type { Ctx } from "./parameters.ts";
import { measurePrimary, neededReplicas } from "./primary.ts";
import { read, withServer } from "./server.ts";

export async function vetoStop(ctx: Ctx, { nodes }: PlannedStop): Promise<string | undefined> {
  return await withServer(ctx, async (redis) => {
    const needed = await neededReplicas(redis);
    if (needed === 0) return undefined;

    const measurement = await measurePrimary(ctx, redis, await read(redis));
    const replicas = measurement.last.links.map(({ node }) => node);
    if (missingReplicas(ctx.node, nodes, { needed, replicas }, measurement) === 0) return undefined;
    return `Redis would refuse writes, because min-replicas-to-write is ${needed} and too few replicas would be left.`;
  });
}
