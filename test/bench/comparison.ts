// Comparisons with a peer. A benchmark reports them, and `npm run bench -- all` collects them for its table and its
// chart.

import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { groupBy } from "../../runtime/kernel/objects.ts";
import { median } from "./figures.ts";

/** The environment variable that names the file for the comparisons, one JSON object a line. */
export const COMPARISONS_FILE = "SYSTOLE_BENCH_COMPARISONS";

export interface Comparison {
  /** What was measured, in at most 40 characters: "Start of 100 resources". */
  readonly name: string;
  /** "Pacemaker" */
  readonly peer: string;
  readonly ours: number;
  readonly theirs: number;
  /** Less is better, so a rate is given as the time for one. */
  readonly unit: string;
  /** The number of runs of which each figure is the median. The default is 1. */
  readonly runs?: number;
  /** The peer had not finished after `theirs`. */
  readonly isPeerUnfinished?: boolean;
}

/**
 * Does nothing in a benchmark that runs by itself. A figure that is not positive gives no ratio: the benchmark
 * continues, and fails at its end.
 */
export function reportComparison(comparison: Comparison): void {
  const file = process.env[COMPARISONS_FILE];
  if (file === undefined) return;
  const { name, ours, theirs } = comparison;
  if ([ours, theirs].every((figure) => Number.isFinite(figure) && figure > 0)) {
    appendFileSync(file, `${JSON.stringify(comparison)}\n`);
    return;
  }
  process.stderr.write(`${name}: ${ours} and ${theirs} cannot be compared.\n`);
  process.exitCode = 1;
}

export function readComparisons(file: string): Comparison[] {
  const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line));
}

/** One comparison for all runs of the same measurement, with the median of each side. */
export function mergeRuns(comparisons: readonly Comparison[]): Comparison[] {
  const measurements = groupBy(comparisons, ({ name, peer }) => JSON.stringify([name, peer]));
  return [...measurements.values()].flatMap((runs) =>
    runs.slice(0, 1).map((first) => ({
      ...first,
      ours: median(runs.map(({ ours }) => ours)),
      theirs: median(runs.map(({ theirs }) => theirs)),
      runs: runs.reduce((sum, run) => sum + (run.runs ?? 1), 0),
      isPeerUnfinished: runs.some(({ isPeerUnfinished }) => isPeerUnfinished),
    })),
  );
}
