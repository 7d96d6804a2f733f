// Processes that make no progress: frozen by a signal, or stuck in the kernel.

import {
  AgentError,
  backoff,
  exitsWithin,
  gracePeriodMs,
  inspectProcess,
  type LiveProcess,
  type ProcessContext,
  pollUntil,
} from "systole/sdk";
import type { Health } from "./http.ts";

/**
 * The health of a process that a signal has stopped. It fails only if it stays so for `timeoutMs`, because a core dump
 * stops a process briefly too.
 */
export async function frozenHealth(
  ctx: ProcessContext,
  what: string,
  { identity }: LiveProcess,
  timeoutMs: number,
): Promise<Health> {
  const problem = `A signal has frozen ${what} (pid ${identity.pid})`;
  const hasThawed = async () => {
    const now = await inspectProcess(ctx, identity.pid);
    return now?.identity.startTicks === identity.startTicks && !now.isFrozen;
  };

  if (!(await pollUntil(ctx, { interval: backoff(10, 500), timeoutMs }, hasThawed))) return { failed: `${problem}.` };
  return { state: "running", degraded: `${problem} for a while.` };
}

/**
 * Waits for a process from a pid file whose command line is unreadable. The pid may have been reused, so the process
 * gets no signal.
 */
export async function awaitExit(ctx: ProcessContext, target: LiveProcess): Promise<void> {
  if (await exitsWithin(ctx, target, gracePeriodMs(ctx))) return;
  throw new AgentError("generic", `Process ${target.identity.pid} does not exit. Check whether its storage hangs.`);
}
