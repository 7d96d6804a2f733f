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

/** Quorum options, named as in Corosync's votequorum. */
export interface QuorumConfig {
  readonly nodes: readonly QuorumNode[];
  /** Defaults to the sum over `nodes`. Changes only through the log. */
  readonly expectedVotes?: number;
  /** While there are two votes: one vote is a quorum, and the survivor waits for the fence. */
  readonly twoNode: boolean;
  /**
   * While the voters grow from two or shrink to two: the nodes that may count by `twoNode`, and so cannot be outvoted.
   */
  readonly pair?: readonly NodeId[];
  /**
   * After a cluster start, there is no quorum until all nodes have been present together once. Needed with `twoNode`.
   */
  readonly waitForAll: boolean;
  /** The operator has set `waitForAll` explicitly, so even the last survivor of two nodes waits (last-survivor.ts). */
  readonly alwaysWaitsForAll?: boolean;
  /** The last survivor waits for these, too. */
  readonly spared?: readonly SparedNode[];
  /** Of two equal halves, the one with the lowest configured id is quorate. */
  readonly autoTieBreaker: boolean;
  /** Fencing is enabled and has a device. */
  readonly fencing: boolean;
  /** The operator has accepted that acknowledged changes may be lost. Status shows it. */
  readonly acceptLoss: boolean;
  /** The unfenced mode is on (unfenced.ts). */
  readonly unfenced?: boolean;
  /** The committed id of the arbiter's register; absent if no arbiter has a vote. */
  readonly arbiter?: string;
}
