// Makes a report into tests, one for each rule. When `systole conform` loads an author's test file, it takes the reports instead.

import { describe, test } from "node:test";
import type { Rule } from "./finding.ts";
import { type ConformanceReport, NotConforming } from "./report.ts";
import { CALL_RULES } from "./rules.ts";

/** Where `systole conform` waits for reports: every copy of this kit finds the same. */
const COLLECTOR = Symbol.for("systole.conformance.reports");

/** What is handed over. */
export type ReportMaker = () => Promise<ConformanceReport>;

/** From now on, kits hand their reports over and make no tests. */
export function collectReports(): ReportMaker[] {
  const makers: ReportMaker[] = [];
  Reflect.set(globalThis, COLLECTOR, makers);
  return makers;
}

/** One test for each rule. */
export function registerReport(plugin: string, rules: Readonly<Record<string, Rule>>, make: ReportMaker): void {
  const collector: unknown = Reflect.get(globalThis, COLLECTOR);
  if (Array.isArray(collector)) {
    collector.push(make);
    return;
  }
  let report: Promise<ConformanceReport> | undefined;
  describe(plugin, () => {
    for (const [at, [rule, { law }]] of Object.entries({ ...rules, ...CALL_RULES }).entries()) {
      test(`${rule}: ${law}`, async (t) => {
        report ??= make();
        const { verdicts, advice = [] } = await report;
        if (at === 0) for (const text of advice) t.diagnostic(`Advice: ${text}`);
        const verdict = verdicts.find((one) => one.rule === rule);
        if (verdict?.is === "broken") throw new NotConforming(verdict.finding);
        if (verdict?.is === "unchecked") t.skip(`not checked, because ${verdict.because} is broken`);
      });
    }
  });
}
