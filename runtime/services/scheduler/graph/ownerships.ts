// What a plan tells the coordinator about each remote or guest node: which members may own it, and after how long it
// counts as lost. The coordinator decides by these between plans.

import { DEFAULT_DETECTION_MS } from "../../remote/messages.ts";
import type { OwnershipTerms } from "../../transition.ts";
import type { Cluster } from "../compile/cluster.ts";
import { operationOf } from "../define/operations.ts";
import type { Placement } from "../place/placement.ts";
import { possiblyOn } from "../steps/unprobed.ts";

export function ownershipsOf(cluster: Cluster, { assignments }: Placement): OwnershipTerms[] {
  const { links, definitions } = cluster;
  const unrecorded = cluster.nodes.filter((node) => links.has(node) && node.state === undefined);
  const possible = possiblyOn(cluster, unrecorded);

  return [...links].map(([node, { connection, host }]) => {
    const { primitive, index, frozen } = connection;
    const monitor = primitive.operations.find(
      ({ name, intervalMs, enabled, role }) => name === "monitor" && intervalMs > 0 && enabled && role !== "Stopped",
    );

    return {
      node: node.name,
      members: assignments[index]?.possibleOwners?.map(({ id }) => Number(id)) ?? [],
      isManaged: frozen === undefined,
      detectionMs: monitor?.timeoutMs ?? DEFAULT_DETECTION_MS,
      ...(host && { bootMs: operationOf(definitions, primitive, "start", 0).timeoutMs }),
      isRestartable: host !== undefined && host.active.length > 0 && host.frozen === undefined && !node.maintenance,
      ...(node.state === undefined && { mayRun: possible.get(node)?.map((copy) => copy.primitive.id) ?? [] }),
    };
  });
}
