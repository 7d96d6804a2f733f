// Recognises a restart that failed only because the node cannot call the resource's agent, which the plan did not know.
// The service has not been touched. So the engine records no failure and probes it again, and the next plan decides
// whether it has to stop.

import { doubtOf } from "../../../model/history/doubts.ts";
import { isReload } from "../../../model/history/failed-reload.ts";
import { isUncalled } from "../../executor/history.ts";
import type { OperationResult } from "../../operation.ts";
import type { TransitionGraph } from "../../transition.ts";
import type { ControllerContext } from "../effects.ts";
import { historyOf, isHealthyOn } from "../status/history.ts";

/**
 * Whether the result is the first such failure of a stop, demotion or reload of a healthy service that is to stay here.
 */
export function isUntriedRestart(
  result: OperationResult,
  graph: TransitionGraph | undefined,
  { writer: { working } }: ControllerContext,
): boolean {
  const { node, operation } = result;
  const { action, resource, meta } = operation;
  const goesDown = action === "stop" || action === "demote";
  if (!isUncalled(result) || !(goesDown || isReload(action)) || meta["on_fail"] === "fence") return false;

  const entries = historyOf(working, `${node}`, resource.id)?.children ?? [];
  // The history already showed that the agent cannot be called, so the plan has allowed for that.
  const wasKnown = entries.some((entry) => doubtOf(entry) === "uncallable");
  const planned = graph?.synapses.map((synapse) => synapse.action) ?? [];
  const here = planned.filter(({ primitive, nodeId }) => primitive?.id === resource.id && nodeId === `${node}`);

  // The plan takes the service down without starting it here again, so this is no restart.
  const leaves =
    goesDown && here.some((step) => step.operation === action) && !here.some((step) => step.operation === "start");
  return !wasKnown && !leaves && isHealthyOn(working, `${node}`, resource.id);
}
