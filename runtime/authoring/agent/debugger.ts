// Support for `agent run --inspect`: suspends the timeouts of calls, so that they can wait at a breakpoint.

import { nowMs } from "../../os/clock.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";

type Perform = (call: AgentCall) => Promise<AgentOutcome>;

/** Wraps `perform` so that calls have no timeout, and returns a clock that stands still during them. */
export function withoutTimeouts(perform: Perform): { readonly perform: Perform; readonly nowMs: () => number } {
  let inCallsMs = 0;
  return {
    async perform(call) {
      const beganMs = nowMs();
      const outcome = await perform({ ...call, timeoutMs: Number.POSITIVE_INFINITY });
      inCallsMs += nowMs() - beganMs;
      return outcome;
    },
    nowMs: () => nowMs() - inCallsMs,
  };
}
