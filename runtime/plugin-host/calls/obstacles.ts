// Finds out why an agent could not do its work: whether only that agent is at fault, the whole node is broken, or the
// node is short of tasks, memory or file descriptors (os/shortages.ts).

import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { unknownReport } from "../../model/history/unknown-state.ts";
import { LONGEST_TIMER_MS, resultWithin } from "../../os/deadline.ts";
import { systemCode } from "../../os/errors.ts";
import { runTool } from "../../os/programs/run.ts";
import { noteFailedCall, observeShortages } from "../../os/shortages.ts";
import { exitStatusOf } from "../../services/executor/ocf.ts";
import type { Attempt } from "../../services/start-records/invocation.ts";
import { hasSucceeded, readingOf, withOutcome } from "../../services/start-records/readings.ts";
import { failureOutcome } from "./plugin-agents.ts";

/** The system's codes for disk errors, and for a file system that hangs. */
const FAULTS_OF_NODE = /\b(EIO|EROFS|EUCLEAN|ESTALE|EAGAIN)\b/;
/** Far longer than a shell needs on a busy machine, and well within a monitor's usual timeout. */
const SHELL_TIMEOUT_MS = 5_000;
/** How long before its deadline a monitor is given up in a shortage. At the deadline, the executor would fail it. */
const GIVE_UP_LEAD_MS = 500;

/**
 * Whether the node is broken, given the `reason` why an agent did not run. A sandbox that cannot start reports no
 * system code, so a shell pipeline is tried too.
 */
export async function isNodeBroken(reason: string, callSignal: AbortSignal): Promise<boolean> {
  if (FAULTS_OF_NODE.test(reason)) return true;

  return await runTool(["/bin/sh", "-c", ": | :"], { timeoutMs: SHELL_TIMEOUT_MS }, { signal: callSignal }).then(
    () => false,
    // A container may have no shell.
    (error: unknown) => !(error instanceof Error && systemCode(error.cause) === "ENOENT"),
  );
}

export interface Monitoring {
  readonly run: () => Promise<Attempt>;
  /** Whether the host itself knows that the service has ended. */
  readonly hasDied: () => Promise<boolean>;
  readonly wasPromoted: boolean;
  readonly signal: AbortSignal;
  /** The deadline, by `performance.now()`. */
  readonly endsMs: number;
}

/**
 * Runs a monitor. During a shortage, only an answer that finds the service in its last role counts. Any other becomes
 * "cannot tell", because an agent that could not start a program may fail, hang, or read "stopped".
 */
export async function monitorThroughShortage(monitoring: Monitoring): Promise<Attempt> {
  const { wasPromoted, signal, endsMs } = monitoring;
  const shortage = observeShortages();
  const running = monitoring.run().catch((error: unknown): Attempt => {
    noteFailedCall(error);
    return { outcome: failureOutcome(error) };
  });

  const leftMs = endsMs - performance.now();
  const early = await resultWithin(Math.min(Math.max(leftMs - GIVE_UP_LEAD_MS, leftMs / 2), LONGEST_TIMER_MS), running);
  const isGivenUp = early === undefined && shortage() !== undefined;
  const attempt: Attempt = isGivenUp
    ? { outcome: { outcome: "timeout", reason: "Its monitor did not end in time." } }
    : await running;
  if (signal.aborted || findsLastRole(attempt, wasPromoted)) return attempt;

  const reason = shortage();
  if (reason === undefined || (await isSeenDead(monitoring))) return attempt;
  const unknown = withOutcome(attempt, { outcome: "unknown", reason, isAnswer: true });
  return { ...unknown, report: unknownReport(reason), obstacle: "shortage" };
}

/**
 * Runs a stop or a demotion. If it fails during a shortage, it counts as not having reached the agent, and so is repeated
 * until its timeout. Otherwise one refused fork would get the node fenced.
 */
export async function endThroughShortage(run: () => Promise<Attempt>): Promise<Attempt> {
  const shortage = observeShortages();
  const attempt = await run();
  return hasSucceeded(attempt) || shortage() === undefined ? attempt : { ...attempt, obstacle: "shortage" };
}

function findsLastRole({ outcome, obstacle }: Attempt, wasPromoted: boolean): boolean {
  if (obstacle !== undefined || readingOf(outcome) !== "active") return false;
  return !wasPromoted || withoutDegradation(exitStatusOf(outcome, false).rc) === OCF.promoted;
}

/** Without a free descriptor, every process seems to be gone. So a shortage during this look voids it too. */
async function isSeenDead({ hasDied }: Monitoring): Promise<boolean> {
  const shortage = observeShortages();
  return (await hasDied().catch(() => false)) && shortage() === undefined;
}
