// The texts of a test run, and its verdict.

import { relative } from "node:path";
import { oneLine } from "../../runtime/model/one-line.ts";
import { LEFT_TO_FULL_RUN } from "../runs.ts";
import type { TestRecord } from "./records.ts";
import type { JobResult } from "./run-job.ts";

const SLOWEST_SHOWN = 5;
const REASON_CHARACTERS = 400;

export interface SkipPolicy {
  /** A skip fails the run, unless no installation could help. */
  readonly requireAll: boolean;
  /** Whether ../shared is beside the checkout. */
  readonly hasShared: boolean;
}

const seconds = (ms: number): string => (ms / 1_000).toFixed(1);

/** One line of progress, followed by the job's failures. */
export function jobText({ job, records, elapsedMs, cpuMs, logs }: JobResult): string {
  const times = `${seconds(elapsedMs).padStart(6)} s ${seconds(cpuMs).padStart(6)} s CPU`;
  if (logs === undefined) return `ok     ${times}  ${job.name}`;

  const failures = records
    .filter(({ outcome }) => outcome === "failed")
    .map(({ file, name, text = "" }) => `\n  ${file}: ${name}\n${text.replace(/^/gm, "    ")}\n`);
  return `FAILED ${times}  ${job.name}\n${failures.join("")}\n  Output and logs: ${relative(".", logs)}\n`;
}

/** The elapsed time of each test, and the CPU time of each job, separated by tabs. */
export function timesTable(results: readonly JobResult[]): string {
  const rows = results.flatMap(({ job, records, elapsedMs, cpuMs }) => [
    [seconds(elapsedMs), seconds(cpuMs), job.name, ""],
    ...records.flatMap(({ durationMs, file, name }) => (durationMs ? [[seconds(durationMs), "", file, name]] : [])),
  ]);
  return [["elapsed s", "CPU s", "file", "test"], ...rows].map((row) => `${row.join("\t")}\n`).join("");
}

function isAllowedSkip({ text = "" }: TestRecord, { requireAll, hasShared }: SkipPolicy): boolean {
  if (!requireAll) return true;
  return text.startsWith("not on this kernel: ") || (!hasShared && text.includes("../shared"));
}

/** A line for each failed test. */
export function failureLines(records: readonly TestRecord[]): string[] {
  return records
    .filter(({ outcome }) => outcome === "failed")
    .map(({ file, name, text = "" }) => `failed: ${file}: ${name}: ${oneLine(text, REASON_CHARACTERS)}`);
}

export function summarize(records: readonly TestRecord[], policy: SkipPolicy): { text: string; ok: boolean } {
  const passed = records.filter(({ outcome }) => outcome === "passed");
  const failed = failureLines(records);
  const leftOut = records.filter(({ text }) => text === LEFT_TO_FULL_RUN);
  const skips = records.filter(({ outcome, text }) => outcome === "skipped" && text !== LEFT_TO_FULL_RUN);
  // No installation makes a conformance rule apply to a plugin.
  const skipped = skips.filter(({ text }) => !text?.startsWith("not checked: "));
  const repeats = records.filter(({ outcome, text }) => outcome === "noted" && text?.startsWith("repeated: "));
  const refused = skipped.filter((record) => !isAllowedSkip(record, policy));
  const slowest = passed.toSorted((a, b) => (b.durationMs ?? 0) - (a.durationMs ?? 0)).slice(0, SLOWEST_SHOWN);

  const lines = [
    "Slowest tests:",
    ...slowest.map(({ durationMs = 0, file, name }) => `${seconds(durationMs).padStart(7)} s  ${file}: ${name}`),
    "",
    ...repeats.map(({ file, text }) => `${text} (${file})`),
    ...skipped.map(({ file, name, text }) => `skipped: ${file}: ${name}: ${text}`),
    ...failed,
  ];
  if (refused.length > 0)
    lines.push(`SYSTOLE_REQUIRE_ALL=1 forbids ${refused.length} of these skips. Install what is missing.`);
  if (skips.length > skipped.length) lines.push(`${skips.length - skipped.length} conformance rules were not checked.`);
  if (leftOut.length > 0) lines.push(`${leftOut.length} tests of these files are ${LEFT_TO_FULL_RUN}.`);
  lines.push(`${passed.length} passed, ${failed.length} failed, ${skipped.length} skipped`);

  return { text: lines.join("\n"), ok: failed.length + refused.length === 0 && passed.length > 0 };
}
