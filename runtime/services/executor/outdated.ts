// A probe replaces the history from which the scheduler knows the parameters of a running service. If the service was started with other parameters
// or another agent, the probe's result names those. The scheduler then restarts or reloads it, as after any change.

import type { Outdated } from "../calls.ts";
import type { Operation } from "../messages.ts";

/** The probe as its result names it. The parameters in `ofOperations` differ between a start and a probe without any change, so they stay the probe's. */
export function probeAsStarted(probe: Operation, outdated: Outdated, ofOperations: ReadonlySet<string>): Operation {
  const parameters = Object.fromEntries([
    ...Object.entries(outdated.parameters).filter(([name]) => !ofOperations.has(name)),
    ...Object.entries(probe.parameters).filter(([name]) => ofOperations.has(name)),
  ]);
  return { ...probe, resource: outdated.resource ?? probe.resource, parameters };
}
