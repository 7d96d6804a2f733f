// The rule for accepting a proposed view: all its members are reachable, and it is no worse than the view that this
// node wants.

import { type Agreement, type HeldProposal, MAX_FAST_RETRIES } from "./agreement.ts";
import { compareCliques, votesIn } from "./clique.ts";
import type { MemberRef } from "./datagram.ts";
import type { PeerTable } from "./peer-table.ts";
import { droppedMembers, groupOf, outweighs, planGrowth, type ShrinkPlan, seniorityRank } from "./targets.ts";

/**
 * True if this node should accept the `held` proposal, one that it has received and not answered yet. `own` is the view
 * that it has proposed itself, `awaited` one that it has accepted and that is not installed yet, and `shrink` its own
 * plan for the present members.
 *
 * A member that is dropped gets fenced. So a proposal that drops members is accepted only if it gains votes, or if this
 * node has found too that they cannot all stay.
 */
export function isAcceptable(
  held: HeldProposal,
  { own, awaited }: Agreement,
  shrink: ShrinkPlan,
  table: PeerTable,
): boolean {
  const isReachable = ({ id, incarnation }: MemberRef) =>
    id === table.self ? incarnation === table.incarnation : table.isReachable(id, incarnation);
  if (!held.members.every(isReachable)) return false;
  if (own !== undefined && compareCliques(held.members, own.members, table) < 0) return false;

  // This node has accepted another proposal, which may be installed at any moment. A rival with fewer votes would then
  // evict voters, so it is not accepted. After many repeats the two proposers are duelling, and the rule is lifted.
  if (shrink.kind === "none" && awaited?.members.every(isReachable) && awaited.repeats < MAX_FAST_RETRIES) {
    const isRival = awaited.id.proposer !== held.id.proposer;
    if (isRival && votesIn(table, held.members) < votesIn(table, awaited.members)) return false;
  }

  const dropped = droppedMembers(table.view, held.members);
  if (dropped.length === 0) return true;

  // The proposal drops members. If it also adds nodes, it must be worth more than the view that keeps them all.
  if (!held.members.every(({ id }) => table.memberOf.has(id))) {
    // A group is the nodes that are in one view now. In a merger, the proposal takes a voter from each group that it
    // draws on. Two views need not agree on which of their nodes without a vote stay, and that must not keep their
    // voters apart.
    const groupsWithVoter = held.members.flatMap(({ id }) => (table.votesOf(id) > 0 ? groupOf(table, id) : []));
    const isMerger = held.members.every(({ id }) => groupsWithVoter.includes(groupOf(table, id)));
    const kept = isMerger && votesIn(table, dropped) === 0 ? table.view.members : bestWithAllMembers(table);
    return shrink.kind === "none" && outweighs(table, held.members, kept);
  }

  // It only drops members: this node must want to shrink too, and have no better plan.
  if (shrink.kind !== "target") return false;
  return compareCliques(held.members, shrink.members, table, seniorityRank(table.view)) >= 0;
}

/** The best view that can be formed without dropping a member. */
function bestWithAllMembers(table: PeerTable): readonly MemberRef[] {
  const grown = planGrowth(table) ?? [];
  return droppedMembers(table.view, grown).length === 0 ? grown : table.view.members;
}
