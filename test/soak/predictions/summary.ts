// Prints the results of a campaign, and decides whether they meet its aims.

import { DEFECTS } from "./defects.ts";
import { describePlan, type Plan } from "./plan.ts";
import type { Result } from "./run.ts";
import type { Outcome } from "./worker.ts";

const MAX_FALSE_ALARM_SHARE = 0.05;
const MAX_UNKNOWN_SHARE = 0.1;

export interface Run {
  readonly plan: Plan;
  readonly outcome: Outcome;
}

function kindOfDefect({ defect }: Plan): string {
  return Object.keys(DEFECTS).find((kind) => defect && DEFECTS[kind]?.includes(defect)) ?? "none";
}

const DIMENSIONS: Readonly<Record<string, (plan: Plan) => string>> = {
  quorum: ({ quorum }) => quorum,
  fencing: ({ fencing }) => fencing,
  agent: ({ agent }) => agent,
  defect: kindOfDefect,
};

export function describeRun({ plan, outcome }: Run): string {
  if ("error" in outcome) return `${describePlan(plan)}: did not finish: ${outcome.error}`;

  const { verdict, summary, hasSurvived, outages, problems } = outcome;
  const durations = outages.map(({ fromEpochMs, toEpochMs }) =>
    toEpochMs ? `${toEpochMs - fromEpochMs} ms` : "no end",
  );
  const mistakes = verdict === (hasSurvived ? "survives" : "fails") ? [] : [`predicted: ${summary}`];
  return [`${describePlan(plan)}: ${verdict}; outages: ${durations.join(", ")}`, ...mistakes, ...problems].join(
    "\n    ",
  );
}

function tally(runs: readonly Run[]) {
  const results = runs.flatMap(({ outcome }) => ("error" in outcome ? [] : outcome));
  const count = (matches: (result: Result) => boolean): number => results.filter(matches).length;
  return {
    runs: runs.length,
    "not survived": count(({ hasSurvived }) => !hasSurvived),
    "wrong survives": count(({ verdict, hasSurvived }) => verdict === "survives" && !hasSurvived),
    "false alarms": count(({ verdict, hasSurvived }) => verdict === "fails" && hasSurvived),
    unknown: count(({ verdict }) => verdict === "unknown"),
    "wrong records": count(({ problems }) => problems.length > 0),
    unfinished: runs.length - results.length,
  };
}

/** Prints the counts for each mode and defect, and the totals. */
export function judge(runs: readonly Run[]): boolean {
  const rows = Object.entries(DIMENSIONS).flatMap(([dimension, valueIn]) =>
    [...new Set(runs.map(({ plan }) => valueIn(plan)))]
      .toSorted()
      .map((value) => [`${dimension}: ${value}`, tally(runs.filter(({ plan }) => valueIn(plan) === value))]),
  );
  const all = tally(runs);
  console.table({ ...Object.fromEntries(rows), all });

  const isPrecise =
    all["false alarms"] <= MAX_FALSE_ALARM_SHARE * all.runs && all.unknown <= MAX_UNKNOWN_SHARE * all.runs;
  return all.runs > 0 && all["wrong survives"] + all["wrong records"] + all.unfinished === 0 && isPrecise;
}
