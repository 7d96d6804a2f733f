// Marks the scenarios that a later edition has added to older rules.

import { NotChecked, Violation } from "./finding.ts";
import { messageOf } from "./harness.ts";
import type { Check } from "./report.ts";

/**
 * Whatever the check finds, or breaks in a fake world, only warns before that edition. Run it after all older checks,
 * because it may disturb a plugin's module state.
 */
export function sinceEdition(edition: number, [rule, prove]: Check): Check {
  const mark = (error: unknown): never => {
    if (error instanceof NotChecked) throw error;
    const violation = error instanceof Violation ? error : new Violation(rule, messageOf(error));
    violation.since = Math.max(violation.since, edition);
    throw violation;
  };
  return [rule, () => prove().catch(mark)];
}
