// Which promoted instances a change would demote, and in favour of whom. The scheduler says so, so constraints on other resources count too.

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { findResource } from "../../model/edits/plan.ts";
import type { Placement } from "../../services/scheduler/result.ts";
import { editNodeState, withTransientAttribute } from "../simulate/status-edit.ts";
import { scheduleNow } from "./cib-plan.ts";

/** A healthy promoted instance of a primitive. */
export interface Promoted {
  readonly resource: string;
  readonly node: string;
}

export interface Switchover extends Promoted {
  /** Undefined if no other instance would be promoted. */
  readonly target: string | undefined;
}

/** What an operator is about to do. */
export type PlannedChange =
  | { readonly shutdownOf: string }
  | {
      readonly configuration: Element;
      /** The operator has said where this resource shall be promoted. */
      readonly named?: { readonly resource: string; readonly node: string };
    };

/** The switchovers of these instances that follow from the change. One that is planned anyway does not. */
export function switchoversOf(cib: Element, promoted: readonly Promoted[], change: PlannedChange): Switchover[] {
  const before = scheduleNow(cib).placements;
  const after = scheduleNow(withChange(cib, change)).placements;
  return promoted.flatMap(({ resource, node }) => {
    const instancesIn = (all: readonly Placement[]) => all.filter((one) => baseId(one.resource) === resource);
    const promotedBefore = promotedNodes(instancesIn(before));
    if (!promotedBefore.includes(node)) return [];
    const instances = instancesIn(after);
    const promotedAfter = promotedNodes(instances);
    const named = namedFor(cib, resource, change);
    // The constraint outlives the command: it would start the switchover later, unchecked, once the named node can be promoted.
    const postponed = named === undefined || named === node || promotedAfter.includes(named) ? undefined : named;
    if (promotedAfter.includes(node)) return postponed === undefined ? [] : [{ resource, node, target: postponed }];
    const runsElsewhere = instances.some((one) => one.node !== node && one.activeOn.some((on) => on === one.node));
    if (!runsElsewhere) return [];
    const successors = promotedAfter.filter((other) => !promotedBefore.includes(other));
    const targets = successors.length === 0 ? [postponed] : successors;
    return targets.map((target) => ({ resource, node, target }));
  });
}

function promotedNodes(instances: readonly Placement[]): string[] {
  return instances.flatMap(({ role, node }) => (role === "Promoted" && node !== undefined ? [node] : []));
}

function withChange(cib: Element, change: PlannedChange): Element {
  if ("shutdownOf" in change) {
    const since = `${Math.floor(Date.now() / 1000)}`;
    return editNodeState(cib, change.shutdownOf, (state) => withTransientAttribute(state, "shutdown", since));
  }
  const children = cib.children.map((child) => (child.name === "configuration" ? change.configuration : child));
  return { ...cib, children };
}

/** The node that the operator named for this primitive, or for the group or clone that it is in. */
function namedFor(cib: Element, resource: string, change: PlannedChange): string | undefined {
  if ("shutdownOf" in change || change.named === undefined) return undefined;
  const place = findResource(cib, resource);
  const lineage = "refused" in place ? [] : [...place.parents, place.element];
  const meant = baseId(change.named.resource);
  return lineage.some(({ attributes }) => attributes["id"] === meant) ? change.named.node : undefined;
}
