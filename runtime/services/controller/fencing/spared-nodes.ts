// Finds the nodes to spare when one node of a pair starts alone. If it was the last one running, that node may fence
// the other and go on (kernel/quorum/last-survivor.ts). It does not fence a spared node, but waits for it.

import type { Element } from "../../../kernel/cib/element.ts";
import type { QuorumNode, SparedNode } from "../../../kernel/quorum/types.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { hasMode, nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { propertiesOf } from "../../../model/cib/properties.ts";
import { holdOf } from "../../../model/records/cluster-stop.ts";
import { KEPT_SERVICES, KEPT_STATE, nodeRecord } from "../../../model/records/node-records.ts";

/** The nodes to spare, each with the reason. Reads only the configuration, because a starting node has no status. */
export function sparedNodes(cib: Element, moment: Moment, nodes: readonly QuorumNode[]): SparedNode[] {
  return nodes.flatMap((node) => {
    const cause = causeOf(cib, moment, node);
    return cause === undefined ? [] : [{ id: node.id, cause }];
  });
}

function causeOf(cib: Element, moment: Moment, { id, name }: QuorumNode): string | undefined {
  const { startupFencing, maintenance } = propertiesOf(cib, moment);
  if (holdOf(cib) !== undefined) return 'the cluster was stopped with "systole cluster stop"';
  if (!startupFencing) return "startup-fencing is false";
  if (maintenance) return "the cluster is in maintenance";
  if (hasMode(nodeAttributes(configurationAt(cib, moment), `${id}`), "maintenance")) return `${name} is in maintenance`;

  const hasKeptServices = [KEPT_STATE, KEPT_SERVICES].some((record) => nodeRecord(cib, `${id}`, record) !== undefined);
  return hasKeptServices ? `${name} has left services running` : undefined;
}
