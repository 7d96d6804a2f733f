// Registers one test per rule of a report. Under `systole conform`, the reports are collected instead.

import { describe, test } from "node:test";
import type { Rule } from "./finding.ts";
import { type ConformanceReport, type KitSetup, NotConforming } from "./report.ts";
import { CALL_RULES } from "./rules.ts";
import { formatNotes, formatReason } from "./summary.ts";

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
        if (at === entries.length - 1) for (const note of formatNotes(report)) t.diagnostic(note);

        const verdict = report.verdicts.find((candidate) => candidate.rule === rule);
        if (verdict?.is === "broken") throw new NotConforming(verdict.finding);
        if (verdict?.is === "kept") return;

        const reason = `not checked: ${formatReason(verdict?.because ?? "no call has shown it")}`;
        t.skip(reason);
        // Deno shows a test that skips itself as passed, without the reason.
        if ("deno" in process.versions) t.diagnostic(reason);
      });
    }
  });
}
