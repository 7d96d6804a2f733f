// Queries on the operation history in the status section.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { OCF, withoutDegradation } from "../../../model/cib/ocf-codes.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import {
  historiesOf,
  isLastOperation,
  recordedResult,
  recordedStatus,
  STATUS,
} from "../../../model/history/entries.ts";
import { PROGRESS } from "../../../model/history/stop-rules.ts";
import type { OperationResult } from "../../operation.ts";

/** The exit codes of a monitor that could not run. Any other failure leaves it open whether the service runs. */
const REFUSED: ReadonlySet<number | undefined> = new Set([OCF.invalidParameter, OCF.notInstalled]);

export function historyPath(nodeId: string) {
  return [...nodeStatePath(nodeId), { name: "lrm", id: nodeId }, { name: "lrm_resources" }];
}

export function historyOf(cib: Element, nodeId: string, resource: string): Element | undefined {
  const lrm = childNamed(nodeState(cib, nodeId), "lrm");
  return childNamed(childNamed(lrm, "lrm_resources"), "lrm_resource", resource);
}

export function callIdOf(entry: Element): number {
  return Number(entry.attributes["call-id"] ?? 0);
}

export function lastCallId(cib: Element, nodeId: string, resource: string): number {
  return Math.max(0, ...(historyOf(cib, nodeId, resource)?.children ?? []).map(callIdOf));
}

/**
 * The resources that may be running on the node, by its history. Fence devices are excluded, because they run nowhere.
 */
export function activeResources(cib: Element, nodeId: string): string[] {
  return historiesOf(nodeState(cib, nodeId)).filter(isActive).map(idOf);
}

/** The resources that count as active on the node only because their probe has failed. */
export function unreadableResources(cib: Element, nodeId: string): string[] {
  const isOnlyProbed = ({ children }: Element) => children.find(isLastOperation)?.attributes[PROGRESS] === "probe";
  return historiesOf(nodeState(cib, nodeId)).filter(isActive).filter(isOnlyProbed).map(idOf);
}

export function isPromotedOn(cib: Element, nodeId: string, resource: string): boolean {
  return isPromoted(historyOf(cib, nodeId, resource));
}

export function isPromoted(history: Element | undefined): boolean {
  let promoted = false;
  for (const entry of byCallId(history)) {
    const { operation } = entry.attributes;
    const rc = recordedResult(entry);
    if (operation === "promote" || rc === OCF.promoted || rc === OCF.failedPromoted) promoted = true;
    else if (operation !== "monitor" || rc === OCF.ok || rc === OCF.notRunning) promoted = false;
  }
  return promoted;
}

/** Whether the resource is active on the node, and its latest operation has succeeded. */
export function isHealthyOn(cib: Element, nodeId: string, resource: string): boolean {
  const history = historyOf(cib, nodeId, resource);
  if (history === undefined || !isActive(history)) return false;

  const latest = byCallId(history).at(-1);
  const rc = withoutDegradation(recordedResult(latest) ?? OCF.genericError);
  return recordedStatus(latest) === STATUS.done && (rc === OCF.ok || rc === OCF.promoted);
}

function byCallId(history: Element | undefined): readonly Element[] {
  return [...(history?.children ?? [])].sort((a, b) => callIdOf(a) - callIdOf(b));
}

/** Whether a service may be running: the latest conclusive operation decides. A fence device runs nowhere. */
export function isActive(history: Element): boolean {
  if (history.attributes["class"] === "stonith") return false;

  let active = false;
  for (const entry of byCallId(history)) {
    const { operation } = entry.attributes;
    const rc = recordedResult(entry);
    const hasSucceeded = rc === OCF.ok && recordedStatus(entry) === STATUS.done;
    const stopped = (operation === "stop" || operation === "migrate_to") && hasSucceeded;
    if (stopped || (operation === "monitor" && rc === OCF.notRunning)) active = false;
    else if (operation !== "monitor" || !REFUSED.has(rc)) active = true;
  }
  return active;
}

/** Whether the history has an entry for the result's operation. It has none for a monitor that was cancelled. */
export function knowsOperation(cib: Element, result: OperationResult): boolean {
  const history = historyOf(cib, `${result.node}`, result.operation.resource.id);
  const key = result.operation.transitionKey;
  return history?.children.some((entry) => entry.attributes["transition-key"] === key) ?? false;
}
