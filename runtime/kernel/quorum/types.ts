// The settings by which votes are counted.
//
// README.md in this directory explains the mechanisms: the arbiter, the last survivor and the unfenced mode.

import type { NodeId } from "../membership/view.ts";

/** A configured node; it may have 0 votes. */
export interface QuorumNode {
  readonly id: NodeId;
  readonly name: string;
  readonly votes: number;
  /** Its location in the configuration file, for messages; absent if only the CIB lists it. */
  readonly place?: string;
  /** The node was removed from the cluster and cannot return. Its vote counts until a later log entry removes it. */
  readonly isRemoved?: boolean;
  /**
   * The node is being replaced: its old machine is shut out, and the new one has not started yet. So it runs nothing,
   * and needs no fence.
   */
  readonly isVacant?: boolean;
}

/** A node that a last survivor must not fence, for example because it may run services on purpose. */
export interface SparedNode {
  readonly id: NodeId;
  /** Why it is spared, as a clause after "because". */
  readonly cause: string;
}

/** How a tie between two halves is decided: not at all, by a fence (only of two votes), by an arbiter, or by id. */
export const TIE_MODES = ["majority", "fence", "arbiter", "lowest-id"] as const;

/** The quorum rules that the operator chooses. The log records them (model/records/quorum.ts). */
export interface QuorumRules {
  /** How a tie is decided. A change from one mode to another passes through `changing`, in which no half has quorum. */
  readonly mode: (typeof TIE_MODES)[number] | "changing";
  /**
   * After a cluster start, there is no quorum until all nodes have been present together once. By default only a pair
   * in the mode `fence` waits, except for its last survivor (last-survivor.ts).
   */
  readonly waitForAll?: boolean | undefined;
  /** Defaults to the sum of the nodes' votes. */
  readonly expectedVotes?: number | undefined;
  /** The operator has accepted that acknowledged changes may be lost. Status shows it. */
  readonly acceptLoss: boolean;
}

/** All that a vote count takes from the CIB. */
export interface QuorumConfig extends QuorumRules {
  readonly nodes: readonly QuorumNode[];
  /** Rules from this node's edited file, which sets `acceptLoss`. They apply instead while the node is alone. */
  readonly loneRules?: QuorumRules;
  /**
   * Set while the voters grow from two or shrink to two. These nodes may still count as a two-node cluster, in which
   * one vote is a quorum, so they cannot be outvoted.
   */
  readonly pair?: readonly NodeId[];
  /** The last survivor waits for such a peer instead of fencing it. */
  readonly spared?: readonly SparedNode[];
  /** Fencing is enabled and has a device. */
  readonly fencing: boolean;
  /** The unfenced mode is on (unfenced.ts). */
  readonly unfenced?: boolean;
  /** The committed id of the arbiter's register; absent if no arbiter has a vote. */
  readonly arbiter?: string;
}
