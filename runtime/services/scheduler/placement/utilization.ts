// Utilization: node capacities and resource requirements (placement-strategy other than "default").

import { INFINITY, leadingInteger } from "../../../model/values/score.ts";
import { clearFlag } from "../action/action.ts";
import { pseudoAction } from "../action/actions.ts";
import { newOrdering } from "../constraints/orderings.ts";
import { hashOrder } from "../state/hash-order.ts";
import { addLocation } from "../state/location-scores.ts";
import { nodesOf, usableIn } from "../state/node-table.ts";
import { type Action, type Cluster, Flag, type Node, Order, type Resource } from "../state/state.ts";

const MAX = 2_147_483_647;

function amount(text: string | undefined): number {
  return text === undefined ? 0 : (leadingInteger(text) ?? 0);
}

function change(table: Map<string, string>, by: ReadonlyMap<string, string>, sign: 1 | -1): void {
  for (const [name, value] of by) {
    const result = amount(table.get(name)) + sign * amount(value);
    table.set(name, String(Math.min(Math.max(result, -MAX - 1), MAX)));
  }
}

export function consumeCapacity(node: Node, resource: Resource): void {
  change(node.utilization, resource.utilization, -1);
}

/** Adds a resource's utilization to a table: a node's capacity, or a sum. */
export function releaseCapacity(table: Map<string, string>, resource: Resource): void {
  change(table, resource.utilization, 1);
}

/** Negative if the first node has more capacity left in more attributes. */
export function compareCapacities(one: Node, other: Node): number {
  let result = 0;
  for (const [name, value] of one.utilization) {
    const difference = amount(value) - amount(other.utilization.get(name));
    result -= Math.sign(difference);
  }
  for (const [name, value] of other.utilization) {
    if (!one.utilization.has(name)) result += Math.sign(amount(value));
  }
  return result;
}

function fits(node: Node, needed: ReadonlyMap<string, string>): boolean {
  for (const [name, value] of needed) {
    if (amount(value) > amount(node.utilization.get(name))) return false;
  }
  return true;
}

/** Bans the nodes that are too small for a resource and its colocated resources. If none fits them all, returns the largest. */
export function banInsufficientCapacity(cluster: Cluster, resource: Resource): Node | undefined {
  if (cluster.properties.placement === "default") return undefined;
  const together = resource.methods.colocated(resource, undefined, []);
  if (together.length === 0) return undefined;
  if (!together.includes(resource)) together.push(resource);
  const needed = new Map<string, string>();
  for (const member of together) member.methods.addUtilization(member, resource, together, needed);
  const usable = nodesOf(cluster, resource.allowed).filter((node) => usableIn(resource.allowed, node));
  let anyFits = false;
  for (const node of usable) {
    if (fits(node, needed)) anyFits = true;
  }
  const measure = anyFits ? needed : resource.utilization;
  for (const node of usable) {
    if (!fits(node, measure)) addLocation(resource, node, -INFINITY);
  }
  cluster.explain?.capacity(resource, measure);
  return anyFits ? undefined : largestOf(cluster, resource, usable);
}

/** The node with the most capacity. Ties follow Pacemaker's hash table order. */
function largestOf(cluster: Cluster, resource: Resource, usable: readonly Node[]): Node | undefined {
  const byId = new Map(usable.map((node) => [node.id, node]));
  let largest: Node | undefined;
  for (const id of hashOrder(nodesOf(cluster, resource.allowed).map((node) => node.id))) {
    const node = byId.get(id);
    if (node !== undefined && (largest === undefined || compareCapacities(node, largest) < 0)) largest = node;
  }
  return largest;
}

function loadStopped(cluster: Cluster, node: Node): Action {
  const action = pseudoAction(cluster, `load_stopped_${node.name}`);
  if (action.node === undefined) {
    action.node = node;
    clearFlag(action, Flag.Optional);
  }
  return action;
}

/** Resources must leave a node before others start there. */
export function orderByLoad(cluster: Cluster, resource: Resource, allowed: readonly Node[]): void {
  for (const node of resource.activeNodes) {
    newOrdering(cluster, { resource, key: "stop" }, { action: loadStopped(cluster, node) }, Order.IfOnSameNodeOrTarget);
  }
  for (const node of allowed) {
    const action = loadStopped(cluster, node);
    newOrdering(cluster, { action }, { resource, key: "start" }, Order.IfOnSameNodeOrTarget);
    newOrdering(cluster, { action }, { resource, key: "migrate_to" }, Order.IfOnSameNodeOrTarget);
  }
}
