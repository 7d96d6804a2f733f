// Goals of the remedy search, and the test whether a plan reaches one.

import type { Element } from "../../../../kernel/cib/element.ts";
import { configurationAt } from "../../../../model/cib/configuration.ts";
import { lastWritten } from "../../../../model/cib/moment.ts";
import { baseId, primitiveIds } from "../../../../model/cib/resources.ts";
import { promotablesIn } from "../../../../model/clone-requirements.ts";
import { findResource } from "../../../../model/edits/plan.ts";
import { byPrimitive, type PrimitivePlan } from "../../by-primitive.ts";
import type { Schedule } from "../../result.ts";

/** The resource runs on a node, is promoted there, or is absent from it. */
export type Goal = "runs" | "promoted" | "absent";

export function actsOn(plan: PrimitivePlan | undefined, node: string, ...operations: readonly string[]): boolean {
  return plan?.actions.some((action) => action.node === node && operations.includes(action.operation)) === true;
}

/** True if one instance of each of the resource's primitives reaches the goal on the node. */
export function isReached(cib: Element, resource: string, node: string, goal: Goal, plan: Schedule): boolean {
  const place = findResource(cib, resource);
  const primitives = "refused" in place ? [] : primitiveIds(place.element);
  const plans = byPrimitive(plan);
  return primitives.length > 0 && primitives.every((id) => primitiveReached(plans.get(id), node, goal));
}

/** Whether the resource is, or is inside, a promotable clone or bundle. */
export function isPromotable(cib: Element, instance: string): boolean {
  const place = findResource(cib, baseId(instance));
  if ("refused" in place) return false;
  const promotables = promotablesIn(configurationAt(cib, lastWritten(cib)));
  return primitiveIds(place.element).some((id) => promotables.has(id));
}

function primitiveReached(plan: PrimitivePlan | undefined, node: string, goal: Goal): boolean {
  const does = (...names: string[]) => actsOn(plan, node, ...names);
  const own = plan?.placements ?? [];
  if (goal === "absent") {
    return own.every((place) => place.node !== node && (!place.activeOn.includes(node) || does("stop", "migrate_to")));
  }
  const running = own.filter((place) => place.node === node && place.role !== "Stopped");
  const starts = does("start", "migrate_from");
  const here = running.filter((place) => starts || (place.activeOn.includes(node) && !does("stop")));
  if (goal === "runs") return here.length > 0;
  return here.some(
    (place) => place.role === "Promoted" && (does("promote") || (place.promotedNow === true && !does("demote"))),
  );
}
