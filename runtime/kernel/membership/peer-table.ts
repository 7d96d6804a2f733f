// The peer table: the installed view, the peers, and the reachable set that this node announces in its heartbeats.
//
// The reachable set also omits live peers with which no view may be formed right now: a restarted member (the view
// drops its earlier incarnation first), a member that moved to a view without this node, and a node that still shows a
// view which this node has left.
//
// A peer "shows" the view that its heartbeats name.

import { combineVotes, sameVotes } from "../quorum/backend-votes.ts";
import type { Agreement } from "./agreement.ts";
import type { MembershipConfig } from "./contract.ts";
import type { MemberRef } from "./datagram.ts";
import { type DepartureMap, learnDeparture } from "./departures.ts";
import { newPeer, type Peer, sameReachable } from "./peers.ts";
import { isOneQuorum, type RingReport } from "./ring.ts";
import type { Connectivity } from "./targets.ts";
import type { DepartureCause, Incarnation, NodeId, View, ViewMember } from "./view.ts";

/** How many past views are remembered. A peer that shows an even older one is recognised by its reachable set. */
const MAX_PAST_VIEWS = 32;

export type ReachableChange = "same" | "grown" | "lost";

export class PeerTable implements Connectivity {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  peers: ReadonlyMap<NodeId, Peer> = new Map();
  /** The same peers, sorted by id. */
  peerList: readonly Peer[] = [];
  readonly departures: DepartureMap = new Map();
  view: View;
  memberOf: ReadonlyMap<NodeId, ViewMember> = new Map();
  reachable: readonly MemberRef[] = [];
  reachableIds: ReadonlySet<NodeId> = new Set();
  /** The local backend's report, if the transport has its own membership. */
  ringReport: RingReport | undefined;
  votes: MembershipConfig["votes"];
  isVoterArriving = false;
  readonly #links: number;
  readonly #agreement: Agreement;
  readonly #pastViews: { readonly id: View["id"]; readonly memberOf: ReadonlyMap<NodeId, ViewMember> }[] = [];

  constructor(self: NodeId, incarnation: Incarnation, peerIds: readonly NodeId[], links: number, agreement: Agreement) {
    this.self = self;
    this.incarnation = incarnation;
    this.#links = links;
    this.#agreement = agreement;
    this.setPeers(peerIds);
    this.view = { id: { number: 0, proposer: self }, members: [], departures: [] };
  }

