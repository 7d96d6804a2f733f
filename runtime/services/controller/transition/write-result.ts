// Writes an operation result to the status section and the log.

import { parseTransitionKey } from "../../../model/cib/operation-key.ts";
import { isFailure, isFoundActive, isFoundUnknown, isUncalled } from "../../executor/history.ts";
import { isRefusedReload, isSurvivedReload } from "../../executor/run.ts";
import { isProbeOperation, type OperationResult } from "../../operation.ts";
import { type ControllerContext, configurationOf, nodeName } from "../effects.ts";
import { formatResult } from "../messages.ts";
import { type FailureOffsets, failureEdits, historyEdits } from "../status/results.ts";
import type { PendingOperation } from "./pending-operations.ts";

/** Writes the history and the fail count, and logs the result. Returns true if the result changes the plan. */
export function writeResult(
  result: OperationResult,
  pending: PendingOperation | undefined,
  offsets: FailureOffsets,
  context: ControllerContext,
  onCommit: (() => void) | undefined,
): boolean {
  const { writer, config } = context;
  const node = { id: result.node, name: nodeName(config, result.node) };
  const ignored = pending?.operation.meta["on_fail"] === "ignore" || result.operation.action === "notify";
  const failed = isFoundUnknown(result) || (isFailure(result) && !ignored);

  const history = historyEdits(writer.working, node, result, config.digest, configurationOf(context));
  const failure = failureEdits(writer.working, result, offsets, {
    ignored,
    // Resent after a view change, or requested by an earlier coordinator.
    inherited:
      pending === undefined || parseTransitionKey(result.operation.transitionKey)?.coordinator !== config.runId,
    nowEpochSeconds: Math.floor(context.epochMs / 1000),
  });

  const text = formatResult(result, node.name, failed);
  const { action, resource } = result.operation;
  // A probe that finds the service running changes the plan, but is logged as no failure. A failed reload that the
  // service has survived is logged as a failure, but does not change the plan.
  const isBad = (failed && !isFoundActive(result)) || isSurvivedReload(result);
  const isUndone = result.status === "cancelled" || isRefusedReload(result);
  const code = `${action}-${isBad ? "failed" : isUndone ? "cancelled" : "done"}`;
  const severity = isBad && !isProbeOperation(result.operation) ? "warning" : "info";
  const about = { node: node.name, resource: resource.id, durationMs: result.execTimeMs };
  const isUnmonitored = !isBad && isUncalled(result);
  if (text !== undefined && isUnmonitored)
    context.report({ kind: "plugin", code: "agent-uncallable", text, severity: "error", ...about });
  else if (text !== undefined && isFoundUnknown(result))
    context.report({ kind: "operation", code: "state-unknown", text, severity: "warning", ...about });
  else if (text !== undefined) context.reportOperation({ code, text, severity, ...about });

  // The event comes first, because the earlier failures decide whether it is a repetition.
  writer.writeForView([...history, ...failure], onCommit);
  context.onResult(result);
  return failed || isRefusedReload(result);
}
