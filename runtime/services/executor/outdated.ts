// Combines an operation with the agent and parameters that its service was started with.

import type { Outdated } from "../calls.ts";
import type { Operation } from "../operation.ts";

type Parameters = Operation["parameters"];

/** Parameters in `ofOperations` differ between operations anyway, so they keep their own values. */
export function parametersAsStarted(
  own: Parameters,
  start: Parameters,
  ofOperations?: ReadonlySet<string>,
): Parameters {
  return Object.fromEntries([
    ...Object.entries(start).filter(([name]) => !ofOperations?.has(name)),
    ...Object.entries(own).filter(([name]) => ofOperations?.has(name)),
  ]);
}

/**
 * The form in which a probe is reported. It replaces the history, so the scheduler would otherwise miss a change that
 * needs a restart or reload.
 */
export function probeAsStarted(probe: Operation, start: Outdated, ofOperations?: ReadonlySet<string>): Operation {
  const parameters = parametersAsStarted(probe.parameters, start.parameters, ofOperations);
  return { ...probe, resource: start.resource ?? probe.resource, parameters };
}
