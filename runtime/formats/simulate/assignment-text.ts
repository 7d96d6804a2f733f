// Formats scores and utilization in the layout of crm_simulate.

import { formatScore } from "../../model/values/score.ts";
import { compareText } from "../../model/values/text.ts";
import type { AssignmentLine, CapacityLine, ScoreLine } from "../../services/scheduler/mod.ts";

export function isScore(line: AssignmentLine): line is ScoreLine {
  return "score" in line;
}

export function assignmentText(line: AssignmentLine): string {
  return isScore(line) ? scoreText(line) : capacityText(line);
}

function scoreText({ step, resource, node, score }: ScoreLine): string {
  const text = formatScore(score);
  if (step !== "promotion") return `${step}: ${resource} allocation score on ${node}: ${text}`;
  return node === "none"
    ? `${resource} promotion score (inactive): ${text}`
    : `${resource} promotion score on ${node}: ${text}`;
}

function capacityText({ step, resource, node, amounts }: CapacityLine): string {
  const list = amounts
    .toSorted(([one], [other]) => compareText(one, other))
    .map(([name, amount]) => ` ${name}=${amount}`);
  if (step === "used") return `Used: ${resource} utilization on ${node}:${list.join("")}`;
  return `${step === "original" ? "Original" : "Remaining"}: ${node} capacity:${list.join("")}`;
}

export function assignmentHeader(scores: boolean, utilization: boolean): string {
  if (!scores) return "Utilization Information";
  return utilization ? "Assignment Scores and Utilization Information" : "Assignment Scores";
}
