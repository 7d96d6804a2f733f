// Unfencing: a device such as a storage switch must readmit a node before resources there can use what it guards.

import { fenceAction, triggerUnfencing } from "../action/actions.ts";
import { orderActions } from "../action/relations.ts";
import { newOrdering } from "../constraints/orderings.ts";
import { type Action, type Cluster, type Node, Order, type Resource } from "../state/state.ts";
import { nodeAttribute } from "../state/tree.ts";

export function isUnfenced(node: Node): boolean {
  const value = nodeAttribute(node, "#node-unfenced", undefined, "current");
  return value !== undefined && value !== "0";
}

/** Orders an action after the unfencing of its node, if it requires that. */
export function orderVsUnfencing(
  cluster: Cluster,
  resource: Resource,
  node: Node,
  action: Action,
  order: number,
): void {
  if (!(resource.fenceDevice && cluster.unfencing) && !resource.needsUnfencing) return;
  orderActions(fenceAction(cluster, node, "on", true, undefined, false), action, order);
  if (!isUnfenced(node)) triggerUnfencing(cluster, undefined, node, `required by ${resource.id} ${action.task}`);
}

/** Stop, unfence, start: in that order on each node. */
export function orderRestartVsUnfencing(cluster: Cluster, resource: Resource, node: Node): void {
  const unfence = fenceAction(cluster, node, "on", true, undefined, false);
  newOrdering(cluster, { resource, key: "stop" }, { action: unfence }, Order.Ordered | Order.IfOnSameNode);
  newOrdering(
    cluster,
    { action: unfence },
    { resource, key: "start" },
    Order.FirstImpliesSameNodeThen | Order.IfOnSameNode,
  );
}
