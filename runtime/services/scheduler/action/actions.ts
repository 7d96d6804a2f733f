// Creates actions. Each operation of a resource on a node is one action, however often it is requested.
//
// Fencing is here too, because an unrunnable action may require it, and fencing is itself an action.

import type { NoQuorumPolicy } from "../../../model/cib/properties.ts";
import { KEPT_STATE } from "../../../model/records/node-records.ts";
import { has } from "../state/node-table.ts";
import {
  type Action,
  type ActionKind,
  type Cluster,
  Flag,
  Needs,
  type Node,
  type Relation,
  type Resource,
  Role,
} from "../state/state.ts";
import { findNode, isGuestNode, isRemoteMachine, launcherOf } from "../state/tree.ts";
import { actionMeta, assignActionNode, clearFlag, hasFlag, setActionMeta, setFlag, setReason } from "./action.ts";
import { operationParameters } from "./digests.ts";
import { priorityFencingDelay, unfencingDigests } from "./fencing-details.ts";
import { firstOn, listOf } from "./find-actions.ts";
import { actionKind } from "./operation-meta.ts";

const NO_RELATIONS: readonly Relation[] = [];

function newAction(
  cluster: Cluster,
  resource: Resource | undefined,
  kind: ActionKind | undefined,
  key: string,
  intervalMs: number,
  task: string,
  node: Node | undefined,
  optional: boolean,
): Action {
  const action: Action = {
    id: cluster.nextActionId,
    cluster,
    resource,
    kind,
    task,
    key,
    intervalMs,
    cancelTask: undefined,
    node,
    flags: Flag.Runnable | (optional ? Flag.Optional : 0) | (task === "lrm_delete" ? Flag.OnCoordinator : 0),
    needs: kind === undefined ? Needs.Nothing : kind.needs,
    reason: undefined,
    meta: undefined,
    extra: undefined,
    before: undefined,
    beforeCount: 0,
    after: undefined,
    afterCount: 0,
    inputs: NO_RELATIONS,
    minimum: undefined,
    cachedFlags: undefined,
  };
  cluster.nextActionId += 1;
  cluster.actionChanges += 1;
  cluster.actions.push(action);
  return action;
}

/** Finds or creates the action of a resource with that key; it becomes required unless `optional`. */
export function resourceAction(
  cluster: Cluster,
  resource: Resource,
  key: string,
  intervalMs: number,
  task: string,
  node: Node | undefined,
  optional: boolean,
): Action {
  const list = listOf(resource, key, intervalMs);
  let action = list === undefined ? undefined : firstOn(list.actions, node);
  if (action === undefined) {
    const kind = actionKind(cluster, resource, list, key, intervalMs, task, node);
    action = newAction(cluster, resource, kind, key, intervalMs, task, node, optional);
    // An array literal allocates no spare capacity, and most lists keep a single element.
    if (list === undefined) resource.actionLists.push({ key, intervalMs, actions: [action], kinds: [kind] });
    else list.actions.push(action);
    resource.actions.push(action);
  }
  updateOptional(action, optional);
  const operation = action.kind?.operation;
  if (action.node !== undefined && operation !== undefined && !hasFlag(action, Flag.AttributesEvaluated)) {
    action.extra = operationParameters(cluster, operation, action.node);
    setFlag(action, Flag.AttributesEvaluated);
  }
  updateRunnable(cluster, action, resource);
  return action;
}

/** `resourceAction` for a non-recurring operation. */
export function simpleAction(
  cluster: Cluster,
  resource: Resource,
  task: string,
  node: Node | undefined,
  optional: boolean,
): Action {
  return resourceAction(cluster, resource, task, 0, task, node, optional);
}

function updateOptional(action: Action, optional: boolean): void {
  const { resource } = action;
  if (
    resource !== undefined &&
    action.node !== undefined &&
    !hasFlag(action, Flag.Pseudo) &&
    !resource.managed &&
    actionMeta(action, "interval") === undefined
  ) {
    setFlag(action, Flag.Optional);
  } else if (!optional) {
    clearFlag(action, Flag.Optional);
  }
}

