// Per-node risks: nothing has failed yet, but the cluster would not survive the next fault.

import type { NodeStatus } from "./schema.ts";

export interface NodeRisk {
  readonly node: string;
  readonly topic: "fencing" | "space";
  readonly text: string;
}

/** `hasDevices`: without any fence device the cluster as a whole is reported, not each node. */
export function nodeRisks(nodes: readonly NodeStatus[], hasDevices: boolean): NodeRisk[] {
  return nodes.flatMap(({ name: node, unfenceable, diskFreeBelowMiB }) => {
    const risks: NodeRisk[] = [];
    if (unfenceable !== undefined && hasDevices) {
      const text = `No device can fence ${node}, so its services cannot fail over if it is lost. ${unfenceable}`;
      risks.push({ node, topic: "fencing", text });
    }
    if (diskFreeBelowMiB !== undefined) {
      const text = `The state disk of ${node} is nearly full: less than ${diskFreeBelowMiB} MiB are free. A node that cannot write there leaves the cluster. Free some space.`;
      risks.push({ node, topic: "space", text });
    }
    return risks;
  });
}
