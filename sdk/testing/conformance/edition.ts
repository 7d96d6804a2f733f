// Marks the scenarios that edition 2 has added to older rules.

import { NotChecked, Violation } from "./finding.ts";
import { messageOf } from "./harness.ts";
import type { Check } from "./report.ts";

/**
 * Whatever the check finds, or breaks in a fake world, only warns in edition 1. Run it after all older checks, because
 * it may disturb a plugin's module state.
 */
export function sinceEdition2([rule, prove]: Check): Check {
  const mark = (error: unknown): never => {
    if (error instanceof NotChecked) throw error;
    const violation = error instanceof Violation ? error : new Violation(rule, messageOf(error));
    violation.since = 2;
    throw violation;
  };
  return [rule, () => prove().catch(mark)];
}