function quorumPolicyFor(cluster: Cluster, resource: Resource): NoQuorumPolicy {
  const policy = cluster.properties.noQuorumPolicy;
  if (cluster.quorate) return "ignore";
  if (policy !== "demote") return policy;
  if (resource.role === Role.Promoted || resource.role === Role.Unpromoted) {
    if (resource.nextRole > Role.Unpromoted) resource.nextRole = Role.Unpromoted;
    return "ignore";
  }
  return "stop";
}

/**
 * True for the start or promotion of a resource that an offline node left running (`stop --keep-services`). It is never executed, but if it were unrunnable
 * it would stop everything ordered after it on other nodes. Pacemaker has no such record.
 */
function isKeptRunning({ task }: Action, resource: Resource, node: Node): boolean {
  if (node.online || resource.managed || (task !== "start" && task !== "promote")) return false;
  return node.attributes.has(KEPT_STATE) && resource.activeNodes.includes(node);
}

function updateRunnable(cluster: Cluster, action: Action, resource: Resource): void {
  if (hasFlag(action, Flag.Pseudo)) return;
  const { node } = action;
  const onCoordinator = hasFlag(action, Flag.OnCoordinator);
  if (node === undefined) {
    clearFlag(action, Flag.Runnable);
  } else if (isKeptRunning(action, resource, node)) {
    setFlag(action, Flag.Runnable);
  } else if (!onCoordinator && !node.online && (!isGuestNode(node) || node.remoteReset)) {
    clearFlag(action, Flag.Runnable);
    if (resource.managed && action.task === "stop" && !node.unclean) {
      fenceNode(cluster, node, "stop is unrunnable", false);
    }
  } else if (!onCoordinator && node.pending) {
    clearFlag(action, Flag.Runnable);
  } else if (action.needs === Needs.Nothing) {
    action.reason = undefined;
    if (isGuestNode(node) && !canFence(cluster, node)) clearFlag(action, Flag.Runnable);
    else setFlag(action, Flag.Runnable);
  } else {
    checkQuorum(cluster, action, resource);
  }
}

function checkQuorum(cluster: Cluster, action: Action, resource: Resource): void {
  switch (quorumPolicyFor(cluster, resource)) {
    case "stop":
      clearFlag(action, Flag.Runnable);
      setReason(action, "no quorum", true);
      break;
    case "freeze":
      if (!resource.methods.active(resource, true) || resource.nextRole > resource.role) {
        clearFlag(action, Flag.Runnable);
        setReason(action, "quorum freeze", true);
      }
      break;
    default:
      setFlag(action, Flag.Runnable);
  }
}

/** An action without a resource: fencing, shutdown, or a pseudo-action. */
function clusterAction(cluster: Cluster, key: string, task: string, node: Node | undefined, optional: boolean): Action {
  const known = cluster.singletons.get(key);
  const action = known ?? newAction(cluster, undefined, undefined, key, 0, task, node, optional);
  if (known === undefined) cluster.singletons.set(key, action);
  if (node !== undefined && action.node === undefined) assignActionNode(action, node);
  updateOptional(action, optional);
  return action;
}

/** Finds or creates a pseudo-action: an ordering point that executes nothing. */
export function pseudoAction(cluster: Cluster, name: string): Action {
  const known = cluster.singletons.get(name);
  if (known !== undefined) return known;
  const action = clusterAction(cluster, name, name, undefined, true);
  setFlag(action, Flag.Pseudo | Flag.Runnable);
  return action;
}

export function resourcePseudoAction(
  cluster: Cluster,
  resource: Resource,
  task: string,
  optional: boolean,
  runnable: boolean,
): Action {
  const action = simpleAction(cluster, resource, task, undefined, optional);
  setFlag(action, Flag.Pseudo);
  if (runnable) setFlag(action, Flag.Runnable);
  return action;
}

export function shutdownAction(cluster: Cluster, node: Node): Action {
  return clusterAction(cluster, `do_shutdown-${node.name}`, "do_shutdown", node, false);
}

export function clearFailures(cluster: Cluster, resource: Resource, node: Node): Action {
  const action = simpleAction(cluster, resource, "clear_failcount", node, false);
  setActionMeta(action, "op_no_wait", "true");
  return action;
}

