// Adds facts to an explanation that are not in the CIB: why quorum is missing, and the progress of a fence.

import { failedFences } from "../../client/status-of-report.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { quorumReason } from "../../model/status/words.ts";
import type { ExplainReport } from "../../services/scheduler/explain/report.ts";

export function liveNotes(status: ClusterStatus, report: ExplainReport): string[] {
  const { quorate, primary } = status.quorum;
  const reason = quorumReason(status);
  const fenced = new Set(report.nodeActions.filter(({ operation }) => operation === "stonith").map(({ node }) => node));
  const unclean = status.nodes.filter(({ name, state }) => state === "unclean" && fenced.has(name));
  return [
    ...(quorate ? (primary ? [] : [`Nothing is started yet. ${reason}`]) : [reason]),
    ...unclean.map(
      (node) =>
        failedFences({ ...status, nodes: [node] })[0] ?? `"systole status" shows how the fencing of ${node.name} goes.`,
    ),
  ];
}
