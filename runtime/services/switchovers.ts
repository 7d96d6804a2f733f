// Predicts the switchovers and the stops of instances that a change would cause. It asks the scheduler, so constraints
// on other resources count too.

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
  /** Undefined if no instance would be promoted; the same node if this one would be promoted again, as in a restart. */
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

/** The switchovers that a change of `cib` causes, excluding those that are planned anyway. */
export function switchoversOf(
  cib: Element,
  { running, changed }: Plans,
  promoted: readonly Promoted[],
  namedTarget?: NamedTarget,
): Switchover[] {
  // Nothing is promoted without quorum, and such a node must remain stoppable.
  if (!running.quorate) return [];

  return promoted.flatMap(({ resource, node }) => {
    const instancesIn = (all: readonly Placement[]) => all.filter((one) => baseId(one.resource) === resource);
    const promotedBefore = promotedNodes(instancesIn(running.placements));
    if (!promotedBefore.includes(node)) return [];

    const instances = instancesIn(changed.placements);
    const promotedAfter = promotedNodes(instances);
    const named = namedTarget && namedFor(cib, resource, namedTarget);
    // The constraint outlives the command: it would start the switchover later, unchecked, once the named node can be
    // promoted.
    const postponed = named === undefined || named === node || promotedAfter.includes(named) ? undefined : named;

    if (promotedAfter.includes(node)) {
      const isRestarted = addedOn({ running, changed }, "demote", resource).includes(node);
      const target = postponed ?? (isRestarted ? node : undefined);
      return target === undefined ? [] : [{ resource, node, target }];
    }

    const runsElsewhere = instances.some((one) => one.node !== node && one.activeOn.some((on) => on === one.node));
    const successors = promotedAfter.filter((other) => !promotedBefore.includes(other));
    if (!runsElsewhere && successors.length === 0) return [];
    const targets = successors.length === 0 ? [postponed] : successors;
    return targets.map((target) => ({ resource, node, target }));
  });
}

/**
 * The stops that a change causes, excluding those that are planned anyway. A primary that stops or restarts without a
 * successor needs no replica.
 */
export function replicaStopsOf(plans: Plans, promoted: readonly Promoted[]): ReplicaStop[] {
  if (!plans.running.quorate) return [];

  return promoted.flatMap(({ resource, node }) => {
    const stopping = addedOn(plans, "stop", resource);
    const primariesIn = ({ placements }: Schedule) =>
      promotedNodes(placements.filter((one) => baseId(one.resource) === resource));
    const keepsPrimary = primariesIn(plans.changed).some((primary) => !stopping.includes(primary));
    const isAsked = stopping.length > 0 && keepsPrimary && primariesIn(plans.running).includes(node);
    return isAsked ? [{ resource, node, stopping }] : [];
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