export function clearHistory(cluster: Cluster, resource: Resource, node: Node): void {
  simpleAction(cluster, resource, "lrm_delete", node, false);
}

export function canFence(cluster: Cluster, node: Node | undefined): boolean {
  const launcher = node === undefined ? undefined : launcherOf(node);
  if (launcher !== undefined) {
    return launcher.activeNodes.every((host) => host.online || canFence(cluster, host));
  }
  if (!cluster.properties.fencingEnabled || !cluster.haveFencing) return false;
  if (cluster.quorate || cluster.properties.noQuorumPolicy === "ignore") return true;
  if (node === undefined || !node.online) return false;
  if (node.remoteKind && !cluster.properties.fenceRemoteWithoutQuorum) {
    const connection = node.remote;
    if (connection === undefined) return true;
    return cluster.nodes.every((host) => !has(connection.allowed, host) || host.online);
  }
  return true;
}

/** Marks a node unclean, and schedules its fencing if possible. */
export function fenceNode(cluster: Cluster, node: Node, reason: string, priorityDelay: boolean): void {
  const launcher = launcherOf(node);
  if (launcher !== undefined) {
    if (!launcher.failed && launcher.managed) {
      node.remoteReset = true;
      launcher.failed = true;
      launcher.stopIfFailed = true;
    }
  } else if (node.remote?.removedLaunched && node.remoteKind) {
    node.remote.failed = true;
    node.remote.stopIfFailed = true;
  } else if (isRemoteMachine(node)) {
    if (node.remote === undefined || node.remote.managed) node.remoteReset = true;
    node.unclean = true;
    fenceAction(cluster, node, undefined, true, reason, false);
  } else if (!node.unclean) {
    node.unclean = true;
    fenceAction(cluster, node, undefined, true, reason, priorityDelay);
  }
}

/** Finds or creates the fencing (or with "on", unfencing) action of a node. */
export function fenceAction(
  cluster: Cluster,
  node: Node,
  operation: string | undefined,
  optional: boolean,
  reason: string | undefined,
  priorityDelay: boolean,
): Action {
  const how = operation ?? cluster.properties.fencingAction;
  const key = `stonith-${node.name}-${how}`;
  let wanted = !optional;
  let action = cluster.singletons.get(key);
  if (action === undefined) {
    action = clusterAction(cluster, key, "stonith", node, true);
    setActionMeta(action, "on_node", node.name);
    setActionMeta(action, "on_node_uuid", node.id);
    setActionMeta(action, "stonith_action", how);
    if (cluster.unfencing) {
      const { all, secure, changed } = unfencingDigests(cluster, node);
      setActionMeta(action, "digests-all", all);
      setActionMeta(action, "digests-secure", secure);
      if (changed) wanted = true;
    }
  }
  if (
    cluster.properties.priorityFencingMs > 0 &&
    (priorityDelay || actionMeta(action, "priority-fencing-delay") !== undefined)
  ) {
    setActionMeta(action, "priority-fencing-delay", String(priorityFencingDelay(cluster, node)));
  }
  if (wanted && canFence(cluster, node)) {
    clearFlag(action, Flag.Optional);
    if (reason !== undefined) setReason(action, reason, false);
  } else if (reason !== undefined && action.reason === undefined) {
    action.reason = reason;
  }
  return action;
}

/** Schedules unfencing of a node, or of all nodes that may run the device. */
export function triggerUnfencing(
  cluster: Cluster,
  resource: Resource | undefined,
  node: Node | undefined,
  reason: string,
): void {
  if (!cluster.unfencing || (resource !== undefined && !resource.fenceDevice)) return;
  if (node?.online && !node.unclean && !node.shutdown) {
    fenceAction(cluster, node, "on", false, reason, false);
  } else if (resource !== undefined) {
    for (const candidate of cluster.sortedNodes) {
      if (!has(resource.allowed, candidate)) continue;
      if (candidate.online && !candidate.unclean && !candidate.shutdown) {
        triggerUnfencing(cluster, resource, candidate, reason);
      }
    }
  }
}

export function remoteNodeOf(cluster: Cluster, connection: Resource): Node | undefined {
  return connection.remoteConnection ? findNode(cluster, connection.id) : undefined;
}
