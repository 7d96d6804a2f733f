// Looks up a resource's actions. A search by node assigns that node to the unassigned actions that it passes.

import type { Action, ActionList, Node, Resource } from "../state/state.ts";
import { assignActionNode } from "./action.ts";

const NO_ACTIONS: readonly Action[] = [];

export function listOf(resource: Resource, key: string, intervalMs: number): ActionList | undefined {
  for (const list of resource.actionLists) if (list.key === key && list.intervalMs === intervalMs) return list;
  return undefined;
}

/** Oldest first. */
export function actionsWithKey(resource: Resource, key: string, intervalMs: number): readonly Action[] {
  return listOf(resource, key, intervalMs)?.actions ?? NO_ACTIONS;
}

/** Like `actionsWithKey`, filtered by node. Unassigned actions are assigned to that node. */
export function findActions(
  resource: Resource,
  key: string,
  intervalMs: number,
  node: Node | undefined,
): readonly Action[] {
  const actions = actionsWithKey(resource, key, intervalMs);
  if (node === undefined || actions.length === 0) return actions;
  for (const action of actions) if (action.node === undefined) assignActionNode(action, node);
  return actions.filter((action) => action.node === node);
}

export function findAction(
  resource: Resource,
  key: string,
  intervalMs: number,
  node: Node | undefined,
): Action | undefined {
  const actions = actionsWithKey(resource, key, intervalMs);
  if (node === undefined) return actions[0];
  for (const action of actions) if (action.node === undefined) assignActionNode(action, node);
  for (const action of actions) if (action.node === node) return action;
  return undefined;
}

/** The first action on `node`, or on any node if that is undefined. Assigns the unassigned actions before it. */
export function firstOn(actions: readonly Action[], node: Node | undefined): Action | undefined {
  for (const action of actions) {
    if (node === undefined) return action;
    if (action.node === undefined) assignActionNode(action, node);
    if (action.node === node) return action;
  }
  return undefined;
}

/** Like `findActions`, but assigns nothing. */
export function findActionsOn(
  resource: Resource,
  key: string,
  intervalMs: number,
  node: Node | undefined,
): readonly Action[] {
  if (node === undefined) return NO_ACTIONS;
  const actions = actionsWithKey(resource, key, intervalMs);
  return actions.length === 0 ? actions : actions.filter((action) => action.node === node);
}

export function newestAction(resource: Resource, task: string, node: Node | undefined): Action | undefined {
  for (let i = resource.actions.length - 1; i >= 0; i -= 1) {
    const action = resource.actions[i];
    if (action?.task === task && (node === undefined || action.node === node)) return action;
  }
  return undefined;
}
