// View agreement protocol: the lowest prospective member proposes; the others accept, refuse or hold the proposal. Lost datagrams are resent.

import { isBugInjected, type Plantable } from "../planted-fault.ts";
import { votesTogether } from "../quorum/backend-votes.ts";
import {
  type Agreement,
  type Awaited,
  type HeldProposal,
  MAX_QUICK_REPEATS,
  type OwnProposal,
  sameMembers,
} from "./agreement.ts";
import { compareCliques } from "./clique.ts";
import type { Accept, Datagram, Heard, Install, Propose, Refuse } from "./datagram.ts";
import { type DepartureMap, learnDeparture, listDepartures } from "./departures.ts";
import { Patience } from "./patience.ts";
import type { Peer } from "./peers.ts";
import { isOneQuorum, type RingWord } from "./ring.ts";
import type { RowChange, Surroundings } from "./surroundings.ts";
import { type ShrinkWish, seniorityRank, wishToGrow, wishToShrink } from "./targets.ts";
import type { ChainPosition, Incarnation, NodeId, View, ViewMember } from "./view.ts";

/** Bounds of the retransmission interval, which is a quarter of the heartbeat interval. */
const MIN_REPEAT_MS = 10;
const MAX_REPEAT_MS = 100;

export interface NegotiationPort {
  readonly send: (to: NodeId, datagram: Datagram) => void;
  readonly install: (view: View, nowMs: number) => void;
  readonly note: (code: string, text: string, node?: NodeId) => void;
}

export interface NegotiationConfig extends Plantable {
  readonly self: NodeId;
  readonly incarnation: Incarnation;
  readonly featureLevel: number;
  readonly heartbeatIntervalMs: number;
  readonly detectionTimeoutMs: number;
  readonly chain?: ChainPosition;
}

export class Negotiation {
  chain: ChainPosition;
  readonly repeatMs: number;
  readonly #config: NegotiationConfig;
  readonly #surroundings: Surroundings;
  readonly #agreement: Agreement;
  readonly #port: NegotiationPort;
  readonly patience: Patience;
  #shrink: ShrinkWish = { wish: "none" };
  #grow: readonly Heard[] | undefined;
  /** A new view of the same members is wanted. */
  #renewing = false;
  #shrinkStale = false;
  #growStale = false;
  #heldStale = false;
  #proposalStale = false;

  constructor(config: NegotiationConfig, surroundings: Surroundings, agreement: Agreement, port: NegotiationPort) {
    this.#config = config;
    this.#surroundings = surroundings;
    this.#agreement = agreement;
    this.#port = port;
    this.chain = config.chain ?? { primaryNumber: 0, seniority: 0 };
    this.repeatMs = Math.min(MAX_REPEAT_MS, Math.max(MIN_REPEAT_MS, config.heartbeatIntervalMs / 4));
    this.patience = new Patience(config, surroundings);
  }

