// Predicts the switchovers that a change would cause. It asks the scheduler, so constraints on other resources count too.

import type { Element } from "../kernel/cib/element.ts";
import { baseId } from "../model/cib/resources.ts";
import { findResource } from "../model/edits/plan.ts";
import type { Placement, Schedule } from "./scheduler/result.ts";

/** A healthy promoted instance of a primitive. */
export interface Promoted {
  readonly resource: string;
  readonly node: string;
}

export interface Switchover extends Promoted {
  /** Undefined if no instance would be promoted; the same node if this one would be promoted again, as in a restart. */
  readonly target: string | undefined;
}

/** The node on which the operator wants a resource promoted. */
export interface NamedTarget {
  readonly resource: string;
  readonly node: string;
}

/** The switchovers caused by replacing `cib` with `next`, excluding those that are planned anyway. */
export function switchoversOf(
  cib: Element,
  next: Element,
  promoted: readonly Promoted[],
  plan: (cib: Element) => Schedule,
  namedTarget?: NamedTarget,
): Switchover[] {
  const running = plan(cib);
  // Nothing is promoted without quorum, and such a node must remain stoppable.
  if (!running.quorate) return [];
  const changed = plan(next);
  return promoted.flatMap(({ resource, node }) => {
    const instancesIn = (all: readonly Placement[]) => all.filter((one) => baseId(one.resource) === resource);
    const promotedBefore = promotedNodes(instancesIn(running.placements));
    if (!promotedBefore.includes(node)) return [];
    const instances = instancesIn(changed.placements);
    const promotedAfter = promotedNodes(instances);
    const named = namedTarget && namedFor(cib, resource, namedTarget);
    // The constraint outlives the command: it would start the switchover later, unchecked, once the named node can be promoted.
    const postponed = named === undefined || named === node || promotedAfter.includes(named) ? undefined : named;
    if (promotedAfter.includes(node)) {
      const isRestarted = demotes(changed, resource, node) && !demotes(running, resource, node);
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

function demotes({ graph }: Schedule, resource: string, node: string): boolean {
  return graph.synapses.some(
    ({ action }) =>
      action.operation === "demote" && action.node === node && baseId(action.primitive?.id ?? "") === resource,
  );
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
