// Lets the last survivor of a two-node cluster resume alone after a restart, in spite of wait_for_all.
//
// A store whose last promised view has no other member has every acknowledged change, because the peer cannot go on
// without a later view of both. The peer is fenced again all the same: it may have booted and be cut off. The argument
// is in README.md.

import type { NodeId, View } from "../membership/view.ts";
import { type EffectiveQuorum, hasRunningMember } from "./effective.ts";
import type { QuorumNode } from "./types.ts";
import type { VoterState } from "./verdict.ts";

export type Resumption =
  /** The view has quorum, and is primary once the peer is fenced. */
  | { readonly resumes: true; readonly peer: NodeId }
  /** It waits for the peer. `cause` is a sentence for operators. */
  | { readonly resumes: false; readonly cause: string };

/** Whether a member of a two-node cluster was alone in the last primary view that it promised. */
export function hasLastSurvivor(config: EffectiveQuorum, states: readonly VoterState[]): boolean {
  if (!config.twoNode) return false;

  const isAlone = ({ id, promisedMembers }: VoterState) =>
    promisedMembers.length === 1 && promisedMembers[0]?.id === id;
  return states.some((state) => state.intact && isAlone(state));
}

/**
 * Decides whether a node that has started without its peer may resume alone. Undefined unless the cluster has two
 * nodes, and wait_for_all applies.
 */
export function resumptionOf(
  config: EffectiveQuorum,
  view: View,
  states: readonly VoterState[],
): Resumption | undefined {
  if (!config.twoNode || !config.waitForAll || hasRunningMember(view)) return undefined;
  // The voter that is in the view, and the one that is not.
  const [self, peer] = [true, false].map((isMember) =>
    config.nodes.find(({ id, votes }) => votes > 0 && view.members.some((member) => member.id === id) === isMember),
  );
  if (self === undefined || peer === undefined || view.members.length > 1) return undefined;

  if (!hasLastSurvivor(config, states)) {
    const cause = `${self.name} does not start alone, because ${peer.name} may have run later and have newer data.`;
    return { resumes: false, cause };
  }

  const obstacle = obstacleOf(config, view, peer);
  if (obstacle === undefined) return { resumes: true, peer: peer.id };
  return { resumes: false, cause: `${self.name} ran last, but does not resume alone, because ${obstacle}.` };
}

/** Why the last survivor must wait all the same, as a clause after "because". Undefined if it may resume. */
function obstacleOf(config: EffectiveQuorum, view: View, peer: QuorumNode): string | undefined {
  if (config.alwaysWaitsForAll === true) return `its configuration file sets "waitForAll"`;
  if (view.backendQuorate === false) return "the cluster engine reports no quorum (Corosync: see its wait_for_all)";
  if (!config.fencing) return `there is no fence device for ${peer.name}`;
  if (peer.isRemoved === true) return `${peer.name} was removed, and cannot be fenced`;
  return config.spared?.find(({ id }) => id === peer.id)?.cause;
}
