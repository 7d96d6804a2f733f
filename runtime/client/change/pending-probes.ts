// Finds the speculative actions of a plan. The scheduler assumes that an unprobed resource is stopped, as after a
// cleanup, so it plans a start and the restart of all dependents. The coordinator does neither if the probe finds the
// resource running.

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { Related } from "../../services/controller/planning/related.ts";
import { isProbe } from "../../services/controller/transition/operations.ts";
import type { PlannedAction, Schedule } from "../../services/scheduler/mod.ts";

/** Plain starts are left out, because they mislead nobody. */
export function guessedActions(cib: Element, { graph, summary }: Schedule): PlannedAction[] {
  const probed = new Set(
    graph.synapses.flatMap(({ action }) => (isProbe(action) ? baseId(action.primitive?.id ?? "") : [])),
  );
  const unknown = summary.filter(
    ({ verb, subject }) => ["Start", "Promote"].includes(verb) && probed.has(baseId(subject)),
  );
  const related = new Related(cib);
  const sets = new Set(unknown.map(({ subject }) => related.setOf(subject)));
  return summary.filter(({ verb, subject }) => verb !== "Start" && sets.has(related.setOf(subject)));
}
