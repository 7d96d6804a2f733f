// The rule for accepting a proposed view: all its members are reachable, and it is no worse than the view that this
// node wants.

import type { HeldProposal, OwnProposal } from "./agreement.ts";
import { compareCliques } from "./clique.ts";
import type { MemberRef } from "./datagram.ts";
import type { PeerTable } from "./peer-table.ts";
import { type ShrinkPlan, seniorityRank } from "./targets.ts";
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
    return shrink.kind === "none" && ids.length > table.view.members.length;
  }
  if (shrink.kind !== "target") return false;
  return compareCliques(ids, idsOf(shrink.members), seniorityRank(table.view)) >= 0;
}

function idsOf(members: readonly MemberRef[]): NodeId[] {
  return members.map(({ id }) => id);
}
