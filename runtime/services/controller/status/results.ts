// Status edits for operation results: history and fail counts, as observed with Pacemaker 2.1.5.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import { ENTRY, lastFailureId } from "../../../model/history/entries.ts";
import { crashesAttribute, nextCrashes } from "../../../model/records/crash-loop.ts";
import { attributeEdit, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import {
  entryIds,
  forgetOperation,
  isFailure,
  isPending,
  isRecorded,
  type OperationDigest,
  recordResult,
} from "../../executor/history.ts";
import type { OperationResult } from "../../operation.ts";
import { withdrawalEdits } from "../../start-records/reported.ts";
import type { ExecutorNode } from "../effects.ts";
import { historyOf, historyPath } from "./history.ts";
import { putEdits, withShutdownLock } from "./shutdown-locks.ts";

/**
 * Records a result in the resource's history, and removes its start record. Empty if the history has a newer result.
 */
export function historyEdits(
  cib: Element,
  node: ExecutorNode,
  result: OperationResult,
  digest: OperationDigest,
  configuration: Configuration,
): CibEdit[] {
  const resource = result.operation.resource.id;
  const previous = historyOf(cib, `${node.id}`, resource);
  if (!isRecorded(result.operation)) return [];
  for (const id of entryIds(result)) {
    const entry = childNamed(previous, ENTRY, id);
    if (entry !== undefined && Number(entry.attributes["call-id"]) > result.callId) return [];
  }

  const history = recordResult(previous, result, node.name, digest);
  return [
    ...putEdits(`${node.id}`, withShutdownLock(history, result, cib, configuration)),
    ...withdrawalEdits(cib, `${node.id}`, resource),
  ];
}

/** Removes a cancelled recurring operation. */
export function cancelEdits(cib: Element, nodeId: string, resource: string, operationKey: string): CibEdit[] {
  const history = historyOf(cib, nodeId, resource);
  if (childNamed(history, ENTRY, operationKey) === undefined || history === undefined) return [];
  return [{ edit: "put", parent: historyPath(nodeId), element: forgetOperation(history, operationKey) }];
}

/** Removes a resource's history, so that it is probed again. */
export function forgetResourceEdits(cib: Element, nodeId: string, resource: string): CibEdit[] {
  if (historyOf(cib, nodeId, resource) === undefined) return [];
  return [{ edit: "delete", path: [...historyPath(nodeId), { name: "lrm_resource", id: resource }] }];
}

/** Removes the pending entry of an operation that will have no result. */
export function forgetPendingEdits(cib: Element, nodeId: string, resource: string, transitionKey: string): CibEdit[] {
  const entry = historyOf(cib, nodeId, resource)?.children.find(
    ({ attributes }) => isPending(attributes) && attributes["transition-key"] === transitionKey,
  );
  const id = entry?.attributes["id"];
  if (id === undefined) return [];
  const path = [...historyPath(nodeId), { name: "lrm_resource", id: resource }, { name: ENTRY, id }];
  return [{ edit: "delete", path }];
}

export function forgetFailureEdits(cib: Element, nodeId: string, resource: string): CibEdit[] {
  const id = lastFailureId(resource);
  if (childNamed(historyOf(cib, nodeId, resource), ENTRY, id) === undefined) return [];
  const path = [...historyPath(nodeId), { name: "lrm_resource", id: resource }, { name: ENTRY, id }];
  return [{ edit: "delete", path }];
}

/** The fail count for a failed start or stop, from the graph. */
export interface FailureOffsets {
  readonly start: string;
  readonly stop: string;
}

export interface FailureContext {
  /** on-fail=ignore: records the time, but not the count. */
  readonly ignored: boolean;
  /** An earlier coordinator requested the operation, and may have counted its result. */
  readonly inherited: boolean;
  readonly nowEpochSeconds: number;
}

/**
 * Updates fail-count-RESOURCE#OPERATION_INTERVAL and last-failure-…. Empty for successes, probes, and failures that
 * were already counted.
 */
export function failureEdits(
  cib: Element,
  result: OperationResult,
  offsets: FailureOffsets,
  context: FailureContext,
): CibEdit[] {
  const { operation } = result;
  if (!isFailure(result)) return [];
  const value = countFor(operation.action, operation.intervalMs, offsets);
  if (value === undefined) return [];

  const nodeId = `${result.node}`;
  const suffix = `${operation.resource.id}#${operation.action}_${operation.intervalMs}`;
  const last = transientAttribute(cib, nodeId, `last-failure-${suffix}`);
  const count = transientAttribute(cib, nodeId, `fail-count-${suffix}`);
  // The previous coordinator already counted this result.
  const endedSeconds = Math.floor((result.startedEpochMs + result.execTimeMs) / 1000);
  if (context.inherited && count !== undefined && Number(last ?? 0) > endedSeconds) return [];

  const edits: (CibEdit | undefined)[] = [];
  if (!context.ignored) {
    const next = value === "INFINITY" || count === "INFINITY" ? "INFINITY" : `${Number(count ?? 0) + 1}`;
    edits.push(attributeEdit(cib, nodeId, `fail-count-${suffix}`, next));
  }
  if (!context.ignored && operation.intervalMs > 0) {
    // A failed recurring monitor also updates `systole-crashes-…`, which counts such failures in a row.
    const name = crashesAttribute(operation.resource.id);
    const sinceSeconds = count === undefined ? undefined : context.nowEpochSeconds - Number(last);
    const crashes = nextCrashes(transientAttribute(cib, nodeId, name), sinceSeconds, operation.intervalMs);
    edits.push(attributeEdit(cib, nodeId, name, crashes));
  }

  edits.push(attributeEdit(cib, nodeId, `last-failure-${suffix}`, `${context.nowEpochSeconds}`));
  return edits.filter((edit) => edit !== undefined);
}

/** What a failure of this operation adds to the fail count. Undefined if it does not count. */
function countFor(action: string, intervalMs: number, offsets: FailureOffsets): string | undefined {
  if (intervalMs > 0 || action === "promote" || action === "demote") return "1";
  if (action === "start") return offsets.start;
  return action === "stop" ? offsets.stop : undefined;
}

/**
 * Deletes the fail counts of a resource, or of all. `operation`, such as `monitor_10000`, limits that to one operation.
 */
export function clearFailureEdits(
  cib: Element,
  nodeId: string,
  resource: string | undefined,
  operation?: string,
): CibEdit[] {
  const edits: CibEdit[] = [];
  for (const pair of transientPairs(cib, nodeId)) {
    const name = pair.attributes["name"] ?? "";
    const match = /^(?:fail-count|last-failure|systole-crashes|systole-retry)-([^#]+)(?:#(.*))?$/.exec(name);
    if (match === null || (resource !== undefined && match[1] !== resource)) continue;
    if (operation !== undefined && match[2] !== operation) continue;
    const edit = attributeEdit(cib, nodeId, name, null);
    if (edit !== undefined) edits.push(edit);
  }
  return edits;
}
