// A sighting is what one operation shows about an instance: its role, and whether it has failed. witness.ts derives it
// from a result on this node, or from an operation history in the CIB, as for a remote node.

import type { Element } from "../../../kernel/cib/element.ts";
import { OCF, withoutDegradation } from "../../../model/cib/ocf-codes.ts";
import { recordedStatus, STATUS } from "../../../model/history/entries.ts";
import type { PluginOutcome } from "../../../services/calls.ts";
import { formatResult } from "../../../services/controller/messages.ts";
import { isFailure } from "../../../services/executor/history.ts";
import type { OperationResult } from "../../../services/operation.ts";

export interface Sighting {
  readonly resource: string;
  readonly node: string;
  readonly operation: string;
  /** The role that the instance has now. */
  readonly role: "none" | "started" | "promoted";
  /** Set if the operation has failed. */
  readonly failure?: string | undefined;
  readonly isProbe: boolean;
  readonly isDevice: boolean;
  readonly startEpochMs: number;
  readonly epochMs: number;
}

const ROLE_AFTER: Readonly<Record<string, Sighting["role"]>> = {
  start: "started",
  migrate_from: "started",
  demote: "started",
  promote: "promoted",
  stop: "none",
};

/**
 * The role of an instance after a successful operation. Undefined if the operation leaves the role alone. The source of
 * a live migration loses its role only with the stop that follows.
 */
function roleAfter(operation: string, rc: number): Sighting["role"] | undefined {
  if (operation !== "monitor") return ROLE_AFTER[operation];
  const code = withoutDegradation(rc);
  return code === OCF.promoted ? "promoted" : code === OCF.ok ? "started" : "none";
}

export function sightingOf(result: OperationResult, node: string): Sighting | undefined {
  const { action: operation, resource, intervalMs } = result.operation;
  // The probe or the stop after a failed migrate_to tells whether the service has suffered.
  if (result.status === "cancelled" || operation === "notify" || operation === "migrate_to") return undefined;

  const isProbe = operation === "monitor" && intervalMs === 0;
  const hasFailed = !isProbe && isFailure(result);
  const role = hasFailed || result.status !== "done" ? "none" : roleAfter(operation, result.rc);
  if (role === undefined) return undefined;

  const failure = hasFailed ? formatResult(result, node, true) : undefined;
  const startEpochMs = Math.round(result.startedEpochMs);
  const times = { startEpochMs, epochMs: startEpochMs + Math.round(result.execTimeMs) };
  return {
    resource: resource.id,
    node,
    operation,
    role,
    failure,
    isProbe,
    isDevice: resource.class === "stonith",
    ...times,
  };
}

/** The role in which a monitor has found its resource. */
export function monitoredRole(input: PluginOutcome): Sighting["role"] {
  if (input.kind !== "resource-agent") return "none";
  const { outcome } = input;
  if (outcome.outcome === "exit") return roleAfter("monitor", outcome.code) ?? "none";
  if (outcome.outcome !== "state") return "none";
  return outcome.state === "promoted" ? "promoted" : outcome.state === "running" ? "started" : "none";
}

/** The sighting for the latest operation of an <lrm_resource>, which has just been committed. */
export function recordedSighting(history: Element, node: string, epochMs: number): Sighting | undefined {
  const callId = ({ attributes }: Element): number => Number(attributes["call-id"] ?? 0);
  const [latest] = history.children
    .filter((entry) => callId(entry) > 0)
    .sort((one, other) => callId(other) - callId(one));
  if (latest === undefined || recordedStatus(latest) === STATUS.cancelled) return undefined;

  const { id: resource = "", class: agentClass } = history.attributes;
  const { operation = "", interval, "op-status": status, "exit-reason": reason = "" } = latest.attributes;
  const rc = Number(latest.attributes["rc-code"]);
  // The third field of a transition key is the exit code that the scheduler expects.
  const expected = Number(latest.attributes["transition-key"]?.split(":")[2] ?? OCF.ok);
  const isProbe = operation === "monitor" && interval === "0";
  // The op-status "0" means that the agent has run to its end.
  const hasFailed = !isProbe && (status !== "0" || withoutDegradation(rc) !== expected);
  const role = hasFailed || status !== "0" ? "none" : roleAfter(operation, rc);
  if (role === undefined) return undefined;

  const failure = hasFailed ? `${operation} of ${resource} on ${node} failed${reason && ` (${reason})`}` : undefined;
  // The failure may be as old as the previous monitor, which has passed.
  const startEpochMs = Math.round(epochMs - Number(latest.attributes["exec-time"] ?? 0) - Number(interval ?? 0));
  return {
    resource,
    node,
    operation,
    role,
    failure,
    isProbe,
    isDevice: agentClass === "stonith",
    startEpochMs,
    epochMs,
  };
}
