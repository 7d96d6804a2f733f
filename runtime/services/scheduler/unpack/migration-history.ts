// Unpacks the history of a live migration, which may be complete, partial, or failed on either side.

import { childNamed, childrenNamed } from "../../../kernel/cib/element.ts";
import { sameText } from "../../../model/values/text.ts";
import { historyOf } from "../action/fail-counts.ts";
import { parseTransitionKey } from "../state/operation-key.ts";
import { type Cluster, type HistoryOperation, type Node, type Resource, Role } from "../state/state.ts";
import { findNode } from "../state/tree.ts";
import { addActive } from "./active.ts";
import { compareAge, readOperation } from "./history-order.ts";
import type { HistoryEntry } from "./history-state.ts";

const NOT_RUNNING = 7;
const UNKNOWN = 193;
const DONE = 0;
const PENDING = -1;

/** A resource's operations on a node, whether or not that node has been unpacked yet. */
function operationsOf(cluster: Cluster, id: string, nodeName: string): readonly HistoryOperation[] {
  const node = findNode(cluster, nodeName);
  if (node !== undefined && node.name === nodeName && node.unpacked && node.history.length > 0) {
    return historyOf(node, id).flatMap((entry) => entry.operations);
  }
  const status = childNamed(cluster.cib, "status");
  const found: HistoryOperation[] = [];
  for (const state of childrenNamed(status, "node_state")) {
    if (state.attributes["uname"] !== nodeName) continue;
    const resources = childNamed(childNamed(state, "lrm"), "lrm_resources");
    for (const entry of resources?.children ?? []) {
      if (entry.name !== "lrm_resource" || entry.attributes["id"] !== id) continue;
      for (const child of entry.children) if (child.name === "lrm_rsc_op") found.push(readOperation(child));
    }
  }
  return found;
}

/** The only operation of that kind; undefined when there are none or several. */
function onlyOperation(
  cluster: Cluster,
  id: string,
  task: string,
  nodeName: string,
  peer: string | undefined,
  result?: number,
): HistoryOperation | undefined {
  const peerAttribute = task === "migrate_to" ? "migrate_target" : "migrate_source";
  const matches = operationsOf(cluster, id, nodeName).filter((operation) => {
    if (operation.task !== task) return false;
    if (peer === undefined || (task !== "migrate_to" && task !== "migrate_from")) return true;
    return operation.element.attributes[peerAttribute] === peer;
  });
  const only = matches.length === 1 ? matches[0] : undefined;
  if (only === undefined || result === undefined) return only;
  return only.result === result && only.status === DONE ? only : undefined;
}

function unknownOn(cluster: Cluster, resource: Resource, nodeName: string): boolean {
  return !operationsOf(cluster, resource.id, nodeName).some(
    (operation) => operation.element.attributes["rc-code"] !== undefined && operation.result !== UNKNOWN,
  );
}

/** Compares across nodes too. Transition numbers of one coordinator are exact; timestamps are whole seconds from two clocks. */
function isNewer(one: HistoryOperation, other: HistoryOperation): boolean {
  const [later, earlier] = [parseTransitionKey(one.transitionKey ?? ""), parseTransitionKey(other.transitionKey ?? "")];
  const areOfOne = later !== undefined && later.coordinator === earlier?.coordinator;
  const onOneNode = sameText(one.element.attributes["on_node"], other.element.attributes["on_node"]);
  if (onOneNode || !areOfOne || later.transition === earlier.transition) return compareAge(one, other) > 0;
  return later.transition > earlier.transition;
}

function stoppedAfter(cluster: Cluster, id: string, nodeName: string, operation: HistoryOperation): boolean {
  const monitor = onlyOperation(cluster, id, "monitor", nodeName, undefined, NOT_RUNNING);
  return monitor !== undefined && isNewer(monitor, operation);
}

const MOVES = new Set(["start", "stop", "migrate_to", "migrate_from"]);

function movedAfter(cluster: Cluster, id: string, nodeName: string, operation: HistoryOperation): boolean {
  return operationsOf(cluster, id, nodeName).some(
    (other) => other.element !== operation.element && MOVES.has(other.task) && isNewer(other, operation),
  );
}

