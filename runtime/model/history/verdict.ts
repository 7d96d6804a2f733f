// The meaning of a single history entry.
// Source of the exit codes: OCF Resource Agent API 1.1, "Exit Status Codes".

import { type Entry, isProbe, STATUS } from "./entries.ts";

export const RESULT = {
  ok: 0,
  invalidParameter: 2,
  unimplemented: 3,
  insufficientPrivileges: 4,
  notInstalled: 5,
  notConfigured: 6,
  notRunning: 7,
  promoted: 8,
  failedPromoted: 9,
  degraded: 190,
  degradedPromoted: 191,
} as const;

/** unusable: a probe found that the agent cannot work on the node, and so cannot have started anything. */
export type Verdict = "pending" | "succeeded" | "unusable" | "failed";

/** Where a retry is pointless. */
export type Scope = "node" | "cluster";

const SCOPE_BY_RESULT: ReadonlyMap<number, Scope> = new Map([
  [RESULT.invalidParameter, "node"],
  [RESULT.unimplemented, "node"],
  [RESULT.insufficientPrivileges, "node"],
  [RESULT.notInstalled, "node"],
  [RESULT.notConfigured, "cluster"],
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
  return result === RESULT.degraded || result === RESULT.degradedPromoted;
}

/** The exit code, with a degraded service counted as a healthy one. */
export function plainResult({ result }: Entry): number {
  if (result === RESULT.degraded) return RESULT.ok;
  return result === RESULT.degradedPromoted ? RESULT.promoted : result;
}

/** An administrator may stop a resource that is not `managed` without making it fail. */
export function verdictOf(entry: Entry, managed: boolean): Verdict {
  if (entry.status === STATUS.pending) return "pending";

  const result = plainResult(entry);
  if (isProbe(entry) && isUnusable(entry)) return "unusable";
  if (!hasAnswered(entry)) return "failed";
  if (result === RESULT.notRunning && !managed) return "succeeded";
  if (isProbe(entry) && (result === RESULT.ok || result === RESULT.notRunning || result === RESULT.promoted)) {
    return "succeeded";
  }
  return result === (entry.expected ?? RESULT.ok) ? "succeeded" : "failed";
}

function isUnusable(entry: Entry): boolean {
  const { status, result } = entry;
  return status === STATUS.notInstalled || result === RESULT.notInstalled || result === RESULT.invalidParameter;
}

/** Undefined for a failure that a retry may cure. */
export function scopeOf(failure: Entry): Scope | undefined {
  if (!hasAnswered(failure)) return SCOPE_BY_STATUS.get(failure.status);
  // An agent can run a service without being able to monitor it.
  return failure.result === RESULT.unimplemented && failure.intervalMs > 0
    ? undefined
    : SCOPE_BY_RESULT.get(failure.result);
}
