// Formats the fail counts and the operation history of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { type Entry, entriesOf, historiesOf, isProbe } from "../../model/history/entries.ts";
import type { Node, Observation } from "../../services/scheduler/mod.ts";
import { failCountsOn, NO_FAILURES } from "../../services/scheduler/read.ts";
import { isOnline } from "./conditions.ts";
import { nodeLabel } from "./nodes.ts";
import { type Item, type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { findResource, type Resource, shownId, treeOf } from "./resources.ts";
import { clockText, resultName } from "./results.ts";
import { showsHistory, showsNode, type View } from "./view.ts";

interface HistoryOptions {
  /** Without it, only the fail counts. */
  readonly operations: boolean;
  readonly timing: boolean;
}

export interface FailCount {
  readonly resource: string;
  readonly failCount: number;
  readonly migrationThreshold: number;
  /** Epoch seconds; 0 when not recorded. */
  readonly lastFailure: number;
}

interface History extends FailCount {
  readonly owner: Resource;
  readonly element: Element;
}

/** The nodes that have a state, in the order of the status section. */
export function recordedNodes({ definitions, nodes }: Observation): Node[] {
  const byState = new Map(nodes.map((node) => [node.state, node]));
  return nodeStates(definitions.cib).flatMap((state) => byState.get(state) ?? []);
}

/**
 * The node's resource histories, with the fail counts as recorded. The scheduler's counts would differ: they leave out
 * expired failures, and charge a host with the failures of its guests.
 */
function historiesOn(cluster: Observation, node: Node): History[] {
  const counts = failCountsOn(node);
  return historiesOf(node.state).flatMap((history) => {
    const { id = "" } = history.attributes;
    const owner = treeOf(cluster).subjects.get(history)?.resource ?? findResource(cluster, baseId(id));
    if (owner === undefined) return [];

    const { meta, settings } = owner.definition;
    const { count, lastEpochSeconds } = counts.get(shownId(owner)) ?? NO_FAILURES;
    return {
      owner,
      element: history,
      resource: id,
      failCount: count,
      migrationThreshold: meta.get("migration-threshold") === "0" ? 0 : settings.migrationThreshold,
      lastFailure: count > 0 ? lastEpochSeconds : 0,
    };
  });
}

export function failCountsOf(cluster: Observation, node: Node): FailCount[] {
  return historiesOn(cluster, node)
    .filter(({ failCount }) => failCount > 0)
    .map(({ owner: _owner, element: _element, ...count }) => count);
}

/** Notifications, and probes that found nothing, are of no interest. */
function isTelling(entry: Entry): boolean {
  return entry.operation !== "notify" && !(isProbe(entry) && entry.result === OCF.notRunning);
}

function shownHistories(view: View, node: Node, { operations }: HistoryOptions) {
  return historiesOn(view.cluster, node).flatMap((history) => {
    if (!showsHistory(view, history.owner)) return [];
    if (!operations) return history.failCount > 0 ? [{ ...history, entries: [] }] : [];
    const entries = entriesOf(history.element).filter(isTelling);
    return entries.length > 0 ? [{ ...history, resource: shownId(history.owner), entries }] : [];
  });
}

const taskOf = (entry: Entry): string => (isProbe(entry) ? "probe" : entry.operation);

function measurementsOf({ intervalMs, epochSeconds, element: { attributes } }: Entry, timing: boolean) {
  const duration = (name: string) => (attributes[name] === undefined ? undefined : `${attributes[name]}ms`);
  const times = {
    "last-rc-change": epochSeconds > 0 ? clockText(epochSeconds) : undefined,
    "exec-time": duration("exec-time"),
    "queue-time": duration("queue-time"),
  };
  return { interval: intervalMs > 0 ? `${intervalMs}ms` : undefined, ...(timing ? times : {}) };
}

function entryText(entry: Entry, timing: boolean): string {
  const pairs = Object.entries(measurementsOf(entry, timing)).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}="${value}"`],
  );
  if (timing) pairs.push(`rc=${entry.result} (${resultName(entry.result)})`);
  return `(${entry.callId}) ${taskOf(entry)}${pairs.length === 0 ? "" : `: ${pairs.join(" ")}`}`;
}

function countText({ resource, failCount, migrationThreshold, lastFailure }: FailCount): string {
  return [
    `${resource}: migration-threshold=${migrationThreshold}`,
    ...(failCount > 0 ? [`fail-count=${failCount}`] : []),
    ...(lastFailure > 0 ? [`last-failure='${clockText(lastFailure)}'`] : []),
  ].join(" ");
}

export function historySection(view: View, options: HistoryOptions): List[] {
  const nodes = recordedNodes(view.cluster).filter((node) => isOnline(node) && showsNode(view, node));
  const items = nodes.flatMap((node) => {
    const histories = shownHistories(view, node, options).map((history): Item => {
      const lines = history.entries.map((entry) => entryText(entry, options.timing));
      return options.operations ? { header: countText(history), items: lines } : countText(history);
    });
    return listOf(`Node: ${nodeLabel(view, node)}`, histories);
  });
  return nodes.length === 0 ? [] : [{ header: options.operations ? "Operations" : "Migration Summary", items }];
}

export function historyElements(view: View, options: HistoryOptions): Element[] {
  const entryElement = (entry: Entry): Element =>
    element("operation_history", {
      call: `${entry.callId}`,
      task: taskOf(entry),
      rc: `${entry.result}`,
      rc_text: resultName(entry.result),
      ...measurementsOf(entry, options.timing),
    });

  const nodes = recordedNodes(view.cluster).filter((node) => isOnline(node) && showsNode(view, node));
  const children = nodes.flatMap((node) => {
    const histories = shownHistories(view, node, options).map(({ failCount, lastFailure, entries, ...history }) => {
      const attributes = {
        id: history.resource,
        orphan: "false",
        "migration-threshold": `${history.migrationThreshold}`,
        "fail-count": failCount > 0 ? `${failCount}` : undefined,
        "last-failure": lastFailure > 0 ? clockText(lastFailure) : undefined,
      };
      return element("resource_history", attributes, entries.map(entryElement));
    });
    return parentOf("node", { name: node.name }, histories);
  });
  return nodes.length === 0 ? [] : [element("node_history", {}, children)];
}
