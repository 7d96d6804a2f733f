// Decides the result of a monitor whose agent answers that it cannot tell the state. In general, the last known state
// is assumed:
//
//   last known state   operation          result                                              after `unknown-timeout`
//   running, promoted  any monitor        that state, degraded                                failed
//   failed             any monitor        failed                                              failed
//   none               probe              unknown: the scheduler starts and promotes no copy  the same
//   none               recurring monitor  what the plan expects                               failed, if it should run
//
// `unknown-timeout` applies only where the service should run. A failure on a standby would count as a second copy, and
// the cluster would stop the healthy one and fence the standby on a guess. Only an operator, with
// `systole resource release`, can declare that nothing runs there.
//
// The history marks these results, and the executor repeats such a probe. A read-back is no monitor operation: it goes
// on until it gets a state.

import { OCF } from "../../model/cib/ocf-codes.ts";
import { UNKNOWN_TIMEOUT, unknownText } from "../../model/history/unknown-state.ts";
import type { AgentOutcome } from "../calls.ts";
import { isProbeOperation, type Operation } from "../operation.ts";
import type { ExecutorConfig } from "./contract.ts";
import { expectedRc, UNKNOWN_NOTE } from "./history.ts";
import { stateCode } from "./ocf.ts";
import type { ResourceState } from "./resource-state.ts";

/**
 * `systole resource release` is followed by a probe, unless the resource is deleted. A probe that begins within this
 * time after the release counts as that probe.
 */
const RELEASE_MS = 60_000;

type UnknownAnswer = Extract<AgentOutcome, { outcome: "unknown" }>;

export function isUnknownAnswer(outcome: AgentOutcome): outcome is UnknownAnswer {
  return outcome.outcome === "unknown" && outcome.isAnswer === true;
}

/**
 * Replaces a monitor's answer "cannot tell" by an exit code, as the table above says, and notes in the resource's state
 * that the result is assumed. Returns any other outcome unchanged.
 */
export function judgeOutcome(
  outcome: AgentOutcome,
  resource: ResourceState,
  nowMs: number,
  timeoutOf: ExecutorConfig["unknownTimeoutMs"],
): AgentOutcome {
  const { running } = resource;
  if (outcome.outcome === "state") resource.unknownSinceMs = undefined;
  if (!isUnknownAnswer(outcome) || running?.run.operation.action !== "monitor") return outcome;

  const { reason, lastState, isAnswer: _, ...notes } = outcome;
  const { operation } = running.run;
  const shouldRun = lastState !== undefined || expectedRc(operation) !== OCF.notRunning;
  const isReleased = running.run.startedMs - (resource.releasedMs ?? Number.NEGATIVE_INFINITY) < RELEASE_MS;

  // The operator has declared that nothing runs. From a probe, this code means "not running", and bans the resource
  // from the node until a cleanup.
  if (isReleased && !shouldRun && isProbeOperation(operation))
    return { ...notes, outcome: "exit", code: OCF.invalidParameter, reason: unknownText(reason) };

  if (shouldRun) resource.unknownSinceMs ??= nowMs;

  const elapsedMs = nowMs - (resource.unknownSinceMs ?? nowMs);
  const timeoutMs = timeoutOf?.(resource.id) ?? 0;
  const hasExpired = shouldRun && timeoutMs > 0 && elapsedMs >= timeoutMs;
  if (hasExpired || lastState === "failed") {
    const expiry = `Its monitor could not tell for ${Math.round(elapsedMs / 1000)} s (${UNKNOWN_TIMEOUT}): ${reason}`;
    const code = stateCode("failed", resource.promoted || lastState === "promoted");
    return { ...notes, outcome: "exit", code, reason: hasExpired ? expiry : unknownText(reason) };
  }

  running.isAssumed = true;
  const code = assumedCode(lastState, operation);
  return { ...notes, outcome: "exit", code, reason: unknownText(reason) };
}

function assumedCode(lastState: "running" | "promoted" | undefined, operation: Operation): number {
  if (lastState === undefined && isProbeOperation(operation)) return OCF.unknown;

  const code = lastState === undefined ? expectedRc(operation) : stateCode(lastState, false);
  if (code === OCF.promoted) return OCF.degradedPromoted;
  return code === OCF.ok ? OCF.degraded : code;
}

export function asAssumed(operation: Operation): Operation {
  return { ...operation, meta: { ...operation.meta, [UNKNOWN_NOTE]: "true" } };
}
