// Stage: schedules fencing and node shutdowns, and orders other actions around them.

import { clearFlag, hasFlag, setActionMeta, setFlag } from "../action/action.ts";
import { canFence, fenceAction, shutdownAction } from "../action/actions.ts";
import { findActions, newestAction } from "../action/find-actions.ts";
import { orderActions } from "../action/relations.ts";
import { newOrdering } from "../constraints/orderings.ts";
import { has } from "../state/node-table.ts";
import { type Action, type Cluster, Flag, Needs, type Node, Order, type Resource } from "../state/state.ts";
import {
  anyIn,
  isAnonymousClone,
  isBundled,
  isGuestNode,
  isPrimitive,
  launcherOf,
  topResource,
  wasProbed,
} from "../state/tree.ts";
import { notifyAfterFencing } from "./notify.ts";

/** The coordinator goes last. */
export function scheduleFencing(cluster: Cluster): void {
  const managed = cluster.resources.some((resource) => anyIn(resource, (part) => part.managed));
  let coordinatorDown: Action | undefined;
  const fencings: Action[] = [];
  const shutdowns: Action[] = [];
  for (const node of cluster.sortedNodes) {
    if (isGuestNode(node)) {
      if (node.remoteReset && managed && canFence(cluster, node)) fenceGuest(cluster, node);
      continue;
    }
    let fencing: Action | undefined;
    if (managed && node.unclean && canFence(cluster, node)) {
      fencing = fenceAction(cluster, node, undefined, false, "node is unclean", false);
      for (const resource of cluster.resources) orderResource(cluster, resource, fencing);
      if (node === cluster.coordinator) coordinatorDown = fencing;
      else {
        const [newest] = fencings;
        if (!cluster.properties.concurrentFencing && newest !== undefined) orderActions(newest, fencing, Order.Ordered);
        fencings.unshift(fencing);
      }
    } else if (!node.remoteKind && node.online && node.shutdown) {
      const down = planShutdown(cluster, node);
      if (node === cluster.coordinator) coordinatorDown = down;
      else shutdowns.unshift(down);
    }
    if (fencing === undefined && node.unclean) noteUnfenceable(cluster, node);
  }
  if (coordinatorDown !== undefined) orderCoordinatorLast(cluster, coordinatorDown, fencings, shutdowns);
}

function noteUnfenceable(cluster: Cluster, node: Node): void {
  cluster.problems.push({
    severity: "warning",
    code: "unclean-not-fenced",
    element: node.id,
    text: `Node "${node.name}" is unclean and cannot be fenced from here, so what ran there is not started elsewhere. ${whyUnfenceable(cluster, node.name)}`,
  });
}

/** Never suggests manual confirmation without quorum: most often it is this partition that is cut off. */
function whyUnfenceable(cluster: Cluster, name: string): string {
  const { fencingEnabled, noQuorumPolicy } = cluster.properties;
  if (!cluster.quorate && noQuorumPolicy !== "ignore")
    return "There is no quorum here, and only a partition with quorum may fence: bring back the missing nodes, or check their partition.";
  const byHand = `or make sure that it is off and say so with "systole fence confirm ${name}"`;
  if (!fencingEnabled)
    return `Fencing is disabled: set stonith-enabled to true and configure a fence device, ${byHand}.`;
  if (!cluster.haveFencing) return `There is no fence device: configure one, ${byHand}.`;
  return `No resource is managed, so nothing would be recovered: make one managed, ${byHand}.`;
}

function orderCoordinatorLast(
  cluster: Cluster,
  down: Action,
  fencings: readonly Action[],
  shutdowns: readonly Action[],
): void {
  if (down.task === "do_shutdown") for (const other of shutdowns) orderActions(other, down, Order.Ordered);
  if (cluster.properties.concurrentFencing) {
    for (const other of fencings) orderActions(other, down, Order.Ordered);
  } else if (fencings[0] !== undefined) {
    orderActions(fencings[0], down, Order.Ordered);
  }
}

