// Combines an operation with the agent and parameters that its service was started with.

import type { Outdated } from "../calls.ts";
import type { Operation } from "../operation.ts";

type Parameters = Operation["parameters"];

/**
 * The parameters of the start, for an operation that has the parameters `own`. Those named in `ofOperations` are
 * configured for single operations, so they keep the values of `own`.
 */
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
 * The probe as it is reported: with the agent and parameters of the start. Its result replaces the history, so with the
 * configured ones the scheduler would miss a change that needs a restart or reload.
 */
export function probeAsStarted(probe: Operation, start: Outdated, ofOperations?: ReadonlySet<string>): Operation {
  const parameters = parametersAsStarted(probe.parameters, start.parameters, ofOperations);
  return { ...probe, resource: start.resource ?? probe.resource, parameters };
}
