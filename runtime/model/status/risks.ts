// Per-node risks: what keeps the cluster from recovering from the loss of a node.

import type { ClusterStatus, NodeStatus } from "./schema.ts";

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

/** A failed fence is reported for as long as the node is unclean, however old the event is and during retries. */
export function failedFences(status: ClusterStatus): string[] {
  return status.nodes.flatMap(({ name, state }) => {
    const last = status.fencingHistory.findLast((record) => record.target === name && record.state !== "pending");
    if (state !== "unclean" || last?.state !== "failed") return [];
    return [
      `${name} could not be fenced (${last.text ?? "no reason was given"}), so its resources are not recovered. Repair the fence device, or power ${name} off and confirm it with "systole fence confirm ${name}".`,
    ];
  });
}
