// Groups the placements and actions of a plan by primitive.

import { groupBy, memoize } from "../../kernel/objects.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { GraphAction } from "../transition.ts";
import type { Placement, Schedule } from "./result.ts";

/** The placements and actions of all instances of one primitive. */
export interface PrimitivePlan {
  readonly placements: readonly Placement[];
  readonly actions: readonly GraphAction[];
}

export const byPrimitive = memoize((plan: Schedule): ReadonlyMap<string, PrimitivePlan> => {
  const placements = groupBy(plan.placements, ({ resource }) => baseId(resource));
  const all = plan.graph.synapses.map(({ action }) => action);
  const actions = groupBy(all, ({ primitive }) => primitive && baseId(primitive.longId ?? primitive.id));
  return new Map([...placements].map(([id, placements]) => [id, { placements, actions: actions.get(id) ?? [] }]));
});
