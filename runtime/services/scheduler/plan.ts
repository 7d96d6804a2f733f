// Runs the scheduler's stages in order: constraints, assignment, actions, orderings, graph.

import { given } from "../../kernel/objects.ts";
import { configSection } from "../../model/cib/sections.ts";
import { addScores, INFINITY, parseScore } from "../../model/values/score.ts";
import { isTrue } from "../../model/values/text.ts";
import { findActionsOn } from "./action/find-actions.ts";
import { unpackColocation } from "./constraints/colocation.ts";
import { applyLocations, newLocation, unpackLocation } from "./constraints/location.ts";
import { unpackOrder } from "./constraints/order.ts";
import { ignoreConstraint } from "./constraints/sets.ts";
import { unpackTicket } from "./constraints/ticket.ts";
import { explainCluster } from "./explain/explanation.ts";
import type { RecordedCluster } from "./explain/recorder.ts";
import { collectGraph, exportGraph } from "./graph/graph.ts";
import { summarize } from "./graph/summary.ts";
import { clearRemovedFailures, handleConfigChanges, runDelayedChecks } from "./operations/config-changes.ts";
import { scheduleFencing } from "./operations/fencing.ts";
import { scheduleProbes } from "./operations/probes.ts";
import { orderRemoteActions } from "./operations/remote-orders.ts";
import { applyOrderings } from "./orders/apply-orderings.ts";
import { sortNodes } from "./placement/choose-node.ts";
import { recordCapacities } from "./placement/score-lines.ts";
import { thresholdReached } from "./placement/thresholds.ts";
import type { PlacedRole, Placement, Schedule } from "./result.ts";
import { addLocation } from "./state/location-scores.ts";
import { ABSENT, has } from "./state/node-table.ts";
import { roleText } from "./state/roles.ts";
import { type Cluster, type Node, type NodeTable, ProbeMode, type Resource, Role } from "./state/state.ts";
import { currentNode, topResource } from "./state/tree.ts";

export function planCluster(cluster: Cluster): void {
  applyHealth(cluster);
  unpackConstraints(cluster);
  applyPreferences(cluster);
  for (const resource of cluster.resources) resource.methods.internalConstraints(resource);
  handleConfigChanges(cluster);
  assignAll(cluster);
  runDelayedChecks(cluster);
  if (cluster.properties.startupProbes) scheduleProbes(cluster);
  if (cluster.properties.stopRemoved) clearRemovedFailures(cluster);
  for (const resource of cluster.resources) resource.methods.createActions(resource);
  orderRemoteActions(cluster);
  scheduleFencing(cluster);
  applyOrderings(cluster);
  // Before notifications are added, which the summary omits.
  cluster.summary = summarize(cluster);
  collectGraph(cluster);
}

function applyHealth(cluster: Cluster): void {
  const { healthStrategy: strategy, healthBase, colors } = cluster.properties;
  if (strategy === "none") return;
  for (const node of cluster.sortedNodes) {
    let health = strategy === "progressive" ? healthBase : 0;
    for (const [name, value] of node.attributes) {
      if (name.startsWith("#health")) health = addScores(parseScore(value, colors) ?? 0, health);
    }
    if (health === 0) continue;
    for (const resource of cluster.resources) {
      if (health < 0 && isTrue(resource.meta.get("allow-unhealthy-nodes"))) continue;
      newLocation(cluster, strategy, resource, Role.Unknown, undefined, [{ node, score: health }]);
    }
  }
}

export function unpackConstraints(cluster: Cluster): void {
  const section = configSection(cluster.cib, "constraints");
  for (const constraint of section?.children ?? []) {
    if (constraint.attributes["id"] === undefined) {
      ignoreConstraint(cluster, undefined, `a <${constraint.name}> has no id`);
      continue;
    }
    switch (constraint.name) {
      case "rsc_location":
        unpackLocation(cluster, constraint);
        break;
      case "rsc_colocation":
        cluster.explain?.actions.setConstraint(constraint);
        unpackColocation(cluster, constraint);
        cluster.explain?.actions.setConstraint(undefined);
        break;
      case "rsc_order":
        cluster.explain?.actions.setConstraint(constraint);
        unpackOrder(cluster, constraint);
        cluster.explain?.actions.setConstraint(undefined);
        break;
      case "rsc_ticket":
        cluster.explain?.actions.setConstraint(constraint);
        unpackTicket(cluster, constraint);
        cluster.explain?.actions.setConstraint(undefined);
        break;
      default:
        ignoreConstraint(cluster, constraint.attributes["id"], `<${constraint.name}> is not a constraint type`);
    }
  }
}

function applyPreferences(cluster: Cluster): void {
  if (cluster.properties.shutdownLock) {
    for (const resource of cluster.resources) resource.methods.shutdownLock(resource);
  }
  applyLocations(cluster);
  for (const resource of cluster.resources) applyStickiness(cluster, resource);
  for (const node of cluster.sortedNodes) {
    for (const resource of cluster.resources) {
      banAfterFailures(cluster, resource, node);
      banWhereNotProbed(resource, node);
      cluster.explain?.discovery(resource);
    }
  }
}

