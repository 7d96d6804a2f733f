// Interpretation of a monitor's outcome, alike for plugins and scripts.

import { given } from "../../kernel/objects.ts";
import { OCF, withoutDegradation } from "../../model/cib/ocf-codes.ts";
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

/** The agent has seen a service, healthy or not. */
export function hasFound(outcome: AgentOutcome): boolean {
  const reading = readingOf(outcome);
  return reading === "active" || reading === "failed";
}

export function withOutcome(attempt: Attempt, outcome: AgentOutcome): Attempt {
  const { notes, servedBy } = attempt.outcome;
  return { ...attempt, outcome: { ...outcome, ...given({ notes, servedBy }) } };
}

/** Many agents answer "stopped" when they cannot log in to their service, so that answer needs all secrets. */
export function withoutBlindStop(attempt: Attempt): Attempt {
  const { outcome, missingSecret } = attempt;
  if (missingSecret === undefined || readingOf(outcome) !== "stopped") return attempt;

  const reason = `It may still run here, although its monitor found nothing: ${missingSecret}`;
  return withOutcome(attempt, { outcome: "state", state: "failed", reason });
}

/** Turns a refusal that would count as "not running" into a failure. */
export function withoutRefusal(attempt: Attempt): Attempt {
  const { outcome } = attempt;
  if (!UNUSABLE.has(exitStatusOf(outcome, false).rc)) return attempt;

  const reason = `It may still run here, and its agent cannot work. ${outcome.reason ?? ""}`.trim();
  return withOutcome(attempt, { outcome: "error", code: "generic", reason });
}
