// View agreement protocol: the lowest prospective member proposes; the others accept, refuse or hold the proposal. Lost
// datagrams are resent.
//
// To hold a proposal is to leave it unanswered for now. agreement.ts has the state: the `own` proposal, the `held`
// ones, and the one that is accepted and `awaited`. targets.ts chooses the view to aim for, and acceptance.ts says
// which proposal is accepted.

import { assert } from "../assert.ts";
import type { EventCode } from "../event-codes.ts";
import { combineVotes } from "../quorum/backend-votes.ts";
import { isAcceptable } from "./acceptance.ts";
import {
  type AcceptedProposal,
  type Agreement,
  type HeldProposal,
  MAX_FAST_RETRIES,
  type OwnProposal,
  sameMembers,
} from "./agreement.ts";
import { votesIn } from "./clique.ts";
import type { Accept, Datagram, Install, MemberRef, Propose, Refuse } from "./datagram.ts";
import { type DepartureMap, learnDeparture, listDepartures } from "./departures.ts";
import { Exclusions } from "./exclusions.ts";
import type { PeerTable, ReachableChange } from "./peer-table.ts";
import type { Peer } from "./peers.ts";
import { isOneQuorum, type RingReport } from "./ring.ts";
import { planGrowth, planShrink, type ShrinkPlan } from "./targets.ts";
import type { ChainPosition, Incarnation, NodeId, View, ViewMember } from "./view.ts";

/** Bounds of the retransmission interval, which is a quarter of the heartbeat interval. */
const MIN_RETRY_MS = 10;
const MAX_RETRY_MS = 100;

/**
 * How long a new voter counts as arriving, in addition to the detection timeout. A voter that has missed the addition
 * of a member is told of it within seconds.
 */
const ARRIVAL_MS = 5_000;

export interface NegotiationPort {
  readonly send: (to: NodeId, datagram: Datagram) => void;
  readonly install: (view: View, nowMs: number) => void;
  readonly note: (code: EventCode, text: string, node?: NodeId) => void;
  /** Counts a datagram that contradicts the protocol. */
  readonly drop: () => void;
}

export interface NegotiationConfig {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
  readonly chain?: ChainPosition;
}

export class Negotiation {
  chain: ChainPosition;
  readonly retryMs: number;
  readonly #config: NegotiationConfig;
  readonly #table: PeerTable;
  readonly #agreement: Agreement;
  readonly #port: NegotiationPort;
  readonly exclusions: Exclusions;
  /** The plan for dropping members, and the wanted view with new nodes. Shrinking goes first. */
  #shrink: ShrinkPlan = { kind: "none" };
  #grow: readonly MemberRef[] | undefined;
  /** A new view of the same members is wanted. */
  #renewing = false;
  /** The peers whose disagreement was reported in this view. */
  readonly #reported = new Set<NodeId>();
  /** Each of these four flags marks a decision that `decide` must make again. */
  #shrinkStale = false;
  #growStale = false;
  #heldStale = false;
  #proposalStale = false;

  constructor(config: NegotiationConfig, table: PeerTable, agreement: Agreement, port: NegotiationPort) {
    this.#config = config;
    this.#table = table;
    this.#agreement = agreement;
    this.#port = port;
    this.chain = config.chain ?? { primaryNumber: 0, seniority: 0 };
    this.retryMs = Math.min(MAX_RETRY_MS, Math.max(MIN_RETRY_MS, config.heartbeatIntervalMs / 4));
    this.exclusions = new Exclusions(config, table);
  }

