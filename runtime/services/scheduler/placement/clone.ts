// Stage: assigns a clone, and applies colocations with it.

import { addScores, INFINITY } from "../../../model/values/score.ts";
import { isTrue } from "../../../model/values/text.ts";
import { addAll, addThisWith, addWithThis } from "../constraints/colocation.ts";
import { applyLocation } from "../constraints/location.ts";
import { mergeSort } from "../state/merge-sort.ts";
import {
  type Cluster,
  type Colocation,
  type Location,
  type Node,
  type Resource,
  Role,
  Variant,
} from "../state/state.ts";
import { anyIn, onlyNode } from "../state/tree.ts";
import { assign } from "./choose-node.ts";
import { addDependentScores, intersectNodes, thisWithColocations, withThisColocations } from "./colocation-scores.ts";
import { findCompatible } from "./compatible.ts";
import { assignInstances, compareInstances } from "./instances.ts";
import { addPromotionScores, placeWithPromotable, promoteWithPromotable, setInstanceRoles } from "./promotion.ts";
import { recordScores } from "./score-lines.ts";

export function assignClone(
  cluster: Cluster,
  clone: Resource,
  prefer: Node | undefined,
  stopIfFail: boolean,
): undefined {
  if (!clone.unassigned || clone.assigning || clone.clone === undefined) return;
  clone.assigning = true;
  if (clone.promotable) addPromotionScores(cluster, clone);
  for (const { primary } of thisWithColocations(clone)) primary.methods.assign(primary, prefer, stopIfFail);
  for (const colocation of withThisColocations(clone)) {
    addDependentScores(colocation, clone);
    cluster.explain?.dependentScores(clone, colocation);
  }
  recordScores(cluster, "clone", clone);
  const scoreCache = new Map<Resource, number>();
  clone.children = mergeSort(clone.children, (one, other) => compareInstances(one, other, scoreCache));
  assignInstances(cluster, clone, clone.children.slice(), clone.clone.cloneMax, clone.clone.cloneNodeMax);
  if (clone.promotable) setInstanceRoles(cluster, clone);
  clone.unassigned = false;
  clone.assigning = false;
}

function canInterleave(colocation: Colocation): boolean {
  const { dependent, primary } = colocation;
  if (dependent.variant <= Variant.Group || !isTrue(dependent.meta.get("interleave"))) return false;
  return dependent.methods.maxPerNode(dependent) === primary.methods.maxPerNode(primary);
}

export function applyWithClone(
  cluster: Cluster,
  dependent: Resource,
  primary: Resource,
  colocation: Colocation,
): number {
  if (primary.unassigned) return 0;
  if (primary.promotable && colocation.primaryRole !== Role.Unknown) {
    if (dependent.unassigned) {
      placeWithPromotable(cluster, primary, dependent, colocation);
      return 0;
    }
    if (colocation.dependentRole === Role.Promoted) {
      return promoteWithPromotable(cluster, primary, dependent, colocation);
    }
  }
  if (canInterleave(colocation)) {
    const instance = findCompatible(cluster, dependent, primary, Role.Unknown, false, undefined);
    if (instance !== undefined) {
      return dependent.methods.applyColocation(dependent, instance, colocation, true);
    }
    if (colocation.score >= INFINITY) assign(cluster, dependent, undefined, true, true);
    if (colocation.score >= INFINITY) cluster.explain?.withoutPartner(dependent, colocation);
    return 0;
  }
  if (colocation.score >= INFINITY) {
    const nodes: Node[] = [];
    for (const instance of primary.children) {
      const node = onlyNode(instance, "assigned");
      if (node !== undefined && !anyIn(instance, (part) => part.blocked)) nodes.push(node);
    }
    intersectNodes(cluster, dependent, nodes);
    return 0;
  }
  let delta = 0;
  for (const instance of primary.children) {
    delta = addScores(delta, instance.methods.applyColocation(dependent, instance, colocation, false));
  }
  return delta;
}

export function withClone(clone: Resource, origin: Resource, list: Colocation[]): void {
  addAll(list, clone.withThis, addWithThis);
  clone.parent?.methods.withThisColocations(clone.parent, origin, list);
}

export function cloneWith(clone: Resource, origin: Resource, list: Colocation[]): void {
  addAll(list, clone.thisWith, addThisWith);
  clone.parent?.methods.thisWithColocations(clone.parent, origin, list);
}

export function applyCloneLocation(clone: Resource, location: Location): void {
  applyLocation(clone, location);
  for (const instance of clone.children) instance.methods.applyLocation(instance, location);
}
