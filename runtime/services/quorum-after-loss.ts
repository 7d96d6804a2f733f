// Counts the votes of the members that would remain after a loss, with the kernel's own rules.

import type { NodeId, View, ViewMember } from "../kernel/membership/view.ts";
import type { QuorumState } from "../kernel/messages.ts";
import type { QuorumConfig } from "../kernel/quorum/types.ts";
import { evaluateView } from "../kernel/quorum/unfenced.ts";
import type { QuorumVerdict } from "../kernel/quorum/verdict.ts";

export function remainingView(before: QuorumState, remains: (id: NodeId) => boolean): View {
  const members = before.view.members.filter(({ id }) => remains(id));
  return { ...before.view, members: before.primary ? members.map((member) => asRunning(member, before)) : members };
}

/**
 * Marks a member as having run in the primary view `before`. A view shows its members as they were before it formed, so
 * in the first view after a start they look new, and the vote of a quorum device would not count.
 */
function asRunning(member: ViewMember, { primaryNumber }: QuorumState): ViewMember {
  return { ...member, primaryNumber, seniority: member.seniority || primaryNumber };
}

/** Whether the remaining `view` would have quorum. `isGranted`: the arbiter would give its vote. */
export function verdictAfterLoss(
  config: QuorumConfig,
  before: QuorumState,
  view: View,
  isGranted: boolean,
): QuorumVerdict {
  // Made-up states, in which every member has an intact log of one and the same primary view.
  const promised = { promisedPrimary: 1, promisedMembers: before.view.members, intact: true, fenced: [] };
  const states = view.members.map(({ id, incarnation }) => ({ id, incarnation, ...promised }));
  const vote = { register: config.arbiter ?? "", number: Number(isGranted), text: "" };
  return evaluateView(config, view, states, vote);
}
