// Support for `agent run --inspect`: prints how to attach a debugger, and suspends the timeouts of calls.

import { nowMs } from "../../os/clock.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import type { CliIo } from "../io.ts";

type Perform = (call: AgentCall) => Promise<AgentOutcome>;

/** `address` has the form ws://127.0.0.1:9229/... */
export function printDebuggerAddress(io: CliIo, address: string): void {
  const { host, port } = new URL(address);
  io.err(
    [
      `Waiting for a debugger at ${address}`,
      `  Chrome:  open chrome://inspect and choose the process at ${host}.`,
      `  VS Code: start { "type": "node", "request": "attach", "port": ${port} } from launch.json.`,
      "It stops when the agent is loaded. Set your breakpoints, then continue. Timeouts are disabled; press Ctrl-C to exit.",
      "For the debugger, the agent runs without bubblewrap. As long as it runs, every program on this machine can debug it.\n",
    ].join("\n"),
  );
}

/** Calls without a timeout, and a clock that stops during them. */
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