  /** A datagram from a suspected peer may resolve the suspicion. */
  receivedFrom(id: NodeId): void {
    if (this.#shrink.kind === "wait" && this.#shrink.unsettled.includes(id)) this.#shrinkStale = true;
  }

  /** The peer's reachable set or view has changed. */
  peerChanged(peer: Peer): void {
    this.#heldStale = this.#agreement.held.length > 0;
    if (!this.#table.isMember(peer)) return;
    const { reachable, memberOf } = this.#table;
    const lacksOne = reachable.some(({ id }) => id !== peer.id && memberOf.has(id) && !peer.reaches.has(id));
    const lacksSelf = peer.reaches.get(this.#config.self) !== this.#config.incarnation;
    if (lacksOne || lacksSelf || this.#shrink.kind !== "none") this.#shrinkStale = true;
  }

  reachableChanged(change: ReachableChange): void {
    if (change === "lost") {
      this.#shrinkStale = true;
      this.#grow = undefined;
      this.#proposalStale = true;
    }
    this.#heldStale = true;
  }

  reconsider(): void {
    this.#shrinkStale = true;
    this.#heldStale = true;
  }

  /** True if no view change is wanted, proposed or accepted. */
  get isSettled(): boolean {
    const { own, awaited } = this.#agreement;
    return this.#shrink.kind === "none" && own === undefined && awaited === undefined;
  }

  /** Requests a new view of the same members. Any other new view satisfies it too. */
  renew(): void {
    this.#renewing = this.#table.view.members.length > 1;
    this.#proposalStale = true;
  }

  /** The join batching delay has passed. */
  admitJoiners(): void {
    this.#growStale = true;
  }

  deadlineMs(): number {
    const { own, awaited } = this.#agreement;
    return Math.min(own?.retryAtMs ?? Number.POSITIVE_INFINITY, awaited?.retryAtMs ?? Number.POSITIVE_INFINITY);
  }

  /** Runs one round of decisions. Returns true if a view was installed. */
  decide(nowMs: number): boolean {
    if (this.#shrinkStale || this.#growStale || this.#heldStale) {
      const sinceMs = nowMs - ARRIVAL_MS - this.#config.detectionTimeoutMs;
      this.#table.isVoterArriving = this.chain.seniority > 0 && this.#table.hasVoterSince(sinceMs);
    }

    if (this.#shrinkStale) {
      this.#shrinkStale = false;
      this.#shrink = planShrink(this.#table);
      if (this.#shrink.kind !== "none") this.#grow = undefined;
      this.#heldStale = true;
      this.#proposalStale = true;
    }

    if (this.#growStale) {
      this.#growStale = false;
      if (this.#shrink.kind === "none" && this.#agreement.awaited === undefined) {
        this.#grow = planGrowth(this.#table);
        this.#heldStale = true;
        this.#proposalStale = true;
      }
    }

    const installedBefore = this.#table.view.id;
    if (this.#heldStale) {
      this.#heldStale = false;
      if (this.#agreement.held.length > 0) this.#respondToHeldProposals(nowMs);
    }

    if (this.#proposalStale) {
      this.#proposalStale = false;
      this.#proposeOrWait(nowMs);
    }

    return this.#table.view.id !== installedBefore;
  }

  /** Proposes the wanted view, or waits for the node that should. */
  #proposeOrWait(nowMs: number): void {
    const wanted = this.#shrink.kind === "target" ? this.#shrink.members : this.#grow;
    const agreement = this.#agreement;
    if (wanted === undefined && this.#renewing && this.#shrink.kind === "none") {
      this.#proposeSame(nowMs);
      return;
    }
    if (wanted === undefined || this.#shrink.kind === "wait") {
      agreement.own = undefined;
      return;
    }
    if (agreement.awaited !== undefined && !sameMembers(agreement.awaited.members, wanted)) {
      if (this.#shrink.kind !== "target") return;
      agreement.awaited = undefined;
    }
    if (wanted.length === 1) this.installAlone(nowMs);
    else if (wanted[0]!.id !== this.#config.self) this.#waitFor(wanted, nowMs);
    else if (agreement.own === undefined || !sameMembers(agreement.own.members, wanted))
      this.#propose(wanted, 0, nowMs);
  }

  /** Only this node knows that a new view is needed, so it proposes regardless of its id. */
  #proposeSame(nowMs: number): void {
    const { own, awaited } = this.#agreement;
    const members = this.#table.view.members.map(({ id, incarnation }) => ({ id, incarnation }));
    if (awaited === undefined && (own === undefined || !sameMembers(own.members, members)))
      this.#propose(members, 0, nowMs);
  }

  /** If the expected proposer never proposes, it wants another view, and this node gives up on it. */
  #waitFor(wanted: readonly MemberRef[], nowMs: number): void {
    this.#agreement.own = undefined;
    const unwilling = this.exclusions.waitFor(wanted, nowMs);
    if (unwilling !== undefined) this.#giveUpOn(unwilling, wanted, nowMs);
  }

  #giveUpOn(peer: Peer, wanted: readonly MemberRef[], nowMs: number): void {
    this.exclusions.giveUpOn(peer, wanted, this.#shrink.kind === "target", nowMs);
    if (this.#reported.has(peer.id)) return;

    this.#reported.add(peer.id);
    const text = `and this node cannot form a cluster at the moment, so this node continues without it. Compare "nodes" in both configuration files, and check the network between them.`;
    this.#port.note("peer-disagrees", text, peer.id);
  }

  /** Proposes these members under a new number. `raises` counts how often a higher promise has forced a new number. */
  #propose(members: readonly MemberRef[], raises: number, nowMs: number): void {
    let promised = 0;
    for (const { id } of members) promised = Math.max(promised, this.#table.peers.get(id)?.promised ?? 0);
    const id = { number: this.#agreement.nextNumber(promised), proposer: this.#config.self };
    this.#agreement.promise(id, members);
    this.#agreement.awaited = undefined;
    const retryAtMs = nowMs + this.retryMs;
    const own: OwnProposal = { id, members, accepts: new Map(), raises, superseded: false, retries: 0, retryAtMs };
    this.#agreement.own = own;
    this.#sendProposal(own);
  }

  #sendProposal(own: OwnProposal): void {
    const { self, incarnation } = this.#config;
    const proposal: Propose = { type: "propose", incarnation, id: own.id, members: own.members };
    for (const { id } of own.members) {
      if (id !== self && !own.accepts.has(id)) this.#port.send(id, proposal);
    }
  }

  /** A singleton view needs no agreement. */
  installAlone(nowMs: number): void {
    const { self, incarnation, featureLevel } = this.#config;
    const id = { number: this.#agreement.nextNumber(0), proposer: self };
    const alone: ViewMember = { id: self, incarnation, featureLevel, ...this.chain };
    this.#agreement.promise(id, [alone]);
    this.#table.recordDepartures([alone]);
    const departures = listDepartures(this.#table.departures, [alone]);
    this.#finish({ id, members: [alone], departures, ...this.#backendQuorum([]) }, nowMs);
  }

  /** Combines the backend quorum reports of all members. */
  #backendQuorum(others: readonly (RingReport | undefined)[]): Pick<View, "backendQuorate" | "backendVotes"> {
    const { ringReport: report } = this.#table;
    if (report === undefined) return {};
    const votes = combineVotes([report, ...others].map((one) => one?.votes));
    return {
      backendQuorate: isOneQuorum([report, ...others]),
      ...(votes === undefined ? {} : { backendVotes: votes }),
    };
  }

  #finish(view: View, nowMs: number): void {
    const { number } = view.id;
    // A peer can announce a number so high that adding one has no effect.
    assert(number > this.#table.view.id.number || !Number.isSafeInteger(number), "view numbers must grow");
    assert(this.#agreement.hasAcceptedView(view), "a node installs only a view that it has accepted");

    this.#shrink = { kind: "none" };
    this.#grow = undefined;
    this.#renewing = false;
    this.exclusions.reset();
    this.#reported.clear();
    this.#shrinkStale = true;
    this.#heldStale = true;
    this.#port.install(view, nowMs);
  }

  /** Handles the datagrams of view agreement. Heartbeats and leaves are handled in membership.ts. */
  receive(peer: Peer, datagram: Datagram, nowMs: number): void {
    switch (datagram.type) {
      case "propose":
        this.#onPropose(peer, datagram, nowMs);
        break;
      case "accept":
        this.#onAccept(peer, datagram, nowMs);
        break;
      case "refuse":
        this.#onRefuse(peer, datagram, nowMs);
        break;
      case "install":
        this.#onInstall(datagram, nowMs);
        break;
      default:
        // Channel datagrams only count as a sign of life here.
        break;
    }
  }

  #onPropose(peer: Peer, proposal: Propose, nowMs: number): void {
    const { id, members } = proposal;
    const { self, incarnation } = this.#config;
    const installed = this.#table.view.id;
    if (id.proposer !== peer.id || sameId(id, installed)) return;
    // Refuse an equal number too: only a refusal makes the proposer choose a higher one.
    if (id.number <= installed.number) {
      this.#refuse(id);
      return;
    }
    if (!members.some((member) => member.id === self && member.incarnation === incarnation)) return;
    if (!isWellFormed(proposal)) this.#port.drop();
    else if (this.#agreement.hasAccepted(id)) this.#sendAccept(id, members);
    else if (id.number <= this.#agreement.promised) this.#refuse(id);
    else {
      this.#agreement.hold(id, members, nowMs);
      this.#heldStale = true;
    }
  }

  #refuse(id: View["id"]): void {
    const { incarnation } = this.#config;
    this.#port.send(id.proposer, { type: "refuse", incarnation, id, promised: this.#agreement.promised });
  }

  /**
   * Answers the held proposals, the one with the most votes first. One that is not acceptable yet stays held, until
   * this node has promised its number to another, or the hold limit has passed.
   */
  #respondToHeldProposals(nowMs: number): void {
    const best = [...this.#agreement.held].sort(
      (a, b) =>
        votesIn(this.#table, b.members) - votesIn(this.#table, a.members) ||
        b.members.length - a.members.length ||
        b.id.number - a.id.number,
    );
    for (const held of best) {
      const superseded = held.id.number <= this.#agreement.promised;
      if (!superseded && isAcceptable(held, this.#agreement, this.#shrink, this.#table)) this.#accept(held, nowMs);
      else if (superseded || nowMs - held.sinceMs >= this.exclusions.holdLimitMs) this.#refuse(held.id);
      else continue;
      this.#agreement.drop(held);
    }
  }

  #accept(held: HeldProposal, nowMs: number): void {
    this.#agreement.promise(held.id, held.members);
    this.#agreement.own = undefined;
    const before = this.#agreement.awaited;
    const awaited: AcceptedProposal = {
      id: held.id,
      members: held.members,
      repeats: before && sameMembers(before.members, held.members) ? before.repeats + 1 : 0,
      retries: 0,
      retryAtMs: nowMs + this.retryMs,
    };
    this.#agreement.awaited = awaited;
    this.#sendAccept(held.id, held.members);
  }

  #sendAccept(id: View["id"], members: readonly MemberRef[]): void {
    const { incarnation, featureLevel } = this.#config;
    const { ringReport: report } = this.#table;
    this.#table.recordDepartures(members);
    const departures = listDepartures(this.#table.departures, members);
    const accept: Accept = { type: "accept", incarnation, id, chain: this.chain, featureLevel, departures };
    this.#port.send(id.proposer, report === undefined ? accept : { ...accept, word: report });
  }

  #onAccept(peer: Peer, accept: Accept, nowMs: number): void {
    const { own } = this.#agreement;
    if (own !== undefined && sameId(own.id, accept.id)) {
      const named = own.members.some(({ id, incarnation }) => id === peer.id && incarnation === peer.incarnation);
      if (!named) return;
      if (accept.chain.primaryNumber >= own.id.number) {
        // The view number must exceed the member's primary number.
        this.#agreement.promised = Math.max(this.#agreement.promised, accept.chain.primaryNumber);
        this.#propose(own.members, own.raises + 1, nowMs);
        return;
      }
      own.accepts.set(peer.id, accept);
      if (own.accepts.size === own.members.length - 1) this.#installOwn(own, nowMs);
    } else if (sameId(this.#table.view.id, accept.id) && this.#table.isMember(peer)) {
      this.#sendInstall(peer.id, this.#table.view);
    }
  }

  #installOwn(own: OwnProposal, nowMs: number): void {
    const { self, incarnation, featureLevel } = this.#config;
    this.#table.recordDepartures(own.members);
    const departures: DepartureMap = new Map(this.#table.departures);
    const members: ViewMember[] = [];
    for (const member of own.members) {
      const accept = own.accepts.get(member.id);
      assert(accept !== undefined || member.id === self, "a view is installed only after all members have accepted it");
      if (accept === undefined) members.push({ id: self, incarnation, featureLevel, ...this.chain });
      else {
        const { primaryNumber, seniority } = accept.chain;
        members.push({ ...member, primaryNumber, seniority, featureLevel: accept.featureLevel });
        for (const departure of accept.departures) learnDeparture(departures, departure);
      }
    }
    const reports = [...own.accepts.values()].map(({ word: report }) => report);
    const view: View = {
      id: own.id,
      members,
      departures: listDepartures(departures, members),
      ...this.#backendQuorum(reports),
    };
    for (const { id } of members) if (id !== self) this.#sendInstall(id, view);
    this.#finish(view, nowMs);
  }

  #sendInstall(to: NodeId, view: View): void {
    const install: Install = { type: "install", incarnation: this.#config.incarnation, view };
    this.#port.send(to, install);
  }

  #onRefuse(peer: Peer, refusal: Refuse, nowMs: number): void {
    const { own } = this.#agreement;
    if (own === undefined || !sameId(own.id, refusal.id)) return;
    peer.promised = Math.max(peer.promised, refusal.promised);
    if (refusal.promised >= own.id.number) {
      this.#agreement.promised = Math.max(this.#agreement.promised, refusal.promised);
      if (this.#renewing) {
        this.#letOthersRenew(own, nowMs);
        return;
      }
      // Duelling proposers fall back to the slower retransmission timer.
      if (own.raises < MAX_FAST_RETRIES) this.#propose(own.members, own.raises + 1, nowMs);
      return;
    }

    // The peer has refused for another reason than the number: it wants a different view.
    this.#giveUpOn(peer, own.members, nowMs);
    this.#agreement.own = undefined;
  }

  /** Several members may renew the view at once. Retries are staggered by position, so that the first one wins. */
  #letOthersRenew(own: OwnProposal, nowMs: number): void {
    if (own.superseded) return;
    own.superseded = true;
    const place = own.members.findIndex(({ id }) => id === this.#config.self);
    own.retryAtMs = nowMs + this.retryMs * (1 + place);
  }

  #onInstall(install: Install, nowMs: number): void {
    const { view } = install;
    const { self, incarnation } = this.#config;
    const isNew = view.id.number > this.#table.view.id.number && this.#agreement.hasAccepted(view.id);
    if (!isNew) return;
    if (!view.members.some((member) => member.id === self && member.incarnation === incarnation)) return;
    // Only this node knows when all have accepted its own proposal.
    if (view.id.proposer === self || !this.#agreement.hasAcceptedView(view)) this.#port.drop();
    else this.#finish(view, nowMs);
  }

  /**
   * Resends the install to a member that still shows an older view, if the proposer is gone or cannot reach it.
   * Otherwise the proposer does that, when the member repeats its accept.
   */
  resendInstall(peer: Peer, nowMs: number): void {
    const { view, reachableIds } = this.#table;
    if (peer.shown === undefined || peer.shown.number >= view.id.number || !this.#table.isMember(peer)) return;
    if (reachableIds.has(view.id.proposer) && peer.reaches.has(view.id.proposer)) return;
    if (nowMs - peer.installSentMs < this.retryMs) return;
    peer.installSentMs = nowMs;
    this.#sendInstall(peer.id, view);
  }

  runTimers(nowMs: number): void {
    const { own, awaited } = this.#agreement;
    if (this.#renewing && own === undefined && awaited === undefined) this.#proposalStale = true;
    if (own !== undefined && nowMs >= own.retryAtMs) {
      own.retries += 1;
      own.retryAtMs = nowMs + this.#retryDelayMs(own.retries);
      if (own.superseded || this.#agreement.promised > own.id.number) this.#propose(own.members, 0, nowMs);
      else this.#sendProposal(own);
    }
    if (awaited !== undefined && nowMs >= awaited.retryAtMs) {
      awaited.retries += 1;
      awaited.retryAtMs = nowMs + this.#retryDelayMs(awaited.retries);
      if (awaited.retries > MAX_FAST_RETRIES) this.#agreement.awaited = undefined;
      else this.#sendAccept(awaited.id, awaited.members);
    }
  }

  #retryDelayMs(retries: number): number {
    return retries > MAX_FAST_RETRIES ? this.#config.heartbeatIntervalMs : this.retryMs;
  }
}

/** True if the members include the proposer, and are sorted by id without repetition. */
function isWellFormed({ id, members }: Propose): boolean {
  const isSorted = members.every((member, at) => member.id > (members[at - 1]?.id ?? Number.NEGATIVE_INFINITY));
  return isSorted && members.some((member) => member.id === id.proposer);
}

function sameId(a: View["id"], b: View["id"]): boolean {
  return a.number === b.number && a.proposer === b.proposer;
}
