// The settings by which votes are counted.

import type { NodeId } from "../membership/view.ts";

/** A configured node; it may have 0 votes. */
export interface QuorumNode {
  readonly id: NodeId;
  readonly name: string;
  readonly votes: number;
  /** Its location in the configuration file, for messages; absent if only the CIB lists it. */
  readonly place?: string;
  /** It was removed from the cluster and cannot return. Its vote counts until the log takes that away, too. */
  readonly isRemoved?: boolean;
  /** Its machine is shut out, and the next one has not started yet. So it runs nothing, and needs no fence. */
  readonly isVacant?: boolean;
}

/** A node that is not fenced while it is unseen after a start. */
export interface SparedNode {
  readonly id: NodeId;
  /** For operators, after "because". */
  readonly cause: string;
}

/** How a tie between two halves is decided: not at all, by a fence (only of two votes), by an arbiter, or by id. */
export const TIE_MODES = ["majority", "fence", "arbiter", "lowest-id"] as const;

/** What the operator chooses. The log records it (model/records/quorum.ts). */
export interface QuorumRules {
  /** `changing` lies between any two modes. No half has quorum then. */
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
  /** Replaces the rules while this node is alone: its file was edited, and sets `acceptLoss`. */
  readonly loneRules?: QuorumRules;
  /**
   * While the voters grow from two or shrink to two: the nodes that may count as a pair, and so cannot be outvoted.
   */
  readonly pair?: readonly NodeId[];
  /** The last survivor waits for these, too. */
  readonly spared?: readonly SparedNode[];
  /** Fencing is enabled and has a device. */
  readonly fencing: boolean;
  /** The unfenced mode is on (unfenced.ts). */
  readonly unfenced?: boolean;
  /** The committed id of the arbiter's register; absent if no arbiter has a vote. */
  readonly arbiter?: string;
}
