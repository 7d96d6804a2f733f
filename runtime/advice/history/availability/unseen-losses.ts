// Finds the nodes that went down while no node was there to notice, as in a power cut. No view has lost them, so only
// the availability record shows the loss.

import type { Mark } from "../../../model/records/availability/marks.ts";
import type { RecordedFault } from "../../../model/records/availability/record.ts";

/**
 * The nodes that last ran before `startedEpochMs`, and went down unseen since the cluster last worked. So a loss is
 * still reported after starts that never formed a cluster. `marks`: oldest first.
 */
export function unseenLosses(
  faults: readonly RecordedFault[],
  marks: readonly Mark[],
  startedEpochMs: number,
): string[] {
  const restarts = faults.filter((fault) => fault.kind === "node-restarted" && fault.earliestEpochMs <= startedEpochMs);
  if (restarts.length === 0) return [];

  const worked = marks.findLast(
    ({ kind, epochMs }) => (kind === "up" || kind === "joined") && epochMs < startedEpochMs,
  );
  // After a fast reboot, the restart is on record before the loss that the other nodes have seen.
  const wasSeen = ({ node, earliestEpochMs }: RecordedFault): boolean =>
    marks.some((mark) => mark.kind === "lost" && mark.node === node && mark.epochMs > earliestEpochMs);

  const unseen = restarts.filter((fault) => fault.epochMs > (worked?.epochMs ?? 0) && !wasSeen(fault));
  return [...new Set(unseen.flatMap(({ node }) => node ?? []))];
}
