// The one list of what is wrong with a cluster, behind `status --check`, `doctor`, the console and the metrics.
// The effects of one cause are one problem. A problem hides another only if it is at least as severe.

import type { Problem } from "../../model/status/problem-schema.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { problem } from "../table.ts";
import { clusterProblems, voteProblems } from "./cluster.ts";
import { nodeProblems } from "./nodes.ts";
import { resourceProblems } from "./resources.ts";

/** Critical problems first; within a level, causes before their effects. */
export function problemsOf(status: ClusterStatus): Problem[] {
  const faults = status.readiness?.faults ?? [];
  const reported = status.reportedProblems ?? status.problems.map((text) => problem("other", text));

  return [
    ...clusterProblems(status),
    ...nodeProblems(status),
    ...resourceProblems(status),
    ...faults.map((fault) => problem("failover-at-risk", fault)),
    ...voteProblems(status),
    // A fault may quote a reported problem, such as a distrusted fence device.
    ...reported.filter(({ message }) => !faults.some(({ text }) => text === message)),
  ].sort((a, b) => b.level - a.level);
}
