// Refuses a planned stop after which commits would wait for a synchronous standby.

import type { PlannedStop } from "systole/sdk";
import { wasDiskHung } from "../../shared/disks.ts";
import { missingReplicas } from "../../shared/replication/stop-veto.ts";
import type { Ctx } from "../parameters.ts";
import { measurePrimary } from "../primary.ts";
import { read } from "../reading.ts";
import { synchronousMode } from "../synchronous.ts";

export async function vetoStop(ctx: Ctx, { nodes }: PlannedStop): Promise<string | undefined> {
  // The primary then stops waiting by itself.
  if (ctx.params.synchronous === "preferred") return undefined;
  if (await wasDiskHung(ctx))
    return `A disk of ${ctx.node} hangs, so a standby may have to take over. Check the storage.`;

  const reading = await read(ctx);
  if (synchronousMode(ctx, reading) === "preferred") return undefined;

  const measurement = await measurePrimary(ctx, reading);
  const { acks: needed, links } = measurement.last;
  const replicas = links.filter(({ isAcknowledging }) => isAcknowledging).map(({ node }) => node);
  if (missingReplicas(ctx.node, nodes, { needed, replicas }, measurement) === 0) return undefined;
  return "Commits would wait, because too few synchronous standbys would be left. Bring another standby up first, or set synchronous=preferred.";
}
