// Timeouts and temporary exclusion of peers that want a different view.
//
// Under partial connectivity, nodes may want views that others never accept. An excluded peer is left out of the
// reachable set, so that all nodes choose without that pair.
//
// The reachable set is the list of peers with which this node would form a view. Its heartbeats announce that list.

import { sameMembers } from "./agreement.ts";
import type { MemberRef } from "./datagram.ts";
import type { PeerTable } from "./peer-table.ts";
import type { Peer } from "./peers.ts";
import type { NodeId } from "./view.ts";

/** Length of an exclusion, in detection timeouts. */
export const EXCLUSION_TIMEOUTS = 4;

export interface ExclusionsConfig {
  readonly self: NodeId;
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
}

export class Exclusions {
  /**
   * How long a proposal is held before it is refused. By then, every node has detected the failure that the proposer
   * has.
   */
  readonly holdLimitMs: number;
  readonly #config: ExclusionsConfig;
  readonly #table: PeerTable;
  /** The view that another node is expected to propose. */
  #expected: { readonly members: readonly MemberRef[]; readonly sinceMs: number } | undefined;

  constructor(config: ExclusionsConfig, table: PeerTable) {
    this.#config = config;
    this.#table = table;
    this.holdLimitMs = config.detectionTimeoutMs + config.heartbeatIntervalMs;
  }

  reset(): void {
    this.#expected = undefined;
  }

  /** Waits for the first node of `wanted` to propose that view. Returns that peer once it is overdue. */
  waitFor(wanted: readonly MemberRef[], nowMs: number): Peer | undefined {
    const expected = this.#expected;
    if (expected === undefined || !sameMembers(expected.members, wanted)) {
      this.#expected = { members: wanted, sinceMs: nowMs };
      return undefined;
    }
    if (nowMs < expected.sinceMs + this.#waitLimitMs(wanted)) return undefined;
    this.#expected = undefined;
    const [proposer] = wanted;
    return proposer === undefined ? undefined : this.#table.peers.get(proposer.id);
  }

  /**
   * How long to wait for a proposal. Lower ids time out first, so that nodes waiting for them see them move on. A
   * proposer with a vote gets twice the time if a node without a vote may hold its proposal, so that it can give up on
   * that node first.
   */
  #waitLimitMs(wanted: readonly MemberRef[]): number {
    const [proposerVotes, ...otherVotes] = wanted.map(({ id }) => this.#table.votesOf(id));
    const holdPeriods = proposerVotes !== 0 && otherVotes.includes(0) ? 2 : 1;
    const lowerIds = this.#table.peerList.filter((peer) => peer.id < this.#config.self).length;
    return holdPeriods * this.holdLimitMs + lowerIds * this.#config.heartbeatIntervalMs;
  }

  /**
   * Excludes a peer that refuses `wanted`. A failed attempt to grow must not cost a member, so then the joining nodes
   * are excluded instead.
   */
  giveUpOn(peer: Peer, wanted: readonly MemberRef[], shrinking: boolean, nowMs: number): void {
    const { memberOf, peers } = this.#table;
    if (!memberOf.has(peer.id)) {
      // It refuses on behalf of its whole view.
      for (const other of this.#groupOf(peer)) this.exclude(other, nowMs);
    } else if (shrinking) this.exclude(peer, nowMs);
    else {
      for (const { id } of wanted) {
        const newcomer = memberOf.has(id) ? undefined : peers.get(id);
        if (newcomer !== undefined) this.exclude(newcomer, nowMs);
      }
    }
  }

  exclude(peer: Peer, nowMs: number): void {
    peer.excludedUntilMs = nowMs + EXCLUSION_TIMEOUTS * this.#config.detectionTimeoutMs;
  }

  /** Lifts the exclusion for the peer's whole view, because a proposal with only part of it would always be refused. */
  readmit(peer: Peer): void {
    for (const other of this.#groupOf(peer)) other.excludedUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** The peers that show the same view as `peer`, including it. */
  #groupOf(peer: Peer): Peer[] {
    const { shown } = peer;
    return this.#table.peerList.filter(
      (other) =>
        other === peer ||
        (shown !== undefined && other.shown?.number === shown.number && other.shown.proposer === shown.proposer),
    );
  }
}
