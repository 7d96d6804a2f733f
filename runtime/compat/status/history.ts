// Formats the operation history, fail counts and failed operations of a status, as text and as XML.

import { childNamed, childrenNamed, type Element, element } from "../../kernel/cib/element.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { failureCount } from "../../services/scheduler/action/fail-counts.ts";
import { mergeSort } from "../../services/scheduler/state/merge-sort.ts";
import { parseOperationKey } from "../../services/scheduler/state/operation-key.ts";
import type {
  FailedOperation,
  FailureCount,
  HistoryOperation,
  Node,
  Resource,
} from "../../services/scheduler/state/state.ts";
import { findResource, isGroup, topResource } from "../../services/scheduler/state/tree.ts";
import { compareAge, readOperation } from "../../services/scheduler/unpack/history-order.ts";
import { maskedProbe, Result, Status } from "../../services/scheduler/unpack/history-result.ts";
import { nodeLabel } from "./nodes.ts";
import { type Item, type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { clockText, durationText, resultName, statusName, zonedText } from "./results.ts";
import { isNamed, shownId, showsNode, showsResource, type View } from "./view.ts";

export interface HistoryOptions {
  /** Otherwise only the resources with a fail count. */
  readonly operations: boolean;
  readonly timing: boolean;
}

interface ResourceHistory extends FailureCount {
  readonly id: string;
  readonly resource: Resource;
  readonly operations: readonly HistoryOperation[];
}

interface NodeHistory {
  readonly node: Node;
  readonly resources: readonly ResourceHistory[];
}

const taskOf = (task: string, intervalMs: number): string => (task === "monitor" && intervalMs === 0 ? "probe" : task);

/** Oldest first, without notifications and without the probes that found nothing. */
function notableOperations(entry: Element): HistoryOperation[] {
  const notable = childrenNamed(entry, "lrm_rsc_op")
    .map(readOperation)
    .filter(({ task, intervalMs, result }) =>
      taskOf(task, intervalMs) === "probe" ? result !== Result.NotRunning : task !== "notify",
    );
  return mergeSort(notable, compareAge);
}

/** The online nodes, in the order of the status section. */
function nodeHistories(view: View, options: HistoryOptions): NodeHistory[] {
  const { cluster } = view;
  return childrenNamed(childNamed(cluster.cib, "status"), "node_state").flatMap((state) => {
    const node = cluster.nodeById.get(state.attributes["id"]?.toLowerCase() ?? "");
    if (!node?.online || !showsNode(view, node)) return [];
    const entries = childrenNamed(childNamed(childNamed(state, "lrm"), "lrm_resources"), "lrm_resource");
    const resources = entries.flatMap((entry): ResourceHistory[] => {
      const { id = "" } = entry.attributes;
      const resource = findResource(cluster, id);
      if (resource === undefined || !showsHistory(view, resource)) return [];
      const failures = failureCount(cluster, resource, node);
      if (!options.operations) return failures.count > 0 ? [{ id, resource, ...failures, operations: [] }] : [];
      const operations = notableOperations(entry);
      return operations.length === 0 ? [] : [{ id: shownId(resource), resource, ...failures, operations }];
    });
    return [{ node, resources }];
  });
}

function showsHistory(view: View, resource: Resource): boolean {
  const top = topResource(resource);
  return isGroup(top) ? isNamed(view, resource) || isNamed(view, top) : showsResource(view, resource);
}

function operationFacts({ element: { attributes }, task, intervalMs, result = 0, changedAt = 0 }: HistoryOperation) {
  const withUnit = (name: string) => (attributes[name] === undefined ? undefined : `${attributes[name]}ms`);
  return {
    call: attributes["call-id"] ?? "",
    task: taskOf(task, intervalMs),
    result,
    interval: intervalMs === 0 ? undefined : `${intervalMs}ms`,
    times: {
      "last-rc-change": changedAt > 0 ? clockText(changedAt) : undefined,
      "exec-time": withUnit("exec-time"),
      "queue-time": withUnit("queue-time"),
    },
  };
}

function operationText(operation: HistoryOperation, { timing }: HistoryOptions): string {
  const { call, task, result, interval, times } = operationFacts(operation);
  const pairs = Object.entries({ interval, ...(timing ? times : {}) }).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}="${value}"`],
  );
  if (timing) pairs.push(`rc=${result} (${resultName(result)})`);
  return `(${call}) ${task}${pairs.length === 0 ? "" : `: ${pairs.join(" ")}`}`;
}

export function historySection(view: View, options: HistoryOptions): List[] {
  const resourceItem = ({ id, resource, count, lastFailure, operations }: ResourceHistory): Item => {
    const header = [
      `${id}: migration-threshold=${resource.banAfterFailures}`,
      count > 0 ? ` fail-count=${count}` : "",
      lastFailure > 0 ? ` last-failure='${clockText(lastFailure)}'` : "",
    ].join("");
    return options.operations ? { header, items: operations.map((one) => operationText(one, options)) } : header;
  };
  const histories = nodeHistories(view, options);
  const items = histories.flatMap(({ node, resources }) =>
    listOf(`Node: ${nodeLabel(view, node)}`, resources.map(resourceItem)),
  );
  return histories.length === 0 ? [] : [{ header: options.operations ? "Operations" : "Migration Summary", items }];
}

export function historyElements(view: View, options: HistoryOptions): Element[] {
  const operationElement = (operation: HistoryOperation): Element => {
    const { call, task, result, interval, times } = operationFacts(operation);
    return element("operation_history", {
      call,
      task,
      rc: `${result}`,
      rc_text: resultName(result),
      interval,
      ...times,
    });
  };
  const resourceElement = ({ id, resource, count, lastFailure, operations }: ResourceHistory): Element => {
    const attributes = {
      id,
      orphan: "false",
      "migration-threshold": `${resource.banAfterFailures}`,
      "fail-count": count > 0 ? `${count}` : undefined,
      "last-failure": lastFailure > 0 ? clockText(lastFailure) : undefined,
    };
    return element("resource_history", attributes, operations.map(operationElement));
  };
  const histories = nodeHistories(view, options);
  const nodes = histories.flatMap(({ node, resources }) =>
    parentOf("node", { name: node.name }, resources.map(resourceElement)),
  );
  return histories.length === 0 ? [] : [element("node_history", {}, nodes)];
}

function shownFailures(view: View): FailedOperation[] {
  return view.cluster.failed.filter(({ node, key, operation }) => {
    const id = parseOperationKey(key)?.resource;
    return id !== undefined && showsNode(view, node) && !maskedProbe(operation) && (view.resources?.has(id) ?? true);
  });
}

function technicalFailure({ key, node, operation }: FailedOperation): string {
  const { result = 0, status = 0, changedAt } = operation;
  const {
    "call-id": call,
    "exit-reason": reason,
    "queue-time": queued,
    "exec-time": exec,
  } = operation.element.attributes;
  return [
    `${key} on ${node.name} '${resultName(result)}' (${result}): call=${call || "unknown"}`,
    `status='${statusName(status)}'`,
    reason && `exitreason='${reason}'`,
    changedAt !== undefined && `last-rc-change='${clockText(changedAt)}'`,
    queued && `queued=${queued}ms`,
    exec && `exec=${exec}ms`,
  ]
    .filter(Boolean)
    .join(", ");
}

function readableFailure({ key, node, operation }: FailedOperation): string {
  const { result = 0, status = 0, changedAt } = operation;
  const { "exit-reason": reason, "exec-time": exec = "" } = operation.element.attributes;
  const { resource, operation: task = "", intervalMs = 0 } = parseOperationKey(key) ?? {};
  const execMs = leadingInteger(exec) ?? 0;
  return [
    resource,
    intervalMs > 0 && `${durationText(intervalMs)}-interval`,
    `${taskOf(task, intervalMs)} on ${node.name}`,
    status === Status.Done
      ? `returned '${resultName(result)}'${reason ? ` (${reason})` : ""}`
      : `could not be executed (${statusName(status)}${reason ? `: ${reason}` : ""})`,
    changedAt !== undefined && `at ${clockText(changedAt)}`,
    execMs > 0 && `after ${durationText(execMs)}`,
  ]
    .filter(Boolean)
    .join(" ");
}

export function failureSection(view: View): List[] {
  return listOf("Failed Resource Actions", shownFailures(view).map(view.detail ? technicalFailure : readableFailure));
}

export function failureElements(view: View): Element[] {
  const failures = shownFailures(view).map(({ key, node, operation }) => {
    const { result = 0, status = 0, changedAt = 0, intervalMs, task } = operation;
    const { attributes } = operation.element;
    const timing = {
      "last-rc-change": zonedText(changedAt),
      queued: attributes["queue-time"] ?? "0",
      exec: attributes["exec-time"] ?? "0",
      interval: `${intervalMs}`,
      task,
    };
    return element("failure", {
      [attributes["operation_key"] === undefined ? "id" : "op_key"]: key,
      node: node.name,
      exitstatus: resultName(result),
      exitreason: attributes["exit-reason"] ?? "none",
      exitcode: `${result}`,
      call: attributes["call-id"],
      status: statusName(status),
      ...(changedAt > 0 ? timing : {}),
    });
  });
  return parentOf("failures", {}, failures);
}
