// Runs one resource operation to completion without an executor.

import { setTimeout as wait } from "node:timers/promises";
import { OCF } from "../model/cib/ocf-codes.ts";
import { unknownText } from "../model/history/unknown-state.ts";
import { nowMs as hostNowMs } from "../os/clock.ts";
import type { AgentCall, AgentOutcome } from "../services/calls.ts";
import { type ExitStatus, exitStatusOf } from "../services/executor/ocf.ts";
import { agentCall, OperationRun } from "../services/executor/run.ts";
import { isUnknownAnswer } from "../services/executor/unknown-states.ts";
import type { Operation } from "../services/operation.ts";

/**
 * Makes the calls that the executor would make for the operation, such as a start and the monitors that verify it.
 * `OperationRun` decides each step, and `perform` calls the agent.
 */
export async function runOperation(
  operation: Operation,
  wasPromoted: boolean,
  perform: (call: AgentCall) => Promise<AgentOutcome>,
  nowMs: () => number = hostNowMs,
): Promise<ExitStatus> {
  const run = new OperationRun(operation, wasPromoted, nowMs());
  let calls = 0;
  let next = run.begin(undefined, nowMs());
  while (next.next !== "end") {
    if (next.next === "pause") {
      await wait(Math.max(0, Math.min(next.untilMs, run.deadlineMs) - nowMs()));
      if (nowMs() >= run.deadlineMs) return run.expire(nowMs());
      next = run.resume(nowMs());
      continue;
    }
    calls += 1;
    const outcome = await perform(agentCall(calls, operation, next.verb, next.timeoutMs));
    // The cluster ignores a failed notification or reload, but a user who runs the agent alone needs to see it.
    if (next.verb === "notify" || next.verb === "reload") return exitStatusOf(outcome, false);
    // Without a cluster, there is no last state to keep.
    if (operation.action === "monitor" && isUnknownAnswer(outcome))
      return { rc: OCF.genericError, status: "done", reason: unknownText(outcome.reason) };
    next = run.outcome(outcome, nowMs());
  }
  return next.exit;
}
