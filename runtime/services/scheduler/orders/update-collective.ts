// Applies an ordering to a group, clone or bundle: to its pseudo-action, and to each member.

import { isTrue } from "../../../model/values/text.ts";
import { newestAction } from "../action/find-actions.ts";
import { orderActions } from "../action/relations.ts";
import { originalTask } from "../operations/collective-actions.ts";
import { assign } from "../placement/choose-node.ts";
import { findCompatible, instancesOf } from "../placement/compatible.ts";
import { type Action, type Cluster, Flag, type Node, Order, type Resource, Role, Variant } from "../state/state.ts";
import { insideContainer } from "../state/tree.ts";
import { Changed, updateForOrderings, updateOrdered } from "./update-actions.ts";

export function updateGroup(
  cluster: Cluster,
  first: Action,
  then: Action,
  node: Node | undefined,
  flags: number,
  filter: number,
  type: number,
): number {
  let changed = updateOrdered(cluster, first, then, flags, filter, type);
  // If the group is the first side of the ordering, `then` belongs to another resource.
  for (const member of then.resource?.children ?? []) {
    const part = newestAction(member, then.task, node);
    if (part !== undefined) changed |= member.methods.updateOrdered(first, part, node, flags, filter, type);
  }
  return changed;
}

function mayInterleave(first: Action, then: Action): boolean {
  const [one, other] = [first.resource, then.resource];
  if (one === undefined || other === undefined || one === other) return false;
  if (one.variant < Variant.Clone || other.variant < Variant.Clone) return false;
  // The dependent's interleave setting decides. For stops and demotions, that is the first side.
  const down = /(^|_)(stop|demote)$/.test(then.key) && then.intervalMs === 0;
  return isTrue((down ? one : other).meta.get("interleave"));
}

/** Applies an ordering to all instances, or with interleaving to each pair on the same node. */
export function updateInstances(
  cluster: Cluster,
  first: Action,
  then: Action,
  node: Node | undefined,
  flags: number,
  filter: number,
  type: number,
): number {
  const { resource } = then;
  if (resource === undefined) return Changed.None;
  if (mayInterleave(first, then)) return updatePairs(cluster, first, then, node, filter, type);
  let changed = updateOrdered(cluster, first, then, flags, filter, type);
  for (const instance of instancesOf(resource)) {
    changed |= updateInstance(cluster, instance, first, then, node, flags, filter, type);
  }
  return changed;
}

function updateInstance(
  cluster: Cluster,
  instance: Resource,
  first: Action,
  then: Action,
  node: Node | undefined,
  flags: number,
  filter: number,
  type: number,
): number {
  const part = newestAction(instance, then.task, node);
  if (part === undefined || (instance.methods.actionFlags(part, node) & Flag.Runnable) === 0) return Changed.None;
  const changed = instance.methods.updateOrdered(first, part, node, flags, filter, type);
  if ((changed & Changed.Then) !== 0) {
    for (let later = part.after; later !== undefined; later = later.olderAfter) updateForOrderings(cluster, later.then);
  }
  return changed;
}

const ROLE_TASKS = new Set(["promote", "promoted", "demote", "demoted"]);

/** An instance's action. For a bundle replica, role changes are those of the bundled resource. */
function actionOf(
  whole: Action,
  instance: Resource,
  task: string,
  node: Node | undefined,
  isFirst: boolean,
): Action | undefined {
  const usesBundled = isFirst ? whole.task !== "stop" && whole.task !== "stopped" : ROLE_TASKS.has(whole.task);
  const inside = usesBundled ? insideContainer(instance) : undefined;
  return inside === undefined ? newestAction(instance, task, node) : newestAction(inside, task, undefined);
}

function updatePairs(
  cluster: Cluster,
  first: Action,
  then: Action,
  node: Node | undefined,
  filter: number,
  type: number,
): number {
  const { resource } = then;
  const firstWhole = first.resource;
  if (resource === undefined || firstWhole === undefined) return Changed.None;
  let changed: number = Changed.None;
  const task = originalTask(first);
  const current = first.intervalMs === 0 && /(^|_)(stopped|demoted)$/.test(first.key);
  for (const instance of instancesOf(resource)) {
    const partner = findCompatible(cluster, instance, firstWhole, Role.Unknown, current, undefined);
    if (partner === undefined) {
      const mandatory = (type & (Order.UnrunnableFirstBlocks | Order.FirstImpliesThen)) !== 0;
      if (!current && mandatory && assign(cluster, instance, undefined, true, true)) {
        changed |= Changed.Then;
        cluster.explain?.withoutInterleavePartner(instance, first, then);
      }
      continue;
    }
    const firstPart = actionOf(first, partner, task, node, true);
    if (firstPart === undefined) continue;
    const thenPart = actionOf(then, instance, then.task, node, false);
    if (thenPart === undefined) continue;
    if (orderActions(firstPart, thenPart, type)) changed |= Changed.First | Changed.Then;
    const firstFlags = partner.methods.actionFlags(firstPart, node);
    changed |= instance.methods.updateOrdered(firstPart, thenPart, node, firstFlags, filter, type);
  }
  return changed;
}
