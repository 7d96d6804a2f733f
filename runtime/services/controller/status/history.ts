// What the operation history in the status section says: what a node runs, and which results are known.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { nodeState } from "../../attributes/edits.ts";
import type { OperationResult } from "../../messages.ts";

/** The history of a resource on a node, as the status has it. */
export function historyOf(cib: Element, nodeId: string, resource: string): Element | undefined {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  return childNamed(childNamed(lrm, "lrm_resources"), "lrm_resource", resource);
}

/** The number of the youngest result in a resource's history on a node. */
export function lastCallId(cib: Element, nodeId: string, resource: string): number {
  let last = 0;
  for (const entry of historyOf(cib, nodeId, resource)?.children ?? []) {
    last = Math.max(last, Number(entry.attributes["call-id"] ?? 0));
  }
  return last;
}

/** The resources that the history shows as active on a node, in its order. Fence devices run nowhere, so they do not count. */
export function activeResources(cib: Element, nodeId: string): string[] {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  const histories = childrenNamed(childNamed(lrm, "lrm_resources"), "lrm_resource");
  const active = histories.filter((history) => history.attributes["class"] !== "stonith" && isActive(history));
  return active.map((history) => history.attributes["id"] ?? "");
}

/** Whether the history shows the resource as promoted on a node. */
export function isPromotedOn(cib: Element, nodeId: string, resource: string): boolean {
  let promoted = false;
  for (const { attributes } of byAge(historyOf(cib, nodeId, resource))) {
    const { operation, "rc-code": rc } = attributes;
    if (operation === "promote" || rc === "8" || rc === "9") promoted = true;
    else if (operation !== "monitor" || rc === "0" || rc === "7") promoted = false;
  }
  return promoted;
}

function byAge(history: Element | undefined): readonly Element[] {
  const callId = (entry: Element) => Number(entry.attributes["call-id"] ?? 0);
  return [...(history?.children ?? [])].sort((a, b) => callId(a) - callId(b));
}

/** The youngest operation that says anything decides. */
function isActive(history: Element): boolean {
  let active = false;
  for (const entry of byAge(history)) {
    const { operation, "rc-code": rc, "op-status": status } = entry.attributes;
    const stopped = (operation === "stop" || operation === "migrate_to") && rc === "0" && status === "0";
    if (stopped || (operation === "monitor" && rc === "7")) active = false;
    else if (operation !== "monitor" || rc === "0" || rc === "8" || rc === "9") active = true;
  }
  return active;
}

/** Whether the history knows this very operation: a late word of a monitor that was cancelled is about nothing. */
export function knowsOperation(cib: Element, result: OperationResult): boolean {
  const history = historyOf(cib, `${result.node}`, result.operation.resource.id);
  const key = result.operation.transitionKey;
  return history?.children.some((entry) => entry.attributes["transition-key"] === key) ?? false;
}
