// One operation of a resource from beginning to end where there is no executor: its own steps, each with a call of the agent.

import { setTimeout as wait } from "node:timers/promises";
import { nowMs as hostNowMs } from "../os/clock.ts";
import type { AgentCall, AgentOutcome } from "../services/calls.ts";
import { type Ending, endingOf } from "../services/executor/ocf.ts";
import { agentCall, Run } from "../services/executor/run.ts";
import type { Operation } from "../services/messages.ts";

/** Takes the steps until the operation has ended. `nowMs`: the clock by which its time is counted. */
export async function carryOut(
  operation: Operation,
  wasPromoted: boolean,
  perform: (call: AgentCall) => Promise<AgentOutcome>,
  nowMs: () => number = hostNowMs,
): Promise<Ending> {
  const run = new Run(operation, wasPromoted, nowMs());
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
    // The cluster goes on after a failed notification or reload. Who calls an agent alone wants to know.
    if (next.verb === "notify" || next.verb === "reload") return endingOf(outcome, false);
    next = run.outcome(outcome, nowMs());
  }
  return next.ending;
}
