// The meaning of a single history entry (entries.ts): whether the operation succeeded, and where a failure rules out a
// retry.

import { isPlainState, OCF, withoutDegradation } from "../cib/ocf-codes.ts";
import { type Entry, isAssumed, isCancelledStart, isProbe, STATUS } from "./entries.ts";

/**
 * unusable: a probe found that the agent cannot work on the node, and so cannot have started anything.
 * unknown: a probe could not tell, on a node that has not started the resource.
 * cancelled: the cluster has broken off a start.
 */
export type Verdict = "pending" | "succeeded" | "cancelled" | "unusable" | "unknown" | "failed";

/** Where a failure makes a retry pointless: on its node, or on all nodes. */
export type Scope = "node" | "cluster";

const SCOPE_BY_RESULT: ReadonlyMap<number, Scope> = new Map([
  [OCF.invalidParameter, "node"],
  [OCF.unimplemented, "node"],
  [OCF.insufficientPrivileges, "node"],
  [OCF.notInstalled, "node"],
  [OCF.notConfigured, "cluster"],
]);

const SCOPE_BY_STATUS: ReadonlyMap<number, Scope> = new Map([
  [STATUS.hardError, "node"],
  [STATUS.fatalError, "cluster"],
  [STATUS.notInstalled, "node"],
  [STATUS.noFenceDevice, "node"],
  [STATUS.noSecrets, "node"],
]);

/** Whether the exit code is the agent's own. Old releases recorded every unexpected one with the status "error". */
export function hasAnswered({ status }: Entry): boolean {
  return status === STATUS.done || status === STATUS.error;
}

export function isDegraded({ result }: Entry): boolean {
  return result === OCF.degraded || result === OCF.degradedPromoted;
}

/** The exit code, with a degraded service counted as a healthy one. */
export function plainResult({ result }: Entry): number {
  return withoutDegradation(result);
}

/**
 * What an entry's result means. A result succeeds if it is the exit code that the plan expected, with two additions:
 * - A probe only asks for the state, so running, stopped and promoted all succeed.
 * - If the resource is not `managed`, "not running" succeeds, because an administrator may stop it.
 * An operation without an exit code of its agent, as after a timeout, has failed.
 */
export function verdictOf(entry: Entry, managed: boolean): Verdict {
  if (entry.status === STATUS.pending) return "pending";
  if (isCancelledStart(entry)) return "cancelled";

  const result = plainResult(entry);
  if (result === OCF.unknown && isAssumed(entry)) return "unknown";
  if (isProbe(entry) && isUnusable(entry)) return "unusable";
  if (!hasAnswered(entry)) return "failed";
  if (result === OCF.notRunning && !managed) return "succeeded";
  if (isProbe(entry) && isPlainState(result)) return "succeeded";
  return result === (entry.expected ?? OCF.ok) ? "succeeded" : "failed";
}

function isUnusable(entry: Entry): boolean {
  const { status, result } = entry;
  return status === STATUS.notInstalled || result === OCF.notInstalled || result === OCF.invalidParameter;
}

/** Where a retry of a failed operation is pointless. Undefined for a failure that a retry may cure. */
export function scopeOf(failure: Entry): Scope | undefined {
  if (!hasAnswered(failure)) return SCOPE_BY_STATUS.get(failure.status);
  // An agent can run a service without being able to monitor it.
  return failure.result === OCF.unimplemented && failure.intervalMs > 0
    ? undefined
    : SCOPE_BY_RESULT.get(failure.result);
}
