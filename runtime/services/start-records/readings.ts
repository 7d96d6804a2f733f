// Interpretation of a monitor's outcome, alike for plugins and scripts.

import { given } from "../../kernel/objects.ts";
import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { DOUBT_TEXTS } from "../../model/history/doubts.ts";
import { type DegradationCause, UNSTARTABLE, withDegradation } from "../../model/records/resource-report.ts";
import type { AgentOutcome } from "../calls.ts";
import { exitStatusOf } from "../executor/ocf.ts";
import type { Attempt } from "./invocation.ts";

/**
 * The OCF exit codes for wrong arguments and for a missing program. The scheduler takes a probe with either as "not
 * running".
 */
const UNUSABLE: ReadonlySet<number> = new Set([OCF.invalidParameter, OCF.notInstalled]);

/** What a monitor has found. "failed" is the agent's own verdict, and "unknown" means that it gave none. */
export type Reading = "active" | "stopped" | "failed" | "unknown";

export function readingOf(outcome: AgentOutcome): Reading {
  if (outcome.outcome !== "state" && outcome.outcome !== "exit") return "unknown";

  const rc = withoutDegradation(exitStatusOf(outcome, false).rc);
  if (rc === OCF.ok || rc === OCF.promoted) return "active";
  return rc === OCF.notRunning ? "stopped" : "failed";
}

export function hasSucceeded({ outcome }: Attempt): boolean {
  return outcome.outcome === "done" || (outcome.outcome === "exit" && outcome.code === OCF.ok);
}

/** Replaces the attempt's outcome, but keeps its notes and the agent that served it. */
export function withOutcome(attempt: Attempt, outcome: AgentOutcome): Attempt {
  const { notes, servedBy } = attempt.outcome;
  return { ...attempt, outcome: { ...outcome, ...given({ notes, servedBy }) } };
}

/**
 * Reports a running service as degraded if `problem` would prevent its next start. Such a service can still be
 * monitored and stopped, but only with what its start record has kept.
 */
export function asUnstartable<Result extends Attempt>(
  attempt: Result,
  problem: string | undefined,
  ...causes: DegradationCause[]
): Result {
  if (problem === undefined || readingOf(attempt.outcome) !== "active") return attempt;

  return { ...attempt, report: withDegradation(attempt.report, `${UNSTARTABLE} ${problem}`, "unstartable", ...causes) };
}

/** Adds a report if the exit code means "degraded", because alerts follow the reports and not the exit codes. */
export function withExitReport(attempt: Attempt): Attempt {
  const { outcome, report } = attempt;
  if (outcome.outcome !== "exit" || withoutDegradation(outcome.code) === outcome.code) return attempt;

  const degradedBy = outcome.doubt === "uncallable" ? [outcome.doubt] : undefined;
  return { ...attempt, report: { degraded: outcome.reason, ...given({ degradedBy }), ...report } };
}

/**
 * Adjusts the probe of a recorded service if the agent gave no verdict: marks it as unreadable, and turns a
 * refusal that would count as "not running" into a failure.
 */
export function withoutRefusal(attempt: Attempt): Attempt {
  const { outcome } = attempt;
  const unreadable = {
    doubt: "unreadable",
    reason: `${DOUBT_TEXTS.unreadable} ${outcome.reason ?? ""}`.trim(),
  } as const;
  if (!UNUSABLE.has(exitStatusOf(outcome, false).rc)) {
    const isUnanswered = outcome.outcome === "error" && attempt.obstacle === undefined && !("isStarting" in outcome);
    return isUnanswered ? withOutcome(attempt, { ...outcome, ...unreadable }) : attempt;
  }

  return withOutcome(attempt, { outcome: "error", code: "generic", ...unreadable });
}
