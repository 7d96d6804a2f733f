// Ends an invocation (one run of an agent) before the deadline of its call. After a password has changed, a call may
// try several values in turn, and an agent that hangs with the wrong one must leave time for the next.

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
  // Waits for the share. On a remote node, deadlines are postponed while the link to the cluster is broken
  // (`linkWait`), so the time by which that has happened meanwhile is waited for too.
  for (let leftMs = timeoutMs; leftMs > 0; ) {
    const extensionMs = linkWait.postpone(0);
    const attempt = await resultWithin(leftMs, running);
    if (attempt !== undefined) return attempt;
    leftMs = extensionMs();
  }

  const reason = `${call.resource.id} ${call.verb} did not end within ${timeoutMs} ms.`;
  controller.abort(new Error(reason));
  // Any verb but a monitor changes the service, so it gets time to end before the next attempt begins.
  if (call.verb !== "monitor") await resultWithin(END_TIMEOUT_MS, running);
  return { outcome: { outcome: "timeout", reason } };
}
