// The text of a conformance report, for both kits and for tests.

import { formatFinding } from "./finding.ts";
import type { ConformanceReport, Verdict } from "./report.ts";

/** Spells out the `because` of a verdict, which may be only the id of a rule. */
export function formatReason(because: string): string {
  return because.includes(" ") ? because : `${because} has failed`;
}

export function formatSummary({ plugin, verdicts }: ConformanceReport): string {
  const count = (kind: Verdict["is"]): number => verdicts.filter(({ is }) => is === kind).length;
  return `${plugin}: ${count("kept")} passed, ${count("broken")} failed, ${count("unchecked")} not checked.`;
}

/** Without the advice that repeats why a rule was not checked. */
export function formatAdvice({ verdicts, advice = [] }: ConformanceReport): string[] {
  return advice
    .filter((text) => !verdicts.some((verdict) => verdict.is === "unchecked" && text.endsWith(verdict.because)))
    .map((text) => `Advice: ${text}`);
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
