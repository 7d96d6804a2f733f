// Registers one test per rule of a report. Under `systole conform`, the reports are collected instead.

import { describe, test } from "node:test";
import type { Rule } from "./finding.ts";
import { type ConformanceReport, NotConforming } from "./report.ts";
import { CALL_RULES } from "./rules.ts";

/** Shared by all copies of the kit in a process. */
const COLLECTOR = Symbol.for("systole.conformance.reports");

export type ReportMaker = () => Promise<ConformanceReport>;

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
