// Groups the placements and actions of a plan by primitive.

import { memoize } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { GraphAction } from "../transition.ts";
import type { Placement, Schedule } from "./result.ts";

/** The placements and actions of all instances of one primitive. */
export interface PrimitivePlan {
  readonly placements: readonly Placement[];
  readonly actions: readonly GraphAction[];
}

export const byPrimitive = memoize((plan: Schedule): ReadonlyMap<string, PrimitivePlan> => {
  const list = new Map<string, { placements: Placement[]; actions: GraphAction[] }>();
  const entry = (id: string) => {
    const own = list.get(id) ?? { placements: [], actions: [] };
    list.set(id, own);
    return own;
  };
  for (const placement of plan.placements) entry(baseId(placement.resource)).placements.push(placement);
  for (const { action } of plan.graph.synapses) {
    const id = action.primitive?.longId ?? action.primitive?.id;
    if (id !== undefined) entry(baseId(id)).actions.push(action);
  }
  return list;
});
