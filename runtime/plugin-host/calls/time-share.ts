// Ends an invocation before the deadline of its call, so that an agent that hangs with a wrong password leaves time for
// the next attempt.

import { linkWait } from "../../os/clock.ts";
import { createController, LONGEST_TIMER_MS, resultWithin } from "../../os/deadline.ts";
import type { Attempt, Invocation } from "../../services/start-records/invocation.ts";

/** How long an aborted invocation gets to end. A script that ignores SIGTERM has been killed by then. */
const END_TIMEOUT_MS = 1_000;

/** Runs an invocation within its `timeShare` of the time until `endsMs`, the call's deadline by `performance.now()`. */
export async function withinShare(
  invocation: Invocation,
  signal: AbortSignal,
  endsMs: number,
  run: (invocation: Invocation, signal: AbortSignal, endsMs: number) => Promise<Attempt>,
): Promise<Attempt> {
  const { call, timeShare } = invocation;
  if (timeShare === undefined) return await run(invocation, signal, endsMs);

  const nowMs = performance.now();
  const timeoutMs = Math.min(Math.max(1, Math.round((endsMs - nowMs) * timeShare)), LONGEST_TIMER_MS);
  const controller = createController(signal);
  // Many agents derive from their timeout when to kill the service.
  const shortened = { ...call, timeoutMs, meta: { ...call.meta, timeout: `${timeoutMs}` } };
  const running = run({ ...invocation, call: shortened }, controller.signal, nowMs + timeoutMs);
  // Waits for the share, and for any time by which deadlines were postponed meanwhile.
  for (let leftMs = timeoutMs; leftMs > 0; ) {
    const extensionMs = linkWait.postpone(0);
    const attempt = await resultWithin(leftMs, running);
    if (attempt !== undefined) return attempt;
    leftMs = extensionMs();
  }

  const reason = `${call.resource.id} ${call.verb} did not end within ${timeoutMs} ms.`;
  controller.abort(new Error(reason));
  if (call.verb !== "monitor") await resultWithin(END_TIMEOUT_MS, running);
  return { outcome: { outcome: "timeout", reason } };
}
