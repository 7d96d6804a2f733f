// The method tables of the four resource variants: primitive, group, clone and bundle.

import { addAll, addThisWith, addWithThis } from "./constraints/colocation.ts";
import { applyLocation } from "./constraints/location.ts";
import {
  addBundleToGraph,
  addCloneToGraph,
  addResourceToGraph,
  cloneGraphMeta,
  primitiveGraphMeta,
} from "./graph/graph.ts";
import {
  bundleActionFlags,
  collectiveActionFlags,
  createBundleActions,
  createCloneActions,
  createGroupActions,
  groupActionFlags,
} from "./operations/collective-actions.ts";
import { orderBundle, orderClone, orderGroup, orderPrimitive } from "./operations/internal-orders.ts";
import { probeBundle, probeClone, probePrimitive } from "./operations/probes.ts";
import { createPrimitiveActions } from "./operations/role-actions.ts";
import { updateOrdered } from "./orders/update-actions.ts";
import { updateGroup, updateInstances } from "./orders/update-collective.ts";
import { applyBundleLocation, applyWithBundle, assignBundle, bundleWith, withBundle } from "./placement/bundle.ts";
import { applyCloneLocation, applyWithClone, assignClone, cloneWith, withClone } from "./placement/clone.ts";
import { addColocatedScores, applyToPrimitive, colocatedWith } from "./placement/colocation-scores.ts";
import {
  applyGroupColocation,
  applyGroupLocation,
  assignGroup,
  groupAddScores,
  groupColocated,
  groupWith,
  withGroup,
} from "./placement/group.ts";
import { assignPrimitive } from "./placement/primitive.ts";
import { lockToNode } from "./placement/shutdown-locks.ts";
import { releaseCapacity } from "./placement/utilization.ts";
import { type ActiveNode, type Colocation, type Methods, type Node, type Resource, Role } from "./state/state.ts";
import { isClone } from "./state/tree.ts";

type Common = Pick<
  Methods,
  "addColocatedScores" | "activeNode" | "state" | "active" | "maxPerNode" | "graphMeta" | "shutdownLock" | "colocated"
>;

const COMMON: Common = {
  addColocatedScores: (source, target, nodes, colocation, factor, options) =>
    addColocatedScores(source.cluster, source, target, nodes, colocation, factor, options),
  colocated: colocatedWith,
  activeNode: (resource) => activeAmong(resource, resource.activeNodes),
  state: (resource, current) => {
    let role: Role = Role.Unknown;
    for (const child of resource.children) {
      const other = child.methods.state(child, current);
      if (other > role) role = other;
    }
    return role;
  },
  active: (resource, all) =>
    all
      ? resource.children.every((child) => child.methods.active(child, true))
      : resource.children.some((child) => child.methods.active(child, false)),
  maxPerNode: () => 1,
  graphMeta: () => {},
  shutdownLock: () => {},
};

/** Picks the node that counts as current: a migration's source, or the first healthy one. */
function activeAmong(resource: Resource, nodes: readonly Node[]): ActiveNode {
  let active: Node | undefined;
  let clean = 0;
  for (const node of nodes) {
    const healthy = node.online && !node.unclean;
    if (healthy) clean += 1;
    if (resource.partialMigrationSource !== undefined) {
      if (node === resource.partialMigrationSource) active = node;
    } else if (!resource.needsFencing) {
      if (healthy && (active === undefined || !active.online || active.unclean)) active = node;
    }
    active ??= node;
  }
  return { node: active, all: nodes.length, clean };
}

function explicitOnly(list: readonly Colocation[]): Colocation[] {
  return list.filter((colocation) => colocation.explicit);
}

const PRIMITIVE: Methods = {
  ...COMMON,
  assign: (resource, prefer, stopIfFail) => assignPrimitive(resource.cluster, resource, prefer, stopIfFail),
  createActions: (resource) => createPrimitiveActions(resource.cluster, resource),
  createProbe: (resource, node) => probePrimitive(resource.cluster, resource, node),
  internalConstraints: (resource) => orderPrimitive(resource.cluster, resource),
  applyColocation: (dependent, primary, colocation, forDependent) =>
    forDependent
      ? primary.methods.applyColocation(dependent, primary, colocation, false)
      : applyToPrimitive(dependent.cluster, dependent, primary, colocation),
  withThisColocations: (resource, origin, list) => {
    if (resource !== origin) {
      for (const colocation of explicitOnly(resource.withThis)) addWithThis(list, colocation);
      return;
    }
    addAll(list, resource.withThis, addWithThis);
    resource.parent?.methods.withThisColocations(resource.parent, origin, list);
  },
  thisWithColocations: (resource, origin, list) => {
    if (resource !== origin) {
      for (const colocation of explicitOnly(resource.thisWith)) addThisWith(list, colocation);
      return;
    }
    addAll(list, resource.thisWith, addThisWith);
    resource.parent?.methods.thisWithColocations(resource.parent, origin, list);
  },
  applyLocation,
  actionFlags: (action) => action.flags,
  updateOrdered: (first, then, _node, flags, filter, type) =>
    updateOrdered(first.cluster, first, then, flags, filter, type),
  addToGraph: (resource) => addResourceToGraph(resource.cluster, resource),
  graphMeta: primitiveGraphMeta,
  addUtilization: (resource, _origin, _all, sum) => {
    if (resource.unassigned) releaseCapacity(sum, resource);
  },
  shutdownLock: (resource) => lockToNode(resource.cluster, resource),
  active: (resource) => resource.activeNodes.some((node) => node.unclean || node.online || !resource.managed),
  state: (resource, current) => (current ? resource.role : resource.nextRole),
};

