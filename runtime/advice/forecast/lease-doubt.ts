// Tells whether a start on a node may fail because the node lacks a watchdog lease, its time-limited permission to run
// services. The CIB does not show the lease, only that the node has lost its means of being fenced.

import type { Element } from "../../kernel/cib/element.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { fencingLossText, readFencingLoss, UNFENCEABLE_ATTRIBUTE } from "../../model/records/unfenceable.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";

export function leaseDoubt(cib: Element, node: string): string | undefined {
  const id = allNodes(cib).find(({ name }) => name === node)?.id ?? node;
  const loss = readFencingLoss(transientAttribute(cib, id, UNFENCEABLE_ATTRIBUTE));
  return loss && `${node} ${fencingLossText(loss)}, so it may lack the lease that a start needs.`;
}