  /** A datagram from a suspected peer may resolve the suspicion. */
  heardFrom(id: NodeId): void {
    if (this.#shrink.wish === "wait" && this.#shrink.unsettled.includes(id)) this.#shrinkStale = true;
  }

  /** The peer's reachable set or view has changed. */
  peerChanged(peer: Peer): void {
    this.#heldStale = this.#agreement.held.length > 0;
    if (!this.#surroundings.isMember(peer)) return;
    const { row, memberOf } = this.#surroundings;
    const lacksOne = row.some(({ id }) => id !== peer.id && memberOf.has(id) && !peer.hears.has(id));
    const lacksSelf = peer.hears.get(this.#config.self) !== this.#config.incarnation;
    if (lacksOne || lacksSelf || this.#shrink.wish !== "none") this.#shrinkStale = true;
  }

  rowChanged(change: RowChange): void {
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
    return this.#shrink.wish === "none" && own === undefined && awaited === undefined;
  }

  /** Requests a new view of the same members. Any other new view satisfies it too. */
  renew(): void {
    this.#renewing = this.#surroundings.view.members.length > 1;
    this.#proposalStale = true;
  }

  /** The join batching delay has passed. */
  welcome(): void {
    this.#growStale = true;
  }

  deadlineMs(): number {
    const { own, awaited } = this.#agreement;
    return Math.min(own?.repeatAtMs ?? Number.POSITIVE_INFINITY, awaited?.repeatAtMs ?? Number.POSITIVE_INFINITY);
  }

  /** Runs one round of decisions. Returns true if a view was installed. */
  decide(nowMs: number): boolean {
    if (this.#shrinkStale) {
      this.#shrinkStale = false;
      this.#shrink = wishToShrink(this.#surroundings);
      if (this.#shrink.wish !== "none") this.#grow = undefined;
      this.#heldStale = true;
      this.#proposalStale = true;
    }
    if (this.#growStale) {
      this.#growStale = false;
      if (this.#shrink.wish === "none" && this.#agreement.awaited === undefined) {
        this.#grow = wishToGrow(this.#surroundings);
        this.#heldStale = true;
        this.#proposalStale = true;
      }
    }
    const installedBefore = this.#surroundings.view.id;
    if (this.#heldStale) {
      this.#heldStale = false;
      if (this.#agreement.held.length > 0) this.#answerHeld(nowMs);
    }
    if (this.#proposalStale) {
      this.#proposalStale = false;
      this.#pursue(nowMs);
    }
    return this.#surroundings.view.id !== installedBefore;
  }

  /** Proposes the wanted view, or waits for the node that should. */
  #pursue(nowMs: number): void {
    const wanted = this.#shrink.wish === "target" ? this.#shrink.members : this.#grow;
    const agreement = this.#agreement;
    if (wanted === undefined && this.#renewing && this.#shrink.wish === "none") {
      this.#proposeSame(nowMs);
      return;
    }
    if (wanted === undefined || this.#shrink.wish === "wait") {
      agreement.own = undefined;
      return;
    }
    if (agreement.awaited !== undefined && !sameMembers(agreement.awaited.members, wanted)) {
      if (this.#shrink.wish !== "target") return;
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
    const members = this.#surroundings.view.members.map(({ id, incarnation }) => ({ id, incarnation }));
    if (awaited === undefined && (own === undefined || !sameMembers(own.members, members)))
      this.#propose(members, 0, nowMs);
  }

  /** If the expected proposer never proposes, it wants another view, and this node gives up on it. */
  #waitFor(wanted: readonly Heard[], nowMs: number): void {
    this.#agreement.own = undefined;
    const unwilling = this.patience.waitFor(wanted, nowMs);
    if (unwilling !== undefined) this.#giveUpOn(unwilling, wanted, nowMs);
  }

  #giveUpOn(peer: Peer, wanted: readonly Heard[], nowMs: number): void {
    this.patience.giveUpOn(peer, wanted, this.#shrink.wish === "target", nowMs);
    const text = `Node ${peer.id} and this node cannot form a cluster at the moment, so this node goes on without it. Compare "nodes" in both configuration files, and check the network between them.`;
    this.#port.note("peer-disagrees", text, peer.id);
  }

  #propose(members: readonly Heard[], raises: number, nowMs: number): void {
    let promised = 0;
    for (const { id } of members) promised = Math.max(promised, this.#surroundings.peers.get(id)?.promised ?? 0);
    const id = { number: this.#agreement.nextNumber(promised), proposer: this.#config.self };
    this.#agreement.promise(id);
    this.#agreement.awaited = undefined;
    const repeatAtMs = nowMs + this.repeatMs;
    const own: OwnProposal = { id, members, accepts: new Map(), raises, outdone: false, repeats: 0, repeatAtMs };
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
    this.#agreement.promise(id);
    const alone: ViewMember = { id: self, incarnation, featureLevel, ...this.chain };
    this.#surroundings.learnLosses([alone]);
    const departures = listDepartures(this.#surroundings.departures, [alone]);
    this.#finish({ id, members: [alone], departures, ...this.#backendQuorum([]) }, nowMs);
  }

  /** Combines the backend quorum reports of all members. */
  #backendQuorum(others: readonly (RingWord | undefined)[]): Pick<View, "backendQuorate" | "backendVotes"> {
    const { word } = this.#surroundings;
    if (word === undefined) return {};
    const votes = votesTogether([word, ...others].map((one) => one?.votes));
    return { backendQuorate: isOneQuorum([word, ...others]), ...(votes === undefined ? {} : { backendVotes: votes }) };
  }

  #finish(view: View, nowMs: number): void {
    this.#shrink = { wish: "none" };
    this.#grow = undefined;
    this.#renewing = false;
    this.patience.reset();
    this.#shrinkStale = true;
    this.#heldStale = true;
    this.#port.install(view, nowMs);
  }

  /** Handles everything except heartbeats and leaves. */
  receive(peer: Peer, datagram: Datagram, nowMs: number): void {
    switch (datagram.type) {
      case "propose":
        this.#takeProposal(peer, datagram, nowMs);
        break;
      case "accept":
        this.#takeAccept(peer, datagram, nowMs);
        break;
      case "refuse":
        this.#takeRefusal(peer, datagram, nowMs);
        break;
      case "install":
        this.#takeInstall(datagram, nowMs);
        break;
      default:
        // Channel datagrams only count as a sign of life here.
        break;
    }
  }

  #takeProposal(peer: Peer, proposal: Propose, nowMs: number): void {
    const { id, members } = proposal;
    const { self, incarnation } = this.#config;
    const installed = this.#surroundings.view.id;
    if (id.proposer !== peer.id || sameId(id, installed)) return;
    // Refuse an equal number too: only a refusal makes the proposer choose a higher one.
    if (id.number <= installed.number) {
      this.#refuse(id);
      return;
    }
    if (!members.some((member) => member.id === self && member.incarnation === incarnation)) return;
    if (this.#agreement.hasAccepted(id)) this.#sendAccept(id, members);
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

  #answerHeld(nowMs: number): void {
    const best = [...this.#agreement.held].sort(
      (a, b) => b.members.length - a.members.length || b.id.number - a.id.number,
    );
    for (const held of best) {
      const outdone = held.id.number <= this.#agreement.promised;
      if (!outdone && this.#isAcceptable(held)) this.#accept(held, nowMs);
      else if (outdone || nowMs - held.sinceMs >= this.patience.holdLimitMs) this.#refuse(held.id);
      else continue;
      this.#agreement.drop(held);
    }
  }

  #isAcceptable(held: HeldProposal): boolean {
    const surroundings = this.#surroundings;
    const { self, incarnation } = this.#config;
    for (const member of held.members) {
      const fits =
        member.id === self ? member.incarnation === incarnation : surroundings.rowHas(member.id, member.incarnation);
      if (!fits) return false;
    }
    const ids = held.members.map(({ id }) => id);
    const own = this.#agreement.own;
    if (
      own !== undefined &&
      compareCliques(
        ids,
        own.members.map(({ id }) => id),
      ) < 0
    )
      return false;
    const proposed = new Set(ids);
    if (surroundings.view.members.every(({ id }) => proposed.has(id))) return true;
    // The proposal drops members, either to join a larger view or because they failed.
    if (!ids.every((id) => surroundings.memberOf.has(id))) {
      return this.#shrink.wish === "none" && ids.length > surroundings.view.members.length;
    }
    if (this.#shrink.wish !== "target") return false;
    const wanted = this.#shrink.members;
    return (
      compareCliques(
        ids,
        wanted.map(({ id }) => id),
        seniorityRank(surroundings.view),
      ) >= 0
    );
  }

  #accept(held: HeldProposal, nowMs: number): void {
    this.#agreement.promise(held.id);
    this.#agreement.own = undefined;
    const awaited: Awaited = { id: held.id, members: held.members, repeats: 0, repeatAtMs: nowMs + this.repeatMs };
    this.#agreement.awaited = awaited;
    this.#sendAccept(held.id, held.members);
  }

  #sendAccept(id: View["id"], members: readonly Heard[]): void {
    const { incarnation, featureLevel } = this.#config;
    const { word } = this.#surroundings;
    this.#surroundings.learnLosses(members);
    const departures = listDepartures(this.#surroundings.departures, members);
    const accept: Accept = { type: "accept", incarnation, id, chain: this.chain, featureLevel, departures };
    this.#port.send(id.proposer, word === undefined ? accept : { ...accept, word });
  }

  #takeAccept(peer: Peer, accept: Accept, nowMs: number): void {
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
    } else if (sameId(this.#surroundings.view.id, accept.id) && this.#surroundings.isMember(peer)) {
      this.#sendInstall(peer.id, this.#surroundings.view);
    }
  }

  #installOwn(own: OwnProposal, nowMs: number): void {
    const { self, incarnation, featureLevel } = this.#config;
    this.#surroundings.learnLosses(own.members);
    const departures: DepartureMap = new Map(this.#surroundings.departures);
    const members: ViewMember[] = [];
    for (const member of own.members) {
      const accept = own.accepts.get(member.id);
      if (accept === undefined) members.push({ id: self, incarnation, featureLevel, ...this.chain });
      else {
        const { primaryNumber, seniority } = accept.chain;
        members.push({ ...member, primaryNumber, seniority, featureLevel: accept.featureLevel });
        for (const departure of accept.departures) learnDeparture(departures, departure);
      }
    }
    const words = [...own.accepts.values()].map(({ word }) => word);
    const view: View = {
      id: own.id,
      members,
      departures: listDepartures(departures, members),
      ...this.#backendQuorum(words),
    };
    for (const { id } of members) if (id !== self) this.#sendInstall(id, view);
    this.#finish(view, nowMs);
  }

  #sendInstall(to: NodeId, view: View): void {
    const install: Install = { type: "install", incarnation: this.#config.incarnation, view };
    this.#port.send(to, install);
  }

  #takeRefusal(peer: Peer, refusal: Refuse, nowMs: number): void {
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
      if (own.raises < MAX_QUICK_REPEATS) this.#propose(own.members, own.raises + 1, nowMs);
      return;
    }
    this.#giveUpOn(peer, own.members, nowMs);
    this.#agreement.own = undefined;
  }

  /** Several members may renew the view at once. Retries are staggered by position, so that the first one wins. */
  #letOthersRenew(own: OwnProposal, nowMs: number): void {
    if (own.outdone) return;
    own.outdone = true;
    const place = own.members.findIndex(({ id }) => id === this.#config.self);
    own.repeatAtMs = nowMs + this.repeatMs * (1 + place);
  }

  #takeInstall(install: Install, nowMs: number): void {
    const { view } = install;
    const { self, incarnation } = this.#config;
    const isNew = view.id.number > this.#surroundings.view.id.number && this.#agreement.hasAccepted(view.id);
    if (!isNew && !isBugInjected(this.#config, "stale-view-accepted")) return;
    if (!view.members.some((member) => member.id === self && member.incarnation === incarnation)) return;
    this.#finish(view, nowMs);
  }

  /** Resends a lost install. The proposer does this, or any member once the proposer is gone. */
  repeatInstallTo(peer: Peer, nowMs: number): void {
    const { view, rowIds } = this.#surroundings;
    if (peer.shown === undefined || peer.shown.number >= view.id.number || !this.#surroundings.isMember(peer)) return;
    if (view.id.proposer !== this.#config.self && rowIds.has(view.id.proposer)) return;
    if (nowMs - peer.installSentMs < this.repeatMs) return;
    peer.installSentMs = nowMs;
    this.#sendInstall(peer.id, view);
  }

  runTimers(nowMs: number): void {
    const { own, awaited } = this.#agreement;
    if (this.#renewing && own === undefined && awaited === undefined) this.#proposalStale = true;
    if (own !== undefined && nowMs >= own.repeatAtMs) {
      own.repeats += 1;
      own.repeatAtMs = nowMs + this.#pause(own.repeats);
      if (own.outdone || this.#agreement.promised > own.id.number) this.#propose(own.members, 0, nowMs);
      else this.#sendProposal(own);
    }
    if (awaited !== undefined && nowMs >= awaited.repeatAtMs) {
      awaited.repeats += 1;
      awaited.repeatAtMs = nowMs + this.#pause(awaited.repeats);
      if (awaited.repeats > MAX_QUICK_REPEATS) this.#agreement.awaited = undefined;
      else this.#sendAccept(awaited.id, awaited.members);
    }
  }

  #pause(repeats: number): number {
    return repeats > MAX_QUICK_REPEATS ? this.#config.heartbeatIntervalMs : this.repeatMs;
  }
}

function sameId(a: View["id"], b: View["id"]): boolean {
  return a.number === b.number && a.proposer === b.proposer;
}