function newerStateAfter(
  cluster: Cluster,
  id: string,
  nodeName: string,
  migrateTo: HistoryOperation | undefined,
  migrateFrom: HistoryOperation | undefined,
): boolean {
  let operation = migrateFrom ?? migrateTo;
  if (operation === undefined) return false;
  const source = operation.element.attributes["migrate_source"];
  if (operation !== migrateTo && migrateTo !== undefined && sameText(nodeName, source)) operation = migrateTo;
  return movedAfter(cluster, id, nodeName, operation) || stoppedAfter(cluster, id, nodeName, operation);
}

/** Source and target; undefined if they do not match the node that recorded the operation. */
function sides(
  operation: HistoryOperation,
  sourceNode: Node | undefined,
  targetNode: Node | undefined,
): { source: string; target: string } | undefined {
  const { migrate_source: source, migrate_target: target } = operation.element.attributes;
  if (source === undefined || target === undefined) return undefined;
  if (sourceNode !== undefined && !sameText(source, sourceNode.name)) return undefined;
  if (targetNode !== undefined && !sameText(target, targetNode.name)) return undefined;
  return { source, target };
}

function cannotMigrate(resource: Resource): void {
  resource.failed = true;
  resource.stopIfFailed = true;
  resource.migratable = false;
}

/** After a failure, the resource may be active on the other side too. */
function activeThere(cluster: Cluster, resource: Resource, node: Node, failed: boolean): void {
  resource.halfMigrated = true;
  addActive(cluster, resource, node, failed);
}

/** After a successful migrate_to, the resource is on the target if migrate_from succeeded, and on both if that is pending. */
export function migrateToSucceeded(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  const names = sides(entry.operation, node, undefined);
  if (names === undefined) return;
  const { source, target } = names;
  const sourceNewer = movedAfter(cluster, resource.id, source, entry.operation);
  const from = onlyOperation(cluster, resource.id, "migrate_from", target, source);
  if (from !== undefined && sourceNewer) return;
  const fromResult = from?.result ?? 0;
  const fromStatus = from === undefined ? PENDING : (from.status ?? PENDING);
  const targetNewer = newerStateAfter(cluster, resource.id, target, entry.operation, from);
  if (sourceNewer && targetNewer) return;
  if (fromResult === 0 && fromStatus === DONE) {
    // Dangling migration: the source still needs a stop.
    resource.role = Role.Stopped;
    resource.danglingMigrationSources.unshift(node);
    return;
  }
  resource.role = Role.Started;
  const targetNode = findNode(cluster, target);
  const activeOnTarget = !targetNewer && targetNode?.online === true;
  if (fromStatus !== PENDING) {
    if (activeOnTarget && targetNode !== undefined) activeThere(cluster, resource, targetNode, true);
    else cannotMigrate(resource);
    return;
  }
  if (targetNode?.online && unknownOn(cluster, resource, target)) return;
  if (activeOnTarget && targetNode !== undefined) {
    addActive(cluster, resource, targetNode, false);
    const sourceNode = findNode(cluster, source);
    if (sourceNode?.online) {
      resource.partialMigrationTarget = targetNode;
      resource.partialMigrationSource = sourceNode;
    }
  } else if (!sourceNewer) {
    cannotMigrate(resource);
  }
}

/** After a failed migrate_to, the resource may be on either side. */
export function migrateToFailed(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  const names = sides(entry.operation, node, undefined);
  if (names === undefined) return;
  const { source, target } = names;
  resource.role = Role.Started;
  const from = onlyOperation(cluster, resource.id, "migrate_from", target, source, 0);
  if (!unknownOn(cluster, resource, target) && !newerStateAfter(cluster, resource.id, target, entry.operation, from)) {
    const targetNode = findNode(cluster, target);
    if (targetNode?.online) activeThere(cluster, resource, targetNode, false);
  } else if (!movedAfter(cluster, resource.id, source, entry.operation)) {
    resource.danglingMigrationSources.unshift(node);
  }
}

/** After a failed migrate_from, the resource may still be on the source. */
export function migrateFromFailed(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  const names = sides(entry.operation, undefined, node);
  if (names === undefined) return;
  const { source, target } = names;
  resource.role = Role.Started;
  const to = onlyOperation(cluster, resource.id, "migrate_to", source, target, 0);
  if (!unknownOn(cluster, resource, source) && !newerStateAfter(cluster, resource.id, source, to, entry.operation)) {
    const sourceNode = findNode(cluster, source);
    if (sourceNode?.online) activeThere(cluster, resource, sourceNode, true);
  }
}
