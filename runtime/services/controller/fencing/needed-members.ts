// Finds the members without which the others would lose their quorum.

import type { Element } from "../../../kernel/cib/element.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { lacksEngineQuorum } from "../../../kernel/quorum/backend-votes.ts";
import type { QuorumConfig } from "../../../kernel/quorum/types.ts";
import { remainingView, verdictAfterLoss } from "../../quorum-after-loss.ts";

export interface VoteSources {
  readonly quorumUnder: (cib: Element) => QuorumConfig;
  /** Whether an arbiter has a vote, and is not known to be unreachable. */
  readonly hasArbiter: () => boolean;
}

/**
 * The members of `staying` that the quorum cannot spare. `staying` are those that are neither off nor shutting down.
 * The result is empty if even all of them have no quorum.
 */
export function neededMembers(
  config: QuorumConfig,
  quorumState: QuorumState,
  staying: readonly NodeId[],
  hasArbiter: boolean,
): readonly NodeId[] {
  // `isKept`: the others keep quorum. `needsNoTie`: they have enough votes, and need not win a tie for it.
  const verdictWithout = (lost: NodeId | undefined) => {
    const view = remainingView(quorumState, (id) => id !== lost && staying.includes(id));
    const { quorate, votes, quorumVotes } = verdictAfterLoss(config, quorumState, view, hasArbiter);
    const isKept = quorate && view.members.length > 0 && !lacksEngineQuorum(view.backendVotes, votes);
    return { isKept, needsNoTie: isKept && votes >= quorumVotes };
  };

  // If a majority remains without the member with the most votes, nobody is needed. That settles most views with one
  // count, which matters during a failover.
  const [heaviest] = config.nodes.filter(({ id }) => staying.includes(id)).toSorted((a, b) => b.votes - a.votes);
  if (verdictWithout(heaviest?.id).needsNoTie || !verdictWithout(undefined).isKept) return [];
  return staying.filter((id) => !verdictWithout(id).isKept);
}
