// Observes and terminates a process that another program has started, such as a container's.

import type { BaseContext, Processes } from "../context.ts";
import { AgentError } from "../errors.ts";
import { backoff, pollUntil } from "../poll.ts";
import type { LiveProcess } from "./types.ts";

/**
 * The share of a stop's time that the service gets to exit. The rest is kept for killing it, because a stop that times
 * out gets the node fenced.
 */
export const GRACE_SHARE = 0.8;
/** The grace period in a call without a deadline. */
const MAX_GRACE_MS = 86_400_000;

/** The `ctx` of a plugin with `permissions.processes`. */
export type ProcessContext = BaseContext<unknown> & { readonly processes: Processes };

/** How long a stop can wait for a service to exit: 80% of the call's remaining time, and at most `maxMs`. */
export function gracePeriodMs(ctx: Pick<BaseContext<unknown>, "remainingMs">, maxMs = MAX_GRACE_MS): number {
  return Math.floor(Math.min(maxMs, ctx.remainingMs() * GRACE_SHARE));
}

/**
 * Describes the process with this pid. Undefined if all its threads have exited, or the number is not a pid. Needs
 * `"pid *"` in `permissions.processes`.
 */
export async function inspectProcess({ processes }: ProcessContext, pid: number): Promise<LiveProcess | undefined> {
  if (!Number.isSafeInteger(pid) || pid <= 0) return undefined;
  return await processes.inspect(pid);
}

/** Whether all threads of the process exit within this time. */
export function exitsWithin(ctx: ProcessContext, { identity }: LiveProcess, timeoutMs: number): Promise<boolean> {
  const isGone = async () => (await ctx.processes.find({ identities: [identity] })).length === 0;
  return pollUntil(ctx, { interval: backoff(10, 500), timeoutMs }, isGone);
}

/** Sends SIGTERM to a process that this call has inspected, and SIGKILL after `graceMs`. Rejects unless it exits. */
export async function terminateProcess(ctx: ProcessContext, target: LiveProcess, graceMs: number): Promise<void> {
  await ctx.processes.signal(target.identity, "SIGTERM");
  if (await exitsWithin(ctx, target, target.isFrozen ? 0 : graceMs)) return;

  await ctx.processes.kill([target.identity]);
  if (await exitsWithin(ctx, target, gracePeriodMs(ctx))) return;
  throw new AgentError("generic", `Process ${target.identity.pid} survives SIGKILL. Check whether its storage hangs.`);
}
