// The rule for accepting a proposed view: all its members are reachable, and it is no worse than the view that this
// node wants.

import type { HeldProposal, OwnProposal } from "./agreement.ts";
import { compareCliques } from "./clique.ts";
import type { MemberRef } from "./datagram.ts";
import type { PeerTable } from "./peer-table.ts";
import { planGrowth, type ShrinkPlan, seniorityRank } from "./targets.ts";
import type { NodeId } from "./view.ts";

export function isAcceptable(
  held: HeldProposal,
  own: OwnProposal | undefined,
  shrink: ShrinkPlan,
  table: PeerTable,
): boolean {
  const { self, incarnation } = table;
  for (const member of held.members) {
    const fits =
      member.id === self ? member.incarnation === incarnation : table.isReachable(member.id, member.incarnation);
    if (!fits) return false;
  }
  const ids = idsOf(held.members);
  if (own !== undefined && compareCliques(ids, idsOf(own.members)) < 0) return false;
  const proposed = new Set(ids);
  if (table.view.members.every(({ id }) => proposed.has(id))) return true;
  // The proposal drops members, either to join a larger view or because they failed.
  if (!ids.every((id) => table.memberOf.has(id))) {
    return shrink.kind === "none" && ids.length > sizeWithAllMembers(table);
  }
  if (shrink.kind !== "target") return false;
  return compareCliques(ids, idsOf(shrink.members), seniorityRank(table.view)) >= 0;
}

/** How large the view can become without dropping a member, who would be fenced. */
function sizeWithAllMembers(table: PeerTable): number {
  const { members } = table.view;
  const grown = new Set(idsOf(planGrowth(table) ?? []));
  return members.every(({ id }) => grown.has(id)) ? grown.size : members.length;
}

function idsOf(members: readonly MemberRef[]): NodeId[] {
  return members.map(({ id }) => id);
}
