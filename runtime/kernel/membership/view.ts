// Membership views, as in virtual synchrony: the agreed set of nodes that form the cluster, under one id.

/** The configured node id, 1 to 2^31-1. Never changes. */
export type NodeId = number;

/**
 * Identifies one run of a node's process, and grows with every start. It reveals a restart within the detection
 * timeout.
 */
export type Incarnation = number;

/**
 * Identifies a view. The number grows along each node's sequence of views, and the proposer tells partitions apart. An
 * id is unique for an incarnation, but restarted nodes may reuse it.
 */
export interface ViewId {
  readonly number: number;
  readonly proposer: NodeId;
}

/**
 * A node's position in the chain (the sequence) of primary views. `primaryNumber` is the last one that it belonged to.
 * `seniority` is the one since which this incarnation has been a member, so lower is more senior. 0: none.
 */
export interface ChainPosition {
  readonly primaryNumber: number;
  readonly seniority: number;
}

export interface ViewMember extends ChainPosition {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  /** The cluster operates at the lowest level in the view. */
  readonly featureLevel: number;
}

/**
 * Why a node is no member: it left cleanly, timed out on all links, has a later incarnation, or is alive but cannot be
 * in this view (partial connectivity, or a move to another view).
 */
export type DepartureCause = "left" | "silent" | "restarted" | "unreachable";

export interface Departure {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly cause: DepartureCause;
}

/** The backend's vote count, if it reports one. */
export interface BackendVotes {
  /** Including the votes of its quorum device. */
  readonly expected: number;
  /** Corosync's two_node. */
  readonly twoNode: boolean;
  /** The current votes of the quorum device, if there is one. */
  readonly device?: number;
}

/** An agreed list of members. It is identical on all of them. */
export interface View {
  readonly id: ViewId;
  /** Sorted by id. */
  readonly members: readonly ViewMember[];
  /** The latest departure of each non-member known to any member, sorted by id. Only "left" is clean. */
  readonly departures: readonly Departure[];
  /**
   * With a membership backend: all members were in one quorate ring. The cluster acts only if this and its own count
   * both give quorum.
   */
  readonly backendQuorate?: boolean;
  readonly backendVotes?: BackendVotes;
}

/** Negative if `a` is older. */
export function compareViewIds(a: ViewId, b: ViewId): number {
  return a.number - b.number || a.proposer - b.proposer;
}

/**
 * The coordinator (Pacemaker's DC) is derived without an election: the longest-serving member in the chain of primary
 * views, then the lowest id. Members that missed the newest primary view count as new.
 */
export function coordinatorOf(view: View): NodeId {
  const newest = Math.max(...view.members.map((member) => member.primaryNumber));
  let best: { seniority: number; id: NodeId } | undefined;
  for (const member of view.members) {
    const inChain = newest > 0 && member.primaryNumber === newest && member.seniority > 0;
    const seniority = inChain ? member.seniority : Number.MAX_SAFE_INTEGER;
    if (best === undefined || seniority < best.seniority || (seniority === best.seniority && member.id < best.id)) {
      best = { seniority, id: member.id };
    }
  }
  return best?.id ?? 0;
}
