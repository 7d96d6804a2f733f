// Queries on the operation history in the status section.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { nodeState, nodeStatePath } from "../../attributes/edits.ts";
import { OCF_OK, OCF_RUNNING_PROMOTED, withoutDegradation } from "../../executor/ocf.ts";
import type { OperationResult } from "../../operation.ts";

/** The exit codes of a monitor that could not run. Any other failure leaves it open whether the service runs. */
const REFUSED: ReadonlySet<string | undefined> = new Set(["2", "5"]);

export function historyPath(nodeId: string) {
  return [...nodeStatePath(nodeId), { name: "lrm", id: nodeId }, { name: "lrm_resources" }];
}

export function historyOf(cib: Element, nodeId: string, resource: string): Element | undefined {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  return childNamed(childNamed(lrm, "lrm_resources"), "lrm_resource", resource);
}

export function lastCallId(cib: Element, nodeId: string, resource: string): number {
  let last = 0;
  for (const entry of historyOf(cib, nodeId, resource)?.children ?? []) {
    last = Math.max(last, Number(entry.attributes["call-id"] ?? 0));
  }
  return last;
}

/** Excludes fence devices, which run nowhere. */
export function activeResources(cib: Element, nodeId: string): string[] {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  const histories = childrenNamed(childNamed(lrm, "lrm_resources"), "lrm_resource");
  return histories.filter(isActive).map((history) => history.attributes["id"] ?? "");
}

export function isPromotedOn(cib: Element, nodeId: string, resource: string): boolean {
  let promoted = false;
  for (const { attributes } of byCallId(historyOf(cib, nodeId, resource))) {
    const { operation, "rc-code": rc } = attributes;
    if (operation === "promote" || rc === "8" || rc === "9") promoted = true;
    else if (operation !== "monitor" || rc === "0" || rc === "7") promoted = false;
  }
  return promoted;
}

/** It is active, and its latest operation has not failed. */
export function isHealthyOn(cib: Element, nodeId: string, resource: string): boolean {
  const history = historyOf(cib, nodeId, resource);
  if (history === undefined || !isActive(history)) return false;
  const { "rc-code": rc, "op-status": status } = byCallId(history).at(-1)?.attributes ?? {};
  return status === "0" && [OCF_OK, OCF_RUNNING_PROMOTED].includes(withoutDegradation(Number(rc)));
}

function byCallId(history: Element | undefined): readonly Element[] {
  const callId = (entry: Element) => Number(entry.attributes["call-id"] ?? 0);
  return [...(history?.children ?? [])].sort((a, b) => callId(a) - callId(b));
}

/** Whether a service may be running: the latest conclusive operation decides. A fence device runs nowhere. */
export function isActive(history: Element): boolean {
  if (history.attributes["class"] === "stonith") return false;

  let active = false;
  for (const entry of byCallId(history)) {
    const { operation, "rc-code": rc, "op-status": status } = entry.attributes;
    const stopped = (operation === "stop" || operation === "migrate_to") && rc === "0" && status === "0";
    if (stopped || (operation === "monitor" && rc === "7")) active = false;
    else if (operation !== "monitor" || !REFUSED.has(rc)) active = true;
  }
  return active;
}

/** False for a late result of a cancelled monitor. */
export function knowsOperation(cib: Element, result: OperationResult): boolean {
  const history = historyOf(cib, `${result.node}`, result.operation.resource.id);
  const key = result.operation.transitionKey;
  return history?.children.some((entry) => entry.attributes["transition-key"] === key) ?? false;
}
