// Refuses a planned stop after which the primary would reject writes, because of `min-replicas-to-write`.

import type { PlannedStop } from "systole/sdk";
import { missingReplicas } from "../replication/stop-veto.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { measurePrimary } from "./primary.ts";
import { read, withServer } from "./server.ts";

export async function vetoStop(ctx: Ctx, { nodes }: PlannedStop): Promise<string | undefined> {
  return await withServer(ctx, async (redis) => {
    const needed = Number(await liveSetting(redis, "min-replicas-to-write"));
    // Either setting turns the limit off with 0.
    if (needed === 0 || Number(await liveSetting(redis, "min-replicas-max-lag")) === 0) return undefined;

    const measurement = await measurePrimary(ctx, redis, await read(redis));
    const replicas = measurement.last.links.map(({ node }) => node);
    if (missingReplicas(ctx.node, nodes, { needed, replicas }, measurement) === 0) return undefined;
    return `Redis would refuse writes, because min-replicas-to-write is ${needed} and too few replicas would be left.`;
  });
}
