// Registers one test per rule of a report. Under `systole conform`, the reports are collected instead.

import { describe, test } from "node:test";
import { formatFinding, type Rule } from "./finding.ts";
import { type ConformanceReport, type KitSetup, NotConforming } from "./report.ts";
import { CALL_RULES } from "./rules.ts";
import { formatAdvice, formatReason, formatSummary } from "./summary.ts";

/** Shared by all copies of the kit in a process. */
const COLLECTOR = Symbol.for("systole.conformance.reports");

/** `overrides` replace members of the test's setup. */
export type ReportMaker = (overrides?: KitSetup) => Promise<ConformanceReport>;

/** Makes the kits collect their reports instead of registering tests. */
export function collectReports(): ReportMaker[] {
  const makers: ReportMaker[] = [];
  Reflect.set(globalThis, COLLECTOR, makers);
  return makers;
}

export function registerReport(plugin: string, rules: Readonly<Record<string, Rule>>, make: ReportMaker): void {
  const collector: unknown = Reflect.get(globalThis, COLLECTOR);
  if (Array.isArray(collector)) {
    collector.push(make);
    return;
  }

  let pending: Promise<ConformanceReport> | undefined;
  describe(plugin, () => {
    const entries = Object.entries({ ...rules, ...CALL_RULES });
    for (const [at, [rule, { law }]] of entries.entries()) {
      test(`${rule}: ${law}`, async (t) => {
        pending ??= make();
        const report = await pending;
        if (at === entries.length - 1) for (const note of notesOf(report)) t.diagnostic(note);

        const verdict = report.verdicts.find((candidate) => candidate.rule === rule);
        if (verdict?.is === "broken") throw new NotConforming(verdict.finding);
        if (verdict?.is !== "kept") t.skip(`not checked: ${formatReason(verdict?.because ?? "no call has shown it")}`);
      });
    }
  });
}

function notesOf(report: ConformanceReport): string[] {
  const warnings = (report.warnings ?? []).map((finding) => `Warning: ${formatFinding(finding)}`);
  return [...formatAdvice(report), ...warnings, formatSummary(report)];
}
