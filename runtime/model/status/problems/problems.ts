// The one list of what is wrong with a cluster, behind `status --check`, `doctor`, the console and the metrics.
// The effects of one cause are one problem. A problem hides another only if it is at least as severe.

import { given } from "../../../kernel/objects.ts";
import type { Fault } from "../readiness-schema.ts";
import { failedFences, lowDiskMessage, unfenceableMessage } from "../risks.ts";
import type { ClusterStatus } from "../schema.ts";
import { clusterProblems, voteProblems } from "./cluster.ts";
import { nodeProblems } from "./nodes.ts";
import { fromMessage, type Problem } from "./problem.ts";
import { resourceProblems } from "./resources.ts";

/** Critical problems first; within a level, causes before their effects. */
export function problemsOf(status: ClusterStatus): Problem[] {
  return [
    ...clusterProblems(status),
    ...nodeProblems(status),
    ...resourceProblems(status),
    ...(status.readiness?.faults ?? []).map(faultProblem),
    ...voteProblems(status),
    ...otherProblems(status),
  ].sort((a, b) => b.level - a.level);
}

function faultProblem({ code, text, command, node }: Fault): Problem {
  const { fix: cause, ...problem } = fromMessage("failover-at-risk", text);
  return { ...problem, command, ...given({ cause, node }), ...(code === "clock-skew" && { topic: "clock" }) };
}

/** The messages of the status that have no problem of their own. */
function otherProblems(status: ClusterStatus): Problem[] {
  // An earlier release sends no advice, but only the message.
  const advised = status.nodes.filter(({ fenceAdvice }) => fenceAdvice !== undefined);
  const listed = new Set([
    ...advised.flatMap(unfenceableMessage),
    ...status.nodes.flatMap(lowDiskMessage),
    ...failedFences(status),
    ...(status.readiness?.faults ?? []).map(({ text }) => text),
  ]);
  return [...new Set(status.problems)].filter((text) => !listed.has(text)).map((text) => fromMessage("other", text));
}