const GROUP: Methods = {
  ...COMMON,
  assign: (resource, prefer, stopIfFail) => assignGroup(resource.cluster, resource, prefer, stopIfFail),
  createActions: (resource) => createGroupActions(resource.cluster, resource),
  createProbe: (resource, node) => probePrimitive(resource.cluster, resource, node),
  internalConstraints: (resource) => orderGroup(resource.cluster, resource),
  applyColocation: applyGroupColocation,
  colocated: groupColocated,
  withThisColocations: withGroup,
  thisWithColocations: groupWith,
  addColocatedScores: groupAddScores,
  applyLocation: applyGroupLocation,
  actionFlags: groupActionFlags,
  updateOrdered: (first, then, node, flags, filter, type) =>
    updateGroup(first.cluster, first, then, node, flags, filter, type),
  addToGraph: (resource) => addResourceToGraph(resource.cluster, resource),
  addUtilization: addGroupUtilization,
  shutdownLock: (resource) => {
    for (const member of resource.children) member.methods.shutdownLock(member);
  },
  active: (resource, all) => {
    const active = resource.children.filter((child) => child.methods.active(child, all)).length;
    return active > 0 && (!all || active === resource.children.length);
  },
};

function addGroupUtilization(
  group: Resource,
  origin: Resource,
  all: readonly Resource[],
  sum: Map<string, string>,
): void {
  if (!group.unassigned) return;
  const whole = group.group?.colocated === true || isClone(group.parent);
  for (const member of whole ? group.children : group.children.slice(0, 1)) {
    if (member.unassigned && !all.includes(member)) member.methods.addUtilization(member, origin, all, sum);
  }
}

const CLONE: Methods = {
  ...COMMON,
  assign: (resource, prefer, stopIfFail) => assignClone(resource.cluster, resource, prefer, stopIfFail),
  createActions: (resource) => createCloneActions(resource.cluster, resource),
  createProbe: probeClone,
  internalConstraints: (resource) => orderClone(resource.cluster, resource),
  applyColocation: (dependent, primary, colocation) =>
    applyWithClone(dependent.cluster, dependent, primary, colocation),
  withThisColocations: withClone,
  thisWithColocations: cloneWith,
  applyLocation: applyCloneLocation,
  actionFlags: (action, node) => collectiveActionFlags(action, action.resource?.children ?? [], node),
  updateOrdered: (first, then, node, flags, filter, type) =>
    updateInstances(first.cluster, first, then, node, flags, filter, type),
  addToGraph: (resource) => addCloneToGraph(resource.cluster, resource),
  graphMeta: cloneGraphMeta,
  addUtilization: addCloneUtilization,
  maxPerNode: (resource) => resource.clone?.cloneNodeMax ?? 1,
};

function addCloneUtilization(
  clone: Resource,
  origin: Resource,
  all: readonly Resource[],
  sum: Map<string, string>,
): void {
  if (!clone.unassigned) return;
  let existing = false;
  for (const child of clone.children) {
    if (all.includes(child)) {
      existing = true;
    } else if (child.children.some((member) => all.includes(member))) {
      child.methods.addUtilization(child, origin, all, sum);
      existing = true;
    }
  }
  const [first] = clone.children;
  if (!existing && first !== undefined) first.methods.addUtilization(first, origin, all, sum);
}

const BUNDLE: Methods = {
  ...COMMON,
  assign: (resource, prefer, stopIfFail) => assignBundle(resource.cluster, resource, prefer, stopIfFail),
  createActions: (resource) => createBundleActions(resource.cluster, resource),
  createProbe: (resource, node) => probeBundle(resource.cluster, resource, node),
  internalConstraints: (resource) => orderBundle(resource.cluster, resource),
  applyColocation: (dependent, primary, colocation) =>
    applyWithBundle(dependent.cluster, dependent, primary, colocation),
  withThisColocations: withBundle,
  thisWithColocations: bundleWith,
  applyLocation: applyBundleLocation,
  actionFlags: bundleActionFlags,
  updateOrdered: (first, then, node, flags, filter, type) =>
    updateInstances(first.cluster, first, then, node, flags, filter, type),
  addToGraph: (resource) => addBundleToGraph(resource.cluster, resource),
  addUtilization: (resource, origin, all, sum) => {
    const container = resource.bundle?.replicas[0]?.container;
    if (resource.unassigned) container?.methods.addUtilization(container, origin, all, sum);
  },
  state: () => Role.Unknown,
  active: bundleActive,
  activeNode: bundleActiveNode,
  maxPerNode: (resource) => resource.bundle?.replicasPerHost ?? 1,
};

function bundleActive(bundle: Resource, all: boolean): boolean {
  for (const { ip, child, container, remote } of bundle.bundle?.replicas ?? []) {
    for (const part of [ip, child, container, remote]) {
      if (part === undefined) continue;
      const active = part.methods.active(part, all);
      if (active !== all) return active;
    }
  }
  return all;
}

function bundleActiveNode(bundle: Resource): ActiveNode {
  const containers = (bundle.bundle?.replicas ?? [])
    .map((replica) => replica.container)
    .filter((container) => container.activeNodes.length > 0);
  const [only] = containers;
  if (containers.length === 1 && only !== undefined) return only.methods.activeNode(only);
  return activeAmong(bundle, [...new Set(containers.flatMap((container) => container.activeNodes))]);
}

/** Indexed by `Variant`. */
export const VARIANTS: readonly [Methods, Methods, Methods, Methods] = [PRIMITIVE, GROUP, CLONE, BUNDLE];
