// The text of a conformance report, for both kits and for tests.

import { formatFinding } from "./finding.ts";
import type { ConformanceReport, Verdict } from "./report.ts";

/** Spells out the `because` of a verdict, which may be only the id of a rule. */
export function formatReason(because: string): string {
  return because.includes(" ") ? because : `${because} has failed`;
}

function formatSummary({ plugin, verdicts }: ConformanceReport): string {
  const count = (kind: Verdict["is"]): number => verdicts.filter(({ is }) => is === kind).length;
  return `${plugin}: ${count("kept")} passed, ${count("broken")} failed, ${count("unchecked")} not checked.`;
}

/**
 * The advice of a report, without the notes that only repeat why a rule was not checked. Advice about a probable
 * mistake is always shown.
 */
function formatAdvice({ verdicts, advice = [] }: ConformanceReport): string[] {
  const reasons = verdicts.flatMap((verdict) => (verdict.is === "unchecked" ? verdict.because : []));
  return advice
    .filter((text) => !reasons.some((reason) => text !== reason && text.endsWith(reason)))
    .map((text) => `Advice: ${text}`);
}

/** What a test prints after its rules. */
export function formatNotes(report: ConformanceReport): string[] {
  return [...formatAdvice(report), formatSummary(report)];
}

export function formatReport(report: ConformanceReport): string {
  const findings: string[] = [];
  const byReason = new Map<string, string[]>();
  for (const verdict of report.verdicts) {
    if (verdict.is === "broken") findings.push(formatFinding(verdict.finding));
    if (verdict.is === "unchecked")
      byReason.set(verdict.because, [...(byReason.get(verdict.because) ?? []), verdict.rule]);
  }

  const unchecked = [...byReason].map(([because, rules]) => `  ${rules.join(", ")}: ${formatReason(because)}`);
  return [
    ...(unchecked.length === 0 ? [] : [["Not checked:", ...unchecked].join("\n")]),
    ...formatAdvice(report),
    ...findings,
    formatSummary(report),
  ].join("\n\n");
}
