// Rules for an operation's preconditions, and for the resource state that its result implies.

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import type { AgentOutcome, AgentVerb, DeviceOutcome } from "../calls.ts";
import type { Operation } from "../operation.ts";
import type { ExitStatus } from "./ocf.ts";
import type { Next } from "./run.ts";

const ACTIVE_CODES: readonly number[] = [OCF.ok, OCF.promoted, OCF.failedPromoted];

/** The operation was not started because the view is not primary. */
export const NOT_PRIMARY: ExitStatus = {
  rc: OCF.genericError,
  status: "cancelled",
  reason: "not started: this node is no longer in a primary view",
};

/**
 * The result of a start or promotion that was held until its timeout. If it waited for a view to form, it is only
 * cancelled. If it waited for a watchdog lease, it fails, or it would be planned on this node again and again.
 */
export function heldTooLong(obstacle: string | undefined): ExitStatus {
  return obstacle === undefined ? NOT_PRIMARY : { rc: OCF.genericError, status: "error", reason: obstacle };
}

/** An operation was cancelled before it ran, or a recurring one before its first result. */
export const ENDED_BEFORE: ExitStatus = {
  rc: OCF.genericError,
  status: "cancelled",
  reason: "ended before it had a first result",
};

/** The result of each action that the coordinator can cancel while it runs. */
export const ABORTED: ReadonlyMap<string, ExitStatus> = new Map([
  ["migrate_to", { rc: OCF.genericError, status: "error", reason: "aborted: the target is lost" }],
  ["start", { rc: OCF.unknown, status: "cancelled", reason: "the resource was stopped, changed or deleted" }],
]);

/**
 * The result of an operation that needs no call. Only fence devices have such operations: a start and a recurring
 * monitor check the device, and all others complete at once.
 */
export function immediateResult(operation: Operation): Next | undefined {
  if (operation.resource.class !== "stonith") return undefined;
  const { action, intervalMs } = operation;
  if (action === "start" || (action === "monitor" && intervalMs > 0)) return undefined;
  // A probe finds a device stopped until it is started in this incarnation.
  const rc = action === "monitor" ? OCF.notRunning : OCF.ok;
  return { next: "end", exit: { rc, status: "done", reason: "" } };
}

/** Translates the outcome of a device's check, so that its operation goes on like that of any resource. */
export function asAgentOutcome(outcome: DeviceOutcome): AgentOutcome {
  if (outcome.outcome === "error") return { outcome: "error", code: "generic", reason: outcome.reason };
  return outcome.outcome === "timeout" ? outcome : { outcome: "done" };
}

/** True if the resource counts as promoted after the operation. */
export function promotedAfter(before: boolean, operation: Operation, exit: ExitStatus): boolean {
  if (operation.action === "monitor") {
    const rc = withoutDegradation(exit.rc);
    if (rc === OCF.promoted || rc === OCF.failedPromoted) return true;
    return rc === OCF.ok || rc === OCF.notRunning ? false : before;
  }
  if (exit.rc !== OCF.ok) return before;
  if (operation.action === "promote") return true;
  return operation.action === "notify" ? before : false;
}

/** The verbs that can make a service run, or run as the primary. */
export const ACTIVATIONS: ReadonlySet<AgentVerb> = new Set(["start", "promote", "migrateFrom"]);

export function activates(operation: Operation, verb: AgentVerb): boolean {
  return operation.resource.class !== "stonith" && ACTIVATIONS.has(verb);
}

/** True if the resource may be running after the operation. */
export function activeAfter(before: boolean, operation: Operation, exit: ExitStatus): boolean {
  if (operation.resource.class === "stonith") return false;
  if (operation.action === "notify") return before;
  if (operation.action === "monitor") {
    if (exit.rc === OCF.notRunning) return false;
    return before || ACTIVE_CODES.includes(withoutDegradation(exit.rc));
  }
  // Only a successful stop or departure proves that nothing runs; a failed start may have left something.
  const isEnding = operation.action === "stop" || operation.action === "migrate_to";
  return !isEnding || exit.rc !== OCF.ok || exit.status !== "done";
}
