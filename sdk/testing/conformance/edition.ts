// Marks the scenarios that a later edition has added to older rules. The conformance rules come in numbered editions,
// and a test enforces only those up to the edition in its setup, so that an upgrade of Systole fails no test.

import { NotChecked, Violation } from "./finding.ts";
import { messageOf } from "./harness.ts";
import type { Check } from "./report.ts";

/**
 * Assigns a check to an edition. In a setup with an earlier edition, any violation or error of the check is only a
 * warning. Run it after all older checks, because it may disturb a plugin's module state.
 */
export function sinceEdition(edition: number, [rule, prove]: Check): Check {
  const rethrowWithEdition = (error: unknown): never => {
    if (error instanceof NotChecked) throw error;
    const violation = error instanceof Violation ? error : new Violation(rule, messageOf(error));
    violation.since = Math.max(violation.since, edition);
    throw violation;
  };
  return [rule, () => prove().catch(rethrowWithEdition)];
}
