// The problems that a status shows. They need no CIB and no scheduler, so `status --check`, the console and the metrics
// can list them at any time. The effects of one cause are one problem, which is at least as severe as they are.

import { DISK_LOW } from "../../model/status/fault-codes.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { bySeverity, merged, type Problem } from "../problem.ts";
import { faultProblem } from "../table.ts";
import { clusterProblems, voteProblems } from "./cluster.ts";
import { nodeProblems } from "./nodes.ts";
import { resourceOverrides, resourceProblems } from "./resources.ts";

/** Critical problems first; within a level, causes before their effects. */
export function problemsOf(status: ClusterStatus): Problem[] {
  const faults = status.readiness?.faults.filter(({ code }) => code !== DISK_LOW).map(faultProblem) ?? [];

  return bySeverity([
    ...clusterProblems(status),
    ...nodeProblems(status),
    ...resourceProblems(status),
    ...resourceOverrides(status),
    ...merged([...faults, ...voteProblems(status)], status.reportedProblems ?? []),
  ]);
}
