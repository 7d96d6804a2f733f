// Waits until a daemon listens on its addresses and passes its health check.

import { AgentError } from "../errors.ts";
import { backoff } from "../poll.ts";
import { whyNotListening } from "./copies.ts";
import { addressesOf } from "./declarations.ts";
import { isProblem, MAX_TIMEOUT_MS, reportingTimeMs, whyNotServing } from "./findings.ts";
import { healthCheckOf } from "./health.ts";
import type { AnyDaemonSpec, DaemonContext } from "./spec.ts";

/** Polls are frequent during this first period of a start, and SLOW_POLL_MS apart afterwards. */
const FAST_POLL_PERIOD_MS = 1_000;
const SLOW_POLL_MS = 100;
/**
 * The timeout of the health check is the first of these values, and the second once a check has timed out. They are
 * short, because a starting program may never serve an early connection. Later checks get all the time that is left.
 */
const EARLY_TIMEOUTS_MS = [1_000, 4_000];

/** The delay before the next poll. It is short at first, because this wait is part of every failover. */
function delayAfter(waitedMs: number): number {
  return waitedMs < FAST_POLL_PERIOD_MS ? backoff(2, 8)(waitedMs) : SLOW_POLL_MS;
}

/** Throws if the daemon has exited. `goal` completes "before ..." in the message. */
async function requireAlive({ daemon }: DaemonContext, goal: string): Promise<void> {
  const { identity, ended = "It exited", leftBehind } = await daemon.adopt();
  if (identity !== undefined) return;

  const hint = leftBehind.length > 0 ? " It left processes behind: its command must keep it in the foreground." : "";
  throw new AgentError("generic", `${ended}, before ${goal}.${hint}`);
}

/** Rejects when the program exits, or with the last problem shortly before the deadline. */
export async function untilReady(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<void> {
  const check = healthCheckOf(spec, ctx);
  if (check === undefined && addressesOf(spec, ctx).length === 0) return;

  const reserveMs = reportingTimeMs(ctx.remainingMs());
  const leftMs = () => ctx.remainingMs() - reserveMs;
  let timeouts = 0;
  let lastProblem: string | undefined;
  for (let waitedMs = 0; leftMs() > delayAfter(waitedMs); waitedMs += delayAfter(waitedMs)) {
    await ctx.sleep(delayAfter(waitedMs));
    await requireAlive(ctx, check === undefined ? "it listened" : `${check.subject} answered`);

    const timeoutMs = Math.max(1, Math.min(EARLY_TIMEOUTS_MS[timeouts] ?? MAX_TIMEOUT_MS, Math.ceil(leftMs())));
    const finding = check === undefined ? "running" : await check.run(timeoutMs);
    if (typeof finding === "object" && "failed" in finding && finding.final)
      throw new AgentError("generic", finding.failed);
    if (isProblem(finding) && finding.symptom === "silent") timeouts += 1;

    // A passed check is not enough: the answer may have come from another server, so the daemon must hold its addresses
    // too.
    const problem = whyNotServing(finding) ?? (await whyNotListening(spec, ctx));
    if (problem === undefined) return;
    // A request that the deadline cut short is less informative than the previous one.
    if (lastProblem === undefined || leftMs() > 1) lastProblem = problem;
  }
  throw new AgentError("generic", `It did not become ready in time. Last result: ${lastProblem ?? "none"}`);
}
