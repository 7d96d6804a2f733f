// The inputs of a vote count, from the members and the arbiter, and its result: the verdict.

import type { Incarnation, NodeId } from "../membership/view.ts";

/** The arbiter's response, which the coordinator forwards to all members. */
export interface ArbiterVote {
  readonly register: string;
  /** The primary number that has the vote; 0 if it was not granted. */
  readonly number: number;
  readonly text: string;
  /** The text advises the operator's override. */
  readonly advisesOverride?: true;
}

/** The quorum-relevant part of a member's `state` message. */
export interface VoterState {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** Its last promised primary view (0: none), and that view's members. */
  readonly promisedPrimary: number;
  readonly promisedMembers: readonly { readonly id: NodeId; readonly incarnation: Incarnation }[];
  /** False if its store is lost or damaged. It has no vote until it has caught up from a primary view. */
  readonly intact: boolean;
  /** The node is new and has no store. */
  readonly empty?: boolean;
  /** Its store holds a backup. */
  readonly restored?: boolean;
  /** Fences confirmed since the last primary view. */
  readonly fenced: readonly { readonly id: NodeId; readonly incarnation: Incarnation }[];
  /** The operator has run START_OVERRIDE_COMMAND on this node. */
  readonly startOverride?: boolean;
}

/** Why an absent member of the previous primary view cannot act. Only `unaccounted` blocks the view. */
export type AbsenceCause = "left" | "fenced" | "outvoted" | "loss-accepted" | "unaccounted";

export interface MissingMember {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly account: AbsenceCause;
}

export interface QuorumVerdict {
  readonly quorate: boolean;
  readonly primary: boolean;
  /** Not primary, but it runs services, by the unfenced mode. */
  readonly unfenced?: true;
  /** Votes of the members whose store is intact. */
  readonly votes: number;
  readonly expectedVotes: number;
  /** Votes needed for quorum. */
  readonly quorumVotes: number;
  /** Whether the arbiter's vote is needed, and whether it was granted. */
  readonly arbiter: "none" | "wanted" | "granted";
  /** For operators: cause, effect, next step. */
  readonly reason: string;
  /** The reason advises the operator to accept data loss. */
  readonly advisesRecovery: boolean;
  /** If the view is a recovered minority: the members, to which the voters are reduced. */
  readonly survivors?: readonly NodeId[];
  /** Sorted by id. */
  readonly missing: readonly MissingMember[];
}
