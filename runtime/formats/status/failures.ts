// Formats the failed operations of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { parseOperationKey } from "../../model/cib/operation-key.ts";
import { type Entry, entriesOf, historiesOf, isProbe, STATUS } from "../../model/history/entries.ts";
import { isDegraded, verdictOf } from "../../model/history/verdict.ts";
import type { Node, Observation } from "../../services/scheduler/mod.ts";
import { isOnline } from "./conditions.ts";
import { recordedNodes } from "./history.ts";
import { type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { type Resource, treeOf } from "./resources.ts";
import { clockText, durationText, type Release, resultName, statusName, zonedText } from "./results.ts";
import { showsNode, type View } from "./view.ts";

interface ShownFailure {
  /** `web_monitor_10000`. */
  readonly key: string;
  readonly node: Node;
  readonly resource: Resource;
  readonly entry: Entry;
}

/**
 * The first failure of each operation on each online node, and reports of degradation. A probe that finds no agent has
 * not failed.
 */
export function shownFailures(cluster: Observation): ShownFailure[] {
  const failed = new Set(cluster.failures.map(({ failure }) => failure.entry));
  const counts = (entry: Entry): boolean =>
    isDegraded(entry) || (failed.has(entry.element) && verdictOf(entry, true) !== "unusable");
  const nodes = recordedNodes(cluster).sort((a, b) => Number(a.kind !== "member") - Number(b.kind !== "member"));

  const found = new Map<string, ShownFailure>();
  for (const node of nodes.filter(isOnline)) {
    for (const history of historiesOf(node.state)) {
      const resource = treeOf(cluster).subjects.get(history)?.resource;
      for (const entry of entriesOf(history).filter(counts)) {
        const { id = "", operation_key: key = id } = entry.element.attributes;
        const place = `${node.index} ${key}`;
        if (resource === undefined || found.has(place) || parseOperationKey(key) === undefined) continue;
        found.set(place, { key, node, resource, entry });
      }
    }
  }
  return [...found.values()];
}

/**
 * The failures that pass the view's filters. The resource filter must name the resource as the operation's key does;
 * the name of its group or clone does not match.
 */
function failuresIn(view: View): ShownFailure[] {
  return shownFailures(view.cluster).filter(
    ({ key, node }) => showsNode(view, node) && (view.resources?.has(parseOperationKey(key)?.resource ?? "") ?? true),
  );
}

function sentence({ key, node, entry }: ShownFailure): string {
  const { resource, operation } = parseOperationKey(key) ?? {};
  const { intervalMs, result, status, epochSeconds } = entry;
  const { "exit-reason": reason, "exec-time": execTime } = entry.element.attributes;
  const outcome =
    status === STATUS.done
      ? `returned '${resultName(result)}'${reason ? ` (${reason})` : ""}`
      : `could not be executed (${statusName(status)}${reason ? `: ${reason}` : ""})`;
  return [
    resource,
    ...(intervalMs > 0 ? [`${durationText(intervalMs)}-interval`] : []),
    `${isProbe(entry) ? "probe" : operation} on ${node.name} ${outcome}`,
    ...(epochSeconds > 0 ? [`at ${clockText(epochSeconds)}`] : []),
    ...(Number(execTime) > 0 ? [`after ${durationText(Number(execTime))}`] : []),
  ].join(" ");
}

function technicalText({ key, node, entry }: ShownFailure, release: Release): string {
  const { callId, result, status, epochSeconds } = entry;
  const { "exit-reason": reason, "queue-time": queueTime, "exec-time": execTime } = entry.element.attributes;
  const call = release === "3.0" && !entry.element.attributes["call-id"] ? "unknown" : callId;
  return [
    `${key} on ${node.name} '${resultName(result, release)}' (${result}): call=${call}`,
    `status='${statusName(status, release)}'`,
    ...(reason ? [`exitreason='${reason}'`] : []),
    ...(epochSeconds > 0 ? [`last-rc-change='${clockText(epochSeconds)}'`] : []),
    ...(queueTime ? [`queued=${queueTime}ms`] : []),
    ...(execTime ? [`exec=${execTime}ms`] : []),
  ].join(", ");
}

export function failureSection(view: View): List[] {
  const { detail, release } = view;
  const items = failuresIn(view).map((failure) =>
    detail || release === "3.0" ? technicalText(failure, release) : sentence(failure),
  );
  return listOf("Failed Resource Actions", items);
}

export function failureElements(view: View): Element[] {
  const failures = failuresIn(view).map(({ key, node, entry }) => {
    const { attributes } = entry.element;
    const timing = {
      "last-rc-change": zonedText(entry.epochSeconds),
      queued: attributes["queue-time"] ?? "0",
      exec: attributes["exec-time"] ?? "0",
      interval: `${entry.intervalMs}`,
      task: entry.operation,
    };
    return element("failure", {
      [attributes["operation_key"] === undefined ? "id" : "op_key"]: key,
      node: node.name,
      exitstatus: resultName(entry.result),
      exitreason: attributes["exit-reason"] ?? "none",
      exitcode: `${entry.result}`,
      call: `${entry.callId}`,
      status: statusName(entry.status),
      ...(entry.epochSeconds > 0 ? timing : {}),
    });
  });
  return parentOf("failures", {}, failures);
}
