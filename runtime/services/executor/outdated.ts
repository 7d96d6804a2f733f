// Reports a probe with the parameters and agent that the service was started with. The probe replaces the history, so the scheduler would otherwise miss a
// change that needs a restart or reload.

import type { Outdated } from "../calls.ts";
import type { Operation } from "../messages.ts";

/** Parameters in `ofOperations` differ between start and probe anyway, so they keep the probe's values. */
export function probeAsStarted(probe: Operation, outdated: Outdated, ofOperations: ReadonlySet<string>): Operation {
  const parameters = Object.fromEntries([
    ...Object.entries(outdated.parameters).filter(([name]) => !ofOperations.has(name)),
    ...Object.entries(probe.parameters).filter(([name]) => ofOperations.has(name)),
  ]);
  return { ...probe, resource: outdated.resource ?? probe.resource, parameters };
}
