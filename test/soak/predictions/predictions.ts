// `npm run soak -- predictions`: judges the readiness assessment and the availability record on random real clusters. See docs/internals/predictions-soak.md.

import { numberOption } from "../../bench/options.ts";
import { requires } from "../../lab/requires.ts";
import { withScope } from "../../scope.ts";
import { describePlan, drawPlan } from "./plan.ts";
import { type Result, runPlan } from "./run.ts";

const DEFAULT_RUNS = 60;
/** The product's default. */
const DETECTION_MS = 1_000;
const MAX_FALSE_ALARM_SHARE = 0.05;
const MAX_UNKNOWN_SHARE = 0.1;

function describeResult({ verdict, summary, hasSurvived, outages, problems }: Result): string {
  const durations = outages.map(({ fromEpochMs, toEpochMs }) =>
    toEpochMs ? `${toEpochMs - fromEpochMs} ms` : "no end",
  );
  const isRight = verdict === (hasSurvived ? "survives" : "fails");
  return [`${verdict}; outages: ${durations.join(", ")}`, ...(isRight ? [] : [summary]), ...problems].join("\n    ");
}

/** Prints the totals, and returns whether they meet the aims. */
function judge(results: readonly Result[], broken: number): boolean {
  const count = (matches: (result: Result) => boolean): number => results.filter(matches).length;
  const missed = count(({ verdict, hasSurvived }) => verdict === "survives" && !hasSurvived);
  const falseAlarms = count(({ verdict, hasSurvived }) => verdict === "fails" && hasSurvived);
  const unknown = count(({ verdict }) => verdict === "unknown");
  const misrecorded = count(({ problems }) => problems.length > 0);

  console.log(
    `${results.length} runs, ${count(({ hasSurvived }) => !hasSurvived)} not survived: ${missed} wrongly "survives", ${falseAlarms} false alarms, ${unknown} unknown, ${misrecorded} with a wrong record; ${broken} more did not finish`,
  );
  const isPrecise =
    falseAlarms <= MAX_FALSE_ALARM_SHARE * results.length && unknown <= MAX_UNKNOWN_SHARE * results.length;
  return missed + misrecorded + broken === 0 && isPrecise;
}

export async function predictions(options: readonly string[]): Promise<boolean> {
  const obstacle = requires("namespaces", "overlays", { nginx: "nginx-light", arping: "iputils-arping" });
  if (obstacle) {
    console.error(`This campaign cannot run: ${obstacle}.`);
    return false;
  }

  const first = numberOption(options, "seed", 1);
  const detectionMs = numberOption(options, "detection-ms", DETECTION_MS);
  const plans = Array.from({ length: numberOption(options, "runs", DEFAULT_RUNS) }, (_, at) => drawPlan(first + at));

  const results: Result[] = [];
  for (const plan of plans) {
    try {
      const result = await withScope((scope) => runPlan(scope, plan, detectionMs));
      results.push(result);
      console.log(`${describePlan(plan)}: ${describeResult(result)}`);
    } catch (error) {
      console.log(`${describePlan(plan)}: did not finish: ${String(error)}`);
    }
  }
  return judge(results, plans.length - results.length);
}
