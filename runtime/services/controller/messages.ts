// Formats the controller's log messages.

import type { CibPath } from "../../kernel/messages.ts";
import { OCF, ocfResultText, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { unknownStateText } from "../../model/history/unknown-state.ts";
import { counted, listed, plural } from "../../model/values/wording.ts";
import { isFoundActive, isFoundUnknown, isUncalled, UNKNOWN_NOTE } from "../executor/history.ts";
import { isRefusedReload, isSurvivedReload } from "../executor/run.ts";
import { isProbeOperation, type OperationResult } from "../operation.ts";
import type { GraphAction, TransitionGraph } from "../transition.ts";
import { isProbe } from "./transition/operations.ts";

/** How the log tells that an operation has begun, and that it has succeeded. */
const VERBS: Readonly<Record<string, { readonly begun: string; readonly done: string }>> = {
  start: { begun: "starts", done: "runs" },
  stop: { begun: "stops", done: "has stopped" },
  promote: { begun: "is being promoted", done: "is promoted" },
  demote: { begun: "is being demoted", done: "is demoted" },
  migrate_to: { begun: "begins its outgoing migration", done: "has finished its outgoing migration" },
  migrate_from: { begun: "begins its incoming migration", done: "has finished its incoming migration" },
  "reload-agent": { begun: "reloads its parameters", done: "has reloaded its parameters" },
  reload: { begun: "reloads its parameters", done: "has reloaded its parameters" },
};

/** The log line for an action that begins. Undefined for probes, monitors and notifications, which are not logged. */
export function formatAction(action: GraphAction): string | undefined {
  const verb = VERBS[action.operation]?.begun;
  if (verb === undefined || action.primitive === undefined) return undefined;
  const because = action.cause?.text ? ` because ${action.cause.text}` : "";
  return `${action.primitive.id} ${verb} on ${action.node ?? "?"}${because}`;
}

/** The log line for a result. Undefined if the result is not worth logging. */
export function formatResult(result: OperationResult, node: string, failed: boolean): string | undefined {
  const { operation } = result;
  const subject = operation.resource.id;
  const tookMs = Math.round(result.execTimeMs);
  if (result.status === "cancelled")
    return `${operation.action} of ${subject} on ${node} was cancelled${detail(result)}`;
  if (isRefusedReload(result)) return `${subject} needs a restart on ${node} instead of a reload${detail(result)}`;
  if (isSurvivedReload(result)) return `reload of ${subject} on ${node} failed, and it keeps running${detail(result)}`;
  if (operation.action === "monitor" && isUncalled(result))
    return `${subject} is not monitored on ${node}. ${result.reason}`;
  if (!failed) {
    const done = VERBS[operation.action]?.done;
    return done === undefined ? undefined : `${subject} ${done} on ${node} (${operation.action} took ${tookMs} ms)`;
  }
  if (isFoundUnknown(result)) return unknownStateText(subject, node, result.reason);
  if (isFoundActive(result) && UNKNOWN_NOTE in operation.meta)
    return `${subject} counts as running on ${node}, as before. ${result.reason}`;
  if (isFoundActive(result)) return `A ${formatProbe(result, node)}`;
  if (isProbeOperation(operation)) {
    return `probe of ${subject} on ${node}: ${formatExitCode(result)}${detail(result)}`;
  }
  const what = result.status === "timeout" ? "timed out" : `failed: ${formatExitCode(result)}`;
  return `${operation.action} of ${subject} on ${node} ${what}${detail(result)}`;
}

/** The reason for a replan after an unexpected result. */
export function formatReplanReason(result: OperationResult, node: string): string {
  const { action, resource } = result.operation;
  if (result.status === "cancelled") return `${action} of ${resource.id} on ${node} was cancelled`;
  if (isRefusedReload(result)) return `${resource.id} cannot reload on ${node}`;
  if (isFoundUnknown(result)) return `a probe could not tell whether ${resource.id} runs on ${node}`;
  return isFoundActive(result) ? `a ${formatProbe(result, node)}` : `${action} of ${resource.id} on ${node} failed`;
}

function formatProbe({ operation, rc }: OperationResult, node: string): string {
  const state = withoutDegradation(rc) === OCF.ok ? "running" : "promoted";
  return `probe found ${operation.resource.id} ${state} on ${node}`;
}

function formatExitCode(result: OperationResult): string {
  return result.rc === 0 ? "running" : ocfResultText(result.rc);
}

function detail(result: OperationResult): string {
  return result.reason === "" ? "" : ` (${result.reason})`;
}

/** Describes a place in the CIB for operators. */
export function formatChangedPath([section, part, detail]: CibPath, nodeNameOf: (id: string) => string): string {
  if (section?.name === "configuration") return part ? `the configuration (${part.name})` : "the configuration";
  if (section?.name !== "status" || part?.id === undefined) return "the CIB";

  const node = nodeNameOf(part.id);
  if (detail?.name === "transient_attributes") return `an attribute of ${node}`;
  return detail?.name === "lrm" ? `the operation history of ${node}` : `the state of ${node}`;
}

/** The log line for a node that may leave. `unknown`: the services in `running` whose state no probe could read. */
export function formatLeaving(name: string, running: readonly string[], unknown: readonly string[] = []): string {
  return `${name} is leaving; ${formatKept(running, unknown)}`;
}

export function formatLeft(name: string, running: readonly string[], unknown: readonly string[]): string {
  return `${name} has left${running.length === 0 ? " cleanly, or is off" : ""}; ${formatKept(running, unknown)}`;
}

function formatKept(running: readonly string[], unknown: readonly string[]): string {
  const kept = running.filter((id) => !unknown.includes(id));
  const parts = [
    ...(kept.length > 0 ? [`${listed(kept)} ${plural(kept.length, "keeps", "keep")} running, unmanaged`] : []),
    ...(unknown.length > 0 ? [`the state of ${listed(unknown)} is unknown there`] : []),
  ];
  return parts.join("; ") || "no service runs there";
}

/** The first line of a transition. Until its probes are in, its other actions are guesses, and are not counted. */
export function formatTransition({ synapses }: TransitionGraph, number: number, reason: string): string {
  const probes = synapses.filter(({ action }) => isProbe(action)).length;
  const size = probes > 0 ? `${counted(probes, "probe")} first` : counted(synapses.length, "action");
  return `transition ${number}: ${size}, because ${reason}`;
}