function applyStickiness(cluster: Cluster, resource: Resource): void {
  if (resource.children.length > 0) {
    for (const child of resource.children) applyStickiness(cluster, child);
    return;
  }
  const [node] = resource.activeNodes;
  if (!resource.managed || resource.stickiness < 1 || node === undefined || resource.activeNodes.length !== 1) return;
  if (!cluster.properties.symmetric && !has(resource.allowed, node)) return;
  addLocation(resource, node, resource.stickiness);
  cluster.explain?.stickiness(resource);
}

function banAfterFailures(cluster: Cluster, resource: Resource, node: Node): void {
  if (resource.children.length > 0) {
    for (const child of resource.children) banAfterFailures(cluster, child, node);
    return;
  }
  if (node.failures?.size === 0 && resource.launched.length === 0) return;
  if (findActionsOn(resource, "clear_failcount", 0, node).length > 0) return;
  const failed = thresholdReached(cluster, resource, node);
  if (failed === undefined) return;
  addLocation(failed, node, -INFINITY);
  cluster.explain?.failures(failed, resource);
}

/** With resource-discovery=exclusive, all other nodes are banned. */
function banWhereNotProbed(resource: Resource, node: Node): void {
  if (!resource.exclusiveProbes && !topResource(resource).exclusiveProbes) return;
  for (const child of resource.children) banWhereNotProbed(child, node);
  const { scores, probes } = resource.allowed;
  const known = (scores[node.index] ?? ABSENT) !== ABSENT;
  if (known && probes[node.index] !== ProbeMode.Exclusive) scores[node.index] = -INFINITY;
}

function assignAll(cluster: Cluster): void {
  if (cluster.properties.placement !== "default") sortResources(cluster);
  recordCapacities(cluster, "original");
  if (cluster.haveRemoteNodes) {
    for (const resource of cluster.resources) {
      if (resource.remoteConnection) resource.methods.assign(resource, resource.partialMigrationTarget, true);
    }
  }
  for (const resource of cluster.resources) {
    if (!resource.remoteConnection) resource.methods.assign(resource, undefined, true);
  }
  recordCapacities(cluster, "remaining");
}

/** With utilization, the resources that are hardest to place go first. */
function sortResources(cluster: Cluster): void {
  const nodes = sortNodes(cluster, undefined, undefined);
  const tables = new Map<Resource, NodeTable>();
  const preferences = (resource: Resource): NodeTable => {
    let table = tables.get(resource);
    if (table === undefined) {
      const options = { thisWith: true, active: false, nonnegative: false };
      table = resource.methods.addColocatedScores(resource, undefined, undefined, undefined, 1, options);
      table ??= resource.allowed;
      tables.set(resource, table);
    }
    return table;
  };
  const score = (table: NodeTable, node: Node | undefined) => {
    const value = node === undefined ? ABSENT : (table.scores[node.index] ?? ABSENT);
    return value === ABSENT ? -INFINITY : value;
  };
  cluster.resources.sort((one, other) => {
    if (one.priority !== other.priority) return other.priority - one.priority;
    const [left, right] = [preferences(one), preferences(other)];
    const here = score(right, placeOf(other)) - score(left, placeOf(one));
    if (here !== 0) return here;
    for (const node of nodes) {
      const difference = score(right, node) - score(left, node);
      if (difference !== 0) return difference;
    }
    return 0;
  });
}

function placeOf(resource: Resource): Node | undefined {
  return resource.activeNodes.length === 0 ? undefined : currentNode(resource);
}

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };

function placements(resource: Resource, list: Placement[]): void {
  if (resource.children.length > 0) {
    for (const child of resource.children) placements(child, list);
    return;
  }
  if (resource.removed && resource.activeNodes.length === 0) return;
  const role = roleText(resource.nextRole);
  const placed: PlacedRole = role === "Unknown" ? "Stopped" : role;
  const { id, assigned, causes } = resource;
  const activeOn = resource.activeNodes.map((node) => node.name);
  const placement: Mutable<Placement> = { resource: id, role: placed, activeOn, causes };
  if (assigned !== undefined) placement.node = assigned.name;
  if (resource.role === Role.Promoted) placement.promotedNow = true;
  list.push(placement);
}

export function exportSchedule(cluster: RecordedCluster): Schedule {
  const graph = exportGraph(cluster);
  cluster.explain?.exported(graph);
  const explanation = cluster.explain === undefined ? undefined : explainCluster(cluster, cluster.explain);
  const list: Placement[] = [];
  for (const resource of cluster.resources) placements(resource, list);
  return {
    graph,
    placements: list,
    summary: cluster.summary,
    assignment: cluster.scores ?? cluster.capacities ?? [],
    problems: cluster.problems,
    quorate: cluster.quorate,
    ...given({ explanation }),
  };
}
