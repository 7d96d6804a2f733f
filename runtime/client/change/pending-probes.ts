// The part of a plan that is only a guess. The scheduler takes a resource for stopped until its probe is in, as after a cleanup, so it plans a start and
// the restart of all that depends on it. The coordinator does neither if the probe finds the resource running.

import type { Element } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { Related } from "../../services/controller/planning/related.ts";
import { isProbe } from "../../services/controller/transition/operations.ts";
import type { PlannedAction, Schedule } from "../../services/scheduler/result.ts";

/** The actions of a CIB's plan that wait for such probes. A resource that is only started is left out: that misleads nobody. */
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