/** A node shuts down after all its resources have stopped. */
function planShutdown(cluster: Cluster, node: Node): Action {
  const down = shutdownAction(cluster, node);
  for (let i = cluster.actions.length - 1; i >= 0; i -= 1) {
    const action = cluster.actions[i];
    const resource = action?.resource;
    if (action === undefined || resource === undefined || action.node !== node || action.task !== "stop") continue;
    if (resource.maintenance || node.maintenance || (!resource.managed && !resource.blocked)) continue;
    clearFlag(action, Flag.Optional);
    newOrdering(cluster, { resource, action }, { action: down }, Order.Ordered | Order.UnrunnableFirstBlocks);
  }
  setActionMeta(down, "op_no_wait", "true");
  return down;
}

/** A guest is fenced by stopping its launcher. */
function fenceGuest(cluster: Cluster, node: Node): void {
  const launcher = launcherOf(node);
  const stop = launcher === undefined ? undefined : newestAction(launcher, "stop", undefined);
  const starts = launcher !== undefined && newestAction(launcher, "start", undefined) !== undefined;
  const fencing = fenceAction(cluster, node, starts ? "reboot" : "off", false, "guest is unclean", false);
  setFlag(fencing, Flag.Pseudo | Flag.Runnable);
  const needed = Order.UnrunnableFirstBlocks | Order.FirstImpliesThen;
  if (stop !== undefined && hasFlag(stop, Flag.Pseudo) && stop.node !== undefined) {
    orderActions(fenceAction(cluster, stop.node, undefined, false, undefined, false), fencing, needed);
  } else if (stop !== undefined) {
    orderActions(stop, fencing, needed);
  } else if (node.remote !== undefined) {
    orderActions(newestAction(node.remote, "stop", undefined), fencing, Order.Ordered);
  }
  for (const resource of cluster.resources) orderResource(cluster, resource, fencing);
}

/** Starts wait for the fencing; stops on the target are implied by it. */
function orderResource(cluster: Cluster, resource: Resource, fencing: Action): void {
  if (resource.children.length > 0) {
    for (const child of resource.children) orderResource(cluster, child, fencing);
  } else if (resource.managed && fencing.node !== undefined) {
    orderStarts(resource, fencing, fencing.node);
    orderStops(cluster, resource, fencing, fencing.node);
  }
}

function knownOn(resource: Resource, node: Node): boolean {
  if (wasProbed(resource, node)) return true;
  const { parent } = resource;
  return isPrimitive(resource) && isAnonymousClone(parent) && wasProbed(parent, node);
}

function orderStarts(resource: Resource, fencing: Action, node: Node): void {
  for (let i = resource.actions.length - 1; i >= 0; i -= 1) {
    const action = resource.actions[i];
    if (action === undefined || action.needs === Needs.Nothing) continue;
    if (action.needs === Needs.Fencing) {
      orderActions(fencing, action, Order.Ordered);
    } else if (action.task === "start" && has(resource.allowed, node) && !knownOn(resource, node)) {
      // It may be running there.
      orderActions(fencing, action, Order.Ordered | Order.UnrunnableFirstBlocks);
    }
  }
}

function orderStops(cluster: Cluster, resource: Resource, fencing: Action, node: Node): void {
  const implicit = resource.needsFencing || isGuestNode(node);
  const stops = findActions(resource, "stop", 0, node);
  const parentStop = stops.length > 0 && implicit ? newestAction(topResource(resource), "stop", undefined) : undefined;
  for (const stop of stops) {
    setFlag(stop, Flag.Pseudo | Flag.Runnable);
    if (implicit) {
      if (!isBundled(resource)) orderActions(fencing, stop, Order.GuestAllowed);
      orderActions(fencing, parentStop, Order.GuestAllowed);
    }
    if (resource.notify) notifyAfterFencing(cluster, stop, resource, fencing);
  }
  for (const demote of findActions(resource, "demote", 0, node)) {
    const lost = demote.node === undefined || !demote.node.online || demote.node.unclean || resource.failed;
    if (!lost) continue;
    setFlag(demote, Flag.Pseudo | Flag.Runnable);
    if (!isBundled(resource) && implicit) orderActions(fencing, demote, Order.GuestAllowed | Order.Ordered);
  }
}
