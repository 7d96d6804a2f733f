// Interpretation of a monitor's outcome, alike for plugins and scripts.

import { given } from "../../kernel/objects.ts";
import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
import { UNREADABLE } from "../../model/history/stop-rules.ts";
import { UNSTARTABLE } from "../../model/records/resource-report.ts";
import type { AgentOutcome } from "../calls.ts";
import { exitStatusOf } from "../executor/ocf.ts";
import type { Attempt } from "./invocation.ts";

/**
 * The OCF exit codes for wrong arguments and for a missing program. The scheduler takes a probe with either as "not
 * running".
 */
const UNUSABLE: ReadonlySet<number> = new Set([OCF.invalidParameter, OCF.notInstalled]);

/** `failed` is the agent's own verdict. `unknown`: it gave none. */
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

export function withOutcome(attempt: Attempt, outcome: AgentOutcome): Attempt {
  const { notes, servedBy } = attempt.outcome;
  return { ...attempt, outcome: { ...outcome, ...given({ notes, servedBy }) } };
}

/** Reports a running service as degraded, because only its record keeps it manageable. */
export function asUnstartable<Result extends Attempt>(attempt: Result, problem: string | undefined): Result {
  if (problem === undefined || readingOf(attempt.outcome) !== "active") return attempt;

  const degraded = `${UNSTARTABLE} ${problem} ${attempt.report?.degraded ?? ""}`.trim();
  return { ...attempt, report: { ...attempt.report, degraded } };
}

/** An exit code that means "degraded" gives a report too, because the alerts follow the reports. */
export function withExitReport(attempt: Attempt): Attempt {
  const { outcome, report } = attempt;
  if (outcome.outcome !== "exit" || withoutDegradation(outcome.code) === outcome.code) return attempt;
  return { ...attempt, report: { degraded: outcome.reason, ...report } };
}

/** Marks a probe in which the agent gave no verdict. A refusal that would count as "not running" becomes a failure. */
export function withoutRefusal(attempt: Attempt): Attempt {
  const { outcome } = attempt;
  const reason = `${UNREADABLE} ${outcome.reason ?? ""}`.trim();
  if (!UNUSABLE.has(exitStatusOf(outcome, false).rc)) {
    const isUnanswered = outcome.outcome === "error" && attempt.obstacle === undefined && !("isStarting" in outcome);
    return isUnanswered ? withOutcome(attempt, { ...outcome, reason }) : attempt;
  }

  return withOutcome(attempt, { outcome: "error", code: "generic", reason });
}
