// Completes a live migration that a new plan would break off. That plan would stop the resource on both nodes, and a
// virtual machine would have to boot again.

import type { Element } from "../../../kernel/cib/element.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { isProbe } from "../transition/operations.ts";
import { Related } from "./related.ts";

/**
 * Replaces the actions on each such resource and on its related ones by those that complete the migration, which the
 * scheduler supplies as `completions`. The replaced actions, and those that wait for them, are left to the next plan.
 * Fences are never replaced, and probes only if they wait for a replaced action.
 */
export function withMigrationsCompleted(graph: TransitionGraph, cib: Element): TransitionGraph {
  const { completions, synapses } = graph;
  if (completions === undefined) return graph;

  const related = new Related(cib);
  const setOf = ({ primitive }: GraphAction) => primitive && related.setOf(primitive.id);
  const sets = new Set(completions.flat().map(setOf));
  const held = synapses.filter(({ action }) => sets.has(setOf(action)) && !isProbe(action));
  const postponed = withFollowers(synapses, held);

  const added = completions.flatMap((actions) =>
    actions.map((action, at): Synapse => {
      const inputs = actions.slice(0, at).map(({ id }) => id);
      return { id: action.id, priority: 0, action, inputs };
    }),
  );
  return { ...graph, synapses: [...synapses.filter((synapse) => !postponed.has(synapse)), ...added] };
}

function withFollowers(synapses: readonly Synapse[], first: readonly Synapse[]): ReadonlySet<Synapse> {
  const followers = new Map<number, Synapse[]>(synapses.map(({ action }) => [action.id, []]));
  for (const synapse of synapses.filter(({ action }) => action.operation !== "stonith"))
    for (const input of synapse.inputs) followers.get(input)?.push(synapse);

  // The iteration includes what it adds.
  const found = new Set(first);
  for (const { action } of found) for (const follower of followers.get(action.id) ?? []) found.add(follower);
  return found;
}