  /** Keeps the state of remaining peers. */
  setPeers(ids: readonly NodeId[]): void {
    this.peerList = [...new Set(ids)]
      .filter((id) => id !== this.self)
      .sort((a, b) => a - b)
      .map((id) => this.peers.get(id) ?? newPeer(id, this.#links));
    this.peers = new Map(this.peerList.map((peer) => [peer.id, peer]));
  }

  votesOf(id: NodeId): number {
    return this.votes === undefined ? 1 : (this.votes.get(id) ?? 0);
  }

  /** True if a voter outside the view has become alive after this time. */
  hasVoterSince(sinceMs: number): boolean {
    return this.peerList.some(
      (peer) => peer.aliveSinceMs > sinceMs && !this.isMember(peer) && this.votesOf(peer.id) > 0,
    );
  }

  /** True if the peer's current incarnation is in the installed view. */
  isMember(peer: Peer): boolean {
    return this.memberOf.get(peer.id)?.incarnation === peer.incarnation;
  }

  /** True if a member shows a later view that this node never accepted, and so is not part of. */
  isDisplaced(peer: Peer): boolean {
    return (
      peer.shown !== undefined &&
      peer.shown.number > this.view.id.number &&
      this.isMember(peer) &&
      !this.#agreement.hasAccepted(peer.shown)
    );
  }

  /**
   * True if the peer belongs in the reachable set: it is alive, is not excluded, and is none of the cases in the
   * header.
   */
  #isUsable(peer: Peer, nowMs: number): boolean {
    const shown = peer.shown;
    if (!peer.isAlive || shown === undefined || peer.mustEvict || nowMs < peer.excludedUntilMs) return false;
    const member = this.memberOf.get(peer.id);
    if (member !== undefined) return member.incarnation === peer.incarnation && !this.isDisplaced(peer);
    return !this.#showsPastView(peer, shown);
  }

  /**
   * True if the peer shows a view that this node has left. The incarnation counts too, because restarted nodes may
   * reuse a view id.
   */
  #showsPastView(peer: Peer, shown: View["id"]): boolean {
    return this.#pastViews.some(
      ({ id, memberOf }) =>
        id.number === shown.number &&
        id.proposer === shown.proposer &&
        memberOf.get(peer.id)?.incarnation === peer.incarnation,
    );
  }

  /** Recomputes the reachable set. The array keeps its identity if nothing changed. */
  refreshReachable(nowMs: number): ReachableChange {
    const reachable: MemberRef[] = [];
    for (const peer of this.peerList) {
      if (this.#isUsable(peer, nowMs)) reachable.push({ id: peer.id, incarnation: peer.incarnation });
    }
    if (sameReachable(reachable, this.reachable)) return "same";
    const before = this.reachable;
    this.reachable = reachable;
    this.reachableIds = new Set(reachable.map(({ id }) => id));
    const lost = before.some(({ id, incarnation }) => !this.isReachable(id, incarnation));
    return lost ? "lost" : "grown";
  }

  isReachable(id: NodeId, incarnation: Incarnation): boolean {
    return this.reachableIds.has(id) && this.peers.get(id)?.incarnation === incarnation;
  }

  /** True if the reachable set equals the view. */
  isSettled(): boolean {
    return (
      this.reachable.length === this.view.members.length - 1 && this.reachable.every(({ id }) => this.memberOf.has(id))
    );
  }

  /**
   * True if the backends' reports contradict the view. Only members that show this view count. Losing quorum takes one
   * report; gaining it takes all.
   */
  isQuorumOutdated(): boolean {
    const { id, members, backendQuorate, backendVotes } = this.view;
    if (backendQuorate === undefined) return false;
    const reports = members.map((member) => {
      if (member.id === this.self) return this.ringReport;
      const peer = this.peers.get(member.id);
      return peer?.shown?.number === id.number && peer.shown.proposer === id.proposer ? peer.ringReport : undefined;
    });
    const areKnown = reports.every((report) => report !== undefined);
    if (areKnown && !sameVotes(combineVotes(reports.map((report) => report?.votes)), backendVotes)) return true;
    return backendQuorate ? reports.some((report) => report?.quorate === false) : isOneQuorum(reports);
  }

  /** Records the departure of current members that are not in `members`. */
  recordDepartures(members: readonly MemberRef[]): void {
    for (const old of this.view.members) {
      if (
        old.id === this.self ||
        members.some((member) => member.id === old.id && member.incarnation === old.incarnation)
      ) {
        continue;
      }
      learnDeparture(this.departures, { id: old.id, incarnation: old.incarnation, cause: this.#causeOf(old) });
    }
  }

  #causeOf(old: ViewMember): DepartureCause {
    const peer = this.peers.get(old.id);
    if (peer === undefined) return "unreachable";
    if (peer.leftIncarnation === old.incarnation) return "left";
    if (peer.incarnation > old.incarnation) return "restarted";
    return peer.isAlive ? "unreachable" : "silent";
  }

  /** The last contact with each current member that `next` drops. */
  lastHeardOfLost(next: View): Record<string, number> {
    const lastHeardMs: Record<string, number> = {};
    for (const old of this.view.members) {
      if (
        old.id === this.self ||
        next.members.some((member) => member.id === old.id && member.incarnation === old.incarnation)
      ) {
        continue;
      }
      const peer = this.peers.get(old.id);
      if (peer === undefined) continue;
      const seenMs = peer.incarnation === old.incarnation ? peer.lastSeenMs : peer.previousIncarnationSeenMs;
      if (Number.isFinite(seenMs)) lastHeardMs[String(old.id)] = seenMs;
    }
    return lastHeardMs;
  }

  install(view: View): void {
    this.recordDepartures(view.members);
    for (const departure of view.departures) learnDeparture(this.departures, departure);
    for (const member of view.members) this.departures.delete(member.id);
    if (this.view.members.length > 1) {
      this.#pastViews.push({ id: this.view.id, memberOf: this.memberOf });
      if (this.#pastViews.length > MAX_PAST_VIEWS) this.#pastViews.shift();
    }
    this.view = view;
    this.memberOf = new Map(view.members.map((member) => [member.id, member]));
    for (const peer of this.peerList) peer.mustEvict &&= this.isMember(peer);
  }
}
