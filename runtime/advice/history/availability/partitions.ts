// Both sides of a partition write into the availability record that the other is lost. This decides which side counts:
// the one that kept quorum, or that won the fence race.
//
// Each side writes a `lost` mark (model/records/availability/marks.ts), in which `node` is the node that has gone
// silent, and `by` is the witness that has noticed it.

import { groupBy } from "../../../kernel/objects.ts";
import type { Mark, MarkOf } from "../../../model/records/availability/marks.ts";

/** Two sides notice a partition within a detection timeout of each other. The rest allows for clocks that differ. */
const SAME_PARTITION_MS = 30_000;

type Lost = MarkOf<"lost">;

/** Whether the mark can overrule an earlier loss, or be overruled. */
export function isAboutPartitions(mark: Mark): mark is MarkOf<"lost" | "joined" | "fence"> {
  return mark.kind === "lost" || mark.kind === "joined" || mark.kind === "fence";
}

/** Drops the losses that the losing side of a partition has recorded. `marks`: oldest first. */
export function withoutOverruledLosses(marks: readonly Mark[]): Mark[] {
  const ofNodes = marks.filter(isAboutPartitions);
  const about = groupBy(ofNodes, ({ node }) => node);
  const aboutNode = (node: string): readonly Mark[] => about.get(node) ?? [];

  return marks.flatMap((mark): Mark | [] => {
    if (mark.kind !== "lost") return mark;
    // A view has no quorum until its arbiter has voted, so the same loss may be recorded again with quorum.
    const isQuorate = aboutNode(mark.node).some((other) => isSameLoss(mark, other) && other.isQuorate);
    const loss = isQuorate ? { ...mark, isQuorate } : mark;
    const counter = overruling(loss, aboutNode(mark.node), aboutNode(mark.by));
    if (counter === undefined) return loss;
    // The losing side may notice first, and stop its services before the other side knows why.
    return loss.epochMs < counter.epochMs ? { ...counter, epochMs: loss.epochMs } : [];
  });
}

function isSameLoss({ by, earliestEpochMs }: Lost, other: Mark): other is Lost {
  return other.kind === "lost" && other.by === by && other.earliestEpochMs === earliestEpochMs;
}

/**
 * The opposite mark that overrules `loss`, if any. Suppose that n1 has recorded the loss of n2. That is overruled if
 * n2, with quorum, has recorded the loss of n1 in the same partition, and either n1 had no quorum or n1 was fenced
 * first. Otherwise the services that ran on n2 all the time would count as down.
 */
function overruling(loss: Lost, aboutNode: readonly Mark[], aboutWitness: readonly Mark[]): Lost | undefined {
  const byNode = aboutWitness.filter((mark) => "by" in mark && mark.by === loss.node);
  // A frozen witness notices the loss only when it resumes, so the other mark may be much earlier.
  const counter = byNode
    .filter((mark) => mark.kind === "lost")
    .findLast(
      ({ isQuorate, earliestEpochMs, epochMs }) =>
        isQuorate && earliestEpochMs <= loss.epochMs && epochMs <= loss.epochMs + SAME_PARTITION_MS,
    );
  if (counter === undefined) return undefined;

  const isHealed = ({ kind, epochMs }: Mark): boolean => kind === "joined" && epochMs >= counter.epochMs;
  const healedMs = byNode.find(isHealed)?.epochMs ?? Number.POSITIVE_INFINITY;
  if (healedMs < loss.earliestEpochMs) return undefined;
  if (!loss.isQuorate) return counter;

  // Both sides had quorum, as two nodes do. The side that was fenced first has lost.
  const fencedMs = (marks: readonly Mark[]): number =>
    marks.find((mark) => mark.kind === "fence" && !mark.isFailed && mark.epochMs >= counter.earliestEpochMs)?.epochMs ??
    Number.POSITIVE_INFINITY;
  return fencedMs(aboutWitness) < Math.min(healedMs, fencedMs(aboutNode)) ? counter : undefined;
}
