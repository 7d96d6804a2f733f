// Predicts the switchovers and the stops of instances that a change would cause. It asks the scheduler, so constraints
// on other resources count too. A switchover is a planned demotion of a primary, usually with the promotion of another
// instance.

import type { Element } from "../kernel/cib/element.ts";
import { baseId } from "../model/cib/resources.ts";
import { findResource } from "../model/edits/plan.ts";
import type { Placement, Schedule } from "./scheduler/mod.ts";

/** A healthy promoted instance of a primitive. */
export interface Promoted {
  readonly resource: string;
  readonly node: string;
}

export interface Switchover extends Promoted {
  /** The node on which the resource would be promoted: `node` itself for a restart, and undefined if there is none. */
  readonly target: string | undefined;
}

/** Instances that stop or restart, while their clone keeps a primary. */
export interface ReplicaStop extends Promoted {
  readonly stopping: readonly string[];
}

/** The plans without a change and with it. */
export interface Plans {
  readonly running: Schedule;
  readonly changed: Schedule;
}

/** The node on which the operator wants a resource promoted. */
export interface NamedTarget {
  readonly resource: string;
  readonly node: string;
}

/**
 * The switchovers that a change of `cib` causes, excluding those that are planned anyway. For each instance that would
 * stay promoted without the change:
 * - If it stays promoted, there is a switchover only if it restarts, or if the operator has named another node.
 * - If it does not, there is one to each newly promoted node. Without such a node, there is still one if another
 *   instance keeps running.
 */
export function switchoversOf(
  cib: Element,
  { running, changed }: Plans,
  promoted: readonly Promoted[],
  namedTarget?: NamedTarget,
): Switchover[] {
  // Nothing is promoted without quorum, and such a node must remain stoppable.
  if (!running.quorate) return [];

  return promoted.flatMap(({ resource, node }) => {
    const instancesIn = (all: readonly Placement[]) =>
      all.filter((placement) => baseId(placement.resource) === resource);
    const promotedBefore = promotedNodes(instancesIn(running.placements));
    if (!promotedBefore.includes(node)) return [];

    const instances = instancesIn(changed.placements);
    const promotedAfter = promotedNodes(instances);
    const named = namedTarget && namedFor(cib, resource, namedTarget);
    // The operator has named a node that cannot be promoted yet. Check that switchover too: the constraint outlives the
    // command, and would start the switchover later without a check.
    const postponed = named === undefined || named === node || promotedAfter.includes(named) ? undefined : named;

    if (promotedAfter.includes(node)) {
      const isRestarted = addedOn({ running, changed }, "demote", resource).includes(node);
      const target = postponed ?? (isRestarted ? node : undefined);
      return target === undefined ? [] : [{ resource, node, target }];
    }

    // The primary goes. If no other instance runs or is promoted, that is a plain stop, not a switchover.
    const runsElsewhere = instances.some(
      (placement) => placement.node !== node && placement.activeOn.some((on) => on === placement.node),
    );
    const successors = promotedAfter.filter((other) => !promotedBefore.includes(other));
    if (!runsElsewhere && successors.length === 0) return [];
    const targets = successors.length === 0 ? [postponed] : successors;
    return targets.map((target) => ({ resource, node, target }));
  });
}

/**
 * The stops of replicas that a change causes, excluding those that are planned anyway. If the primary itself stops or
 * restarts without a successor, it needs no replica, and nothing is returned for it.
 */
export function replicaStopsOf(plans: Plans, promoted: readonly Promoted[]): ReplicaStop[] {
  if (!plans.running.quorate) return [];

  return promoted.flatMap(({ resource, node }) => {
    const stopping = addedOn(plans, "stop", resource);
    const primariesIn = ({ placements }: Schedule) =>
      promotedNodes(placements.filter((placement) => baseId(placement.resource) === resource));
    const keepsPrimary = primariesIn(plans.changed).some((primary) => !stopping.includes(primary));
    const affectsReplicas = stopping.length > 0 && keepsPrimary && primariesIn(plans.running).includes(node);
    return affectsReplicas ? [{ resource, node, stopping }] : [];
  });
}

/** The nodes on which only the changed plan has this operation, sorted. */
function addedOn({ running, changed }: Plans, operation: string, resource: string): string[] {
  const nodesIn = ({ graph }: Schedule): string[] =>
    graph.synapses.flatMap(({ action }) =>
      action.operation === operation && baseId(action.primitive?.id ?? "") === resource ? (action.node ?? []) : [],
    );
  const planned = nodesIn(running);
  return [...new Set(nodesIn(changed))].filter((node) => !planned.includes(node)).sort();
}

function promotedNodes(instances: readonly Placement[]): string[] {
  return instances.flatMap(({ role, node }) => (role === "Promoted" && node !== undefined ? [node] : []));
}

/** The node that the operator named for this primitive, or for the group or clone that it is in. */
function namedFor(cib: Element, resource: string, named: NamedTarget): string | undefined {
  const place = findResource(cib, resource);
  const lineage = "refused" in place ? [] : [...place.parents, place.element];
  const meant = baseId(named.resource);
  return lineage.some(({ attributes }) => attributes["id"] === meant) ? named.node : undefined;
}
