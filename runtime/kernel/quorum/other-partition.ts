// Computes the votes that another partition could gather without this node, for the watchdog lease.

import type { NodeId } from "../membership/view.ts";
import type { QuorumState } from "../messages.ts";
import type { OtherPartition } from "../watchdog/types.ts";
import type { EffectiveQuorum } from "./effective.ts";

/**
 * Describes which other nodes could have quorum without this one: their `votes`, the total (`all`) of which they need a
 * majority, and which exact `half` is enough too. It must count as `evaluateQuorum` does, or this node could keep
 * feeding its watchdog while the others take over.
 */
export function otherPartitionOf(
  quorum: EffectiveQuorum,
  self: NodeId,
  quorumState: QuorumState | undefined,
): OtherPartition {
  const { nodeVotes: all, tieBreaker } = quorum;
  const isPrimary = quorumState?.established === true && quorumState.primary;
  const hasTieBreaker = tieBreaker === self || quorumState?.view.members.some(({ id }) => id === tieBreaker) === true;
  const isEitherHalf = quorum.arbiter !== undefined || quorum.twoNode;
  const isHalf = isPrimary && quorumState.votes * 2 === all;

  if (isPrimary && (quorumState.votes * 2 < all || (isHalf && !isEitherHalf && !hasTieBreaker))) {
    // A view that is primary without enough votes of its own, as by a quorum device, depends on each of its members.
    // With `all: 1`, the silence of any one of them ends the lease.
    const others = quorumState.view.members.filter(({ id }) => id !== self);
    return { votes: others.map(({ id }) => ({ id, votes: 1 })), all: 1, half: "any" };
  }

  const others = quorum.nodes.filter((node) => node.id !== self && node.votes > 0);
  const votes = others.map(({ id, votes: count }) => ({ id, votes: count }));
  if (quorum.deviceVotes !== undefined) {
    // The quorum device may prefer the others, which then need that many fewer votes.
    return { votes, all: Math.max(1, all - (quorum.expectedVotes - all)), half: "any" };
  }

  // With an arbiter or two_node, any half may win, unless this view is a half that has won already. Then the other half
  // cannot get the arbiter's vote without a member of this one; with two_node, the other node is off.
  if (isEitherHalf) return { votes, all, half: isHalf ? "none" : "any" };
  // Each cluster engine (Corosync) reads its own configuration file, so the other node may have two_node although this
  // view does not.
  const mayBeTwoNode = all === 2 && quorumState?.view.backendQuorate !== undefined;
  return { votes, all, half: tieBreaker ?? (mayBeTwoNode ? "any" : "none") };
}
