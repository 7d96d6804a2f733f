// Group membership: heartbeats, failure detection and agreed views in one state machine.
//
// Every heartbeat lists the peers that its sender can reach. From these sets each node computes who should form a view;
// the lowest id proposes it, all accept, and it is installed. A member that has not yet timed out an omitted node holds
// its response until its own timer fires. So a failure takes the detection timeout plus two round trips.
//
// A node that was paused for the detection timeout has probably been evicted, unless the others were paused too. On
// resuming it is in doubt (resume.ts) and only sends heartbeats until it sees the others' views. If they moved on, it
// installs a singleton view and rejoins. Peers' silence counts from the resume, because their datagrams wait unread.

import type { EventCode } from "../event-codes.ts";
import { earliest, type Machine } from "../machine.ts";
import { given } from "../objects.ts";
import { Agreement } from "./agreement.ts";
import { BackendDetector } from "./backend.ts";
import { BrokenLinks } from "./broken-links.ts";
import type { MembershipConfig, MembershipEffect, MembershipInput } from "./contract.ts";
import { aboutPeer, STARVATION_FACTOR } from "./contract.ts";
import type { Datagram, Heartbeat, Leave, MemberRef } from "./datagram.ts";
import { learnDeparture } from "./departures.ts";
import type { FailureDetector } from "./failure-detector.ts";
import { HeartbeatDetector } from "./heartbeat-detector.ts";
import { LateHeartbeats } from "./late-heartbeats.ts";
import { Negotiation } from "./negotiation.ts";
import { PeerTable } from "./peer-table.ts";
import { applyHeartbeat, bestLink, markFailed, type Peer, recordDatagram } from "./peers.ts";
import { ResumeCheck } from "./resume.ts";
import { type BackendView, NO_RING } from "./ring.ts";
import type { Incarnation, NodeId, View } from "./view.ts";
import { LivenessWatch } from "./watch.ts";

/** Debounces growth of the reachable set, so that nodes starting together cost one heartbeat. */
const REACHABLE_GROWTH_DELAY_MS = 5;

/** Joins are batched until no node has appeared for this long. Failures never wait for them. */
const JOIN_QUIET_MS = 25;
/** Bounds the delay of a join while nodes keep arriving. Later ones get the next view. */
const JOIN_LIMIT_MS = 100;

/** The most rounds of view agreement per input. Further rounds wait for the next step. */
const MAX_SETTLE_ROUNDS = 8;

export class Membership implements Machine<MembershipInput, MembershipEffect> {
  /** Count of datagrams dropped: from unknown nodes, earlier incarnations or nodes that left, or against the protocol. */
  dropped = 0;
  readonly brokenLinks: BrokenLinks;
  readonly #config: MembershipConfig;
  readonly #agreement: Agreement;
  readonly #table: PeerTable;
  readonly #negotiation: Negotiation;
  readonly #watch: LivenessWatch;
  readonly #late: LateHeartbeats;
  readonly #detector: FailureDetector;
  /** The same object as `#detector`, if the transport has its own membership. */
  readonly #backend: BackendDetector | undefined;
  #out: MembershipEffect[] = [];
  #state: "new" | "running" | "hung" | "leaving" | "gone" = "new";
  #sequence = 0;
  #lastHeartbeat: Heartbeat | undefined;
  #lastStepMs = 0;
  /** When this node last sent heartbeats. */
  #lastSentMs = 0;
  /** When the main thread last showed that it is alive. */
  #aliveMs = 0;
  /** The part of the time since `#aliveMs` in which the main thread has waited for a core. */
  #starvedMs = 0;
  #nextHeartbeatMs = 0;
  #joinBatch: { readonly sinceMs: number; atMs: number } | undefined;
  /** Set while this node does not know whether its view is still valid. */
  #resume: ResumeCheck | undefined;
  /** The last pause of this thread. An eviction before `untilMs` is attributed to it. */
  #pause: { readonly silentMs: number; readonly untilMs: number } | undefined;
  #leaveUntilMs = 0;
  #leaveRepeatMs = 0;
  #reachableStale = false;

  constructor(config: MembershipConfig) {
    this.#config = config;
    this.#agreement = new Agreement(config.chain?.primaryNumber ?? 0);
    const { self, incarnation, peers, links } = config;
    this.#table = new PeerTable(self, incarnation, peers, links, this.#agreement);
    this.#table.votes = config.votes;
    this.brokenLinks = new BrokenLinks(config);
    this.#watch = new LivenessWatch(config.heartbeatIntervalMs, config.detectionTimeoutMs);
    this.#late = new LateHeartbeats(config);
    this.#negotiation = new Negotiation(config, this.#table, this.#agreement, {
      send: (to, datagram) => this.#sendOnAllLinks(to, datagram),
      install: (view, nowMs) => this.#install(view, nowMs),
      note: (code, text, node) => this.#note(code, text, node),
      drop: () => this.dropped++,
    });
    const isSettled = () => this.#table.isSettled() && this.#negotiation.isSettled;
    this.#backend =
      config.backendViews === true ? new BackendDetector(config.detectionTimeoutMs, isSettled) : undefined;
    const probe = ({ id }: Peer) => this.#sendOnAllLinks(id, { type: "hail", incarnation });
    this.#detector = this.#backend ?? new HeartbeatDetector(config.detectionTimeoutMs, probe);
    if (this.#backend !== undefined) this.#table.ringReport = NO_RING;
  }

  /** The installed view; empty before the first step. */
  get view(): View {
    return this.#table.view;
  }

  /** After a pause, this node may have been evicted and must not act on its view. */
  get inDoubt(): boolean {
    return this.#resume !== undefined;
  }

  /** True if this is the peer's current incarnation and it has not left. */
  isCurrentIncarnation(id: NodeId, incarnation: Incarnation): boolean {
    const peer = this.#table.peers.get(id);
    return peer !== undefined && peer.incarnation === incarnation && peer.leftIncarnation !== incarnation;
  }

  /** The preferred link, for a datagram sent only once. */
  linkTo(id: NodeId): number {
    const peer = this.#table.peers.get(id);
    return peer === undefined ? 0 : bestLink(peer, 2 * this.#config.heartbeatIntervalMs);
  }

  step(input: MembershipInput, nowMs: number): MembershipEffect[] {
    if (this.#state === "gone") return [];
    this.#out = [];
    if (this.#state === "new") this.#start(nowMs);
    // A leave request also proves that the main thread is alive; its `alive` input may arrive later.
    if (input.type === "alive" || input.type === "leave") this.#onMainAlive(nowMs, "agoMs" in input ? input.agoMs : 0);
    this.#detectPause(nowMs);
    this.#lastStepMs = nowMs;
    // These inputs are delivered only once, so they are handled even while the main thread hangs.
    if (input.type === "votes") this.#table.votes = input.votes;
    if (input.type === "backend-view") this.#onBackendView(input.view, nowMs);
    if (this.#state === "hung") this.#announceHang(nowMs);
    else {
      this.#handle(input, nowMs);
      if (this.#resume !== undefined) this.#finishResumeCheck(this.#resume, nowMs);
      this.#runTimers(nowMs);
      if (this.#state === "running") this.#settle(nowMs);
    }
    const effects = this.#out;
    this.#out = [];
    return effects;
  }

  deadlineMs(): number | undefined {
    if (this.#state === "new") return 0;
    if (this.#state === "gone") return undefined;
    if (this.#state === "hung") return this.#detector.noticesSilence ? undefined : this.#nextHeartbeatMs;
    if (this.#state === "leaving")
      return earliest(this.#leaveRepeatMs, this.#leaveUntilMs, this.#detector.deadlineMs());
    return Math.min(
      this.#nextHeartbeatMs,
      this.#detector.deadlineMs(),
      (this.#resume === undefined ? this.#joinBatch?.atMs : this.#resume.deadlineMs) ?? Number.POSITIVE_INFINITY,
      this.#hangMs,
      this.#negotiation.deadlineMs(),
      this.#watch.deadlineMs(this.#table.peers),
    );
  }

  #start(nowMs: number): void {
    this.#state = "running";
    this.#lastStepMs = nowMs;
    this.#lastSentMs = nowMs;
    this.#aliveMs = nowMs;
    this.#negotiation.installAlone(nowMs);
  }

  /** When the main thread counts as hung, unless it shows that it is alive before. */
  get #hangMs(): number {
    const { mainSilenceMs } = this.#config;
    return this.#aliveMs + Math.min(mainSilenceMs + this.#starvedMs, STARVATION_FACTOR * mainSilenceMs);
  }

  #onMainAlive(nowMs: number, agoMs = 0): void {
    this.#aliveMs = Math.max(this.#aliveMs, nowMs - agoMs);
    this.#starvedMs = 0;
    if (this.#state !== "hung") return;
    this.#state = "running";
    this.#extendPeerTimeouts(nowMs);
    this.#nextHeartbeatMs = nowMs;
  }

  /** Notices a pause of this thread. If no heartbeat was sent for the detection timeout, the node is in doubt. */
  #detectPause(nowMs: number): void {
    if (this.#state === "hung") return;
    const silentMs = Math.round(nowMs - this.#lastSentMs);
    if (nowMs - this.#lastStepMs > 2 * this.#config.heartbeatIntervalMs) {
      this.#extendPeerTimeouts(nowMs);
      this.#watch.restart(nowMs);
      this.#onMainAlive(nowMs);
      this.#pause = { silentMs, untilMs: nowMs + this.#config.detectionTimeoutMs };
    }

    if (this.#state !== "running" || nowMs - this.#lastSentMs < this.#config.detectionTimeoutMs) return;
    this.#agreement.forgetAll();
    this.#lastSentMs = nowMs;
    this.#nextHeartbeatMs = nowMs;
    for (const peer of this.#table.peerList) peer.silentFromMs = nowMs;
    this.#resume = new ResumeCheck(this.#table, this.#config, silentMs, nowMs);
  }

  /** Resolves the doubt after a pause: keeps the view, or starts over alone. */
  #finishResumeCheck(resume: ResumeCheck, nowMs: number): void {
    const outcome = resume.step(nowMs);
    if (outcome === "in-doubt") return;
    this.#resume = undefined;
    this.#reachableStale = true;
    this.#negotiation.reconsider();
    if (outcome === "goes-on") {
      const text = `This node was paused for ${resume.silentMs} ms. The others still count it as a member, so it continues.`;
      this.#note("woke", text);
      return;
    }
    this.#reportEviction(resume.silentMs);
    for (const peer of this.#table.peerList) markFailed(peer);
    // Others may have installed a view that this node accepted before the pause. Only a later view shows them that it
    // has left.
    const hasPromised = this.#agreement.promised > this.view.id.number;
    if (this.view.members.length > 1 || hasPromised) this.#negotiation.installAlone(nowMs);
    this.#nextHeartbeatMs = nowMs;
  }

  /**
   * Reports an eviction that follows a short pause. Peers count from the last heartbeat that arrived, so a pause below
   * the detection timeout can cause one too.
   */
  #reportLateEviction(peer: Peer, nowMs: number): void {
    if (this.#pause === undefined || nowMs >= this.#pause.untilMs || this.inDoubt || !peer.isAlive) return;
    const isEvicted = this.#table.isDisplaced(peer) || (this.#table.isMember(peer) && !this.#reachesSelf(peer));
    if (isEvicted) this.#reportEviction(this.#pause.silentMs);
  }

  #reportEviction(silentMs: number): void {
    this.#pause = undefined;
    const text = `This node was silent for ${silentMs} ms, so the others no longer count it as a member. It joins again.`;
    this.#note("slept", text);
  }

  /** Gives each peer at least one more heartbeat interval after a pause, because its datagrams may wait unread. */
  #extendPeerTimeouts(nowMs: number): void {
    const fromMs = nowMs - this.#config.detectionTimeoutMs + this.#config.heartbeatIntervalMs;
    for (const peer of this.#table.peerList) {
      if (peer.isAlive) peer.silentFromMs = Math.max(peer.silentFromMs, fromMs);
    }
  }

  #handle(input: MembershipInput, nowMs: number): void {
    switch (input.type) {
      case "datagram":
        this.#receive(input.from, input.link, input.datagram, nowMs);
        break;
      case "peers":
        this.#table.setPeers(input.peers);
        this.#reachableStale = true;
        this.#nextHeartbeatMs = nowMs;
        break;
      case "chain":
        this.#negotiation.chain = input.chain;
        this.#agreement.promised = Math.max(this.#agreement.promised, input.chain.primaryNumber);
        break;
      case "exclude":
        this.#evict(input.node, nowMs);
        break;
      case "watch":
        this.#watch.start(input.node, input.incarnation, nowMs);
        break;
      case "leave":
        this.#startLeaving(nowMs);
        break;
      case "votes":
        this.#negotiation.reconsider();
        break;
      case "starved":
        this.#starvedMs = Math.min(this.#starvedMs + input.waitedMs, nowMs - this.#aliveMs);
        break;
      case "tick":
      case "alive":
      case "backend-view":
        break;
    }
  }

  #receive(from: NodeId, link: number, datagram: Datagram, nowMs: number): void {
    const peer = this.#table.peers.get(from);
    if (peer === undefined) {
      this.dropped += 1;
      return;
    }

    // A probe carries no reachable set, so it does not count as a sign of life.
    if (datagram.type === "hail") {
      const shouldReply = this.#state === "running" && this.#resume === undefined;
      if (shouldReply && this.#lastHeartbeat !== undefined) this.#sendOnAllLinks(from, this.#lastHeartbeat);
      return;
    }

    // A delayed heartbeat does not prove that the peer is still alive.
    if (
      datagram.type === "heartbeat" &&
      datagram.incarnation === peer.incarnation &&
      datagram.sequence < peer.sequence
    ) {
      this.dropped += 1;
      return;
    }

    const freshness = recordDatagram(peer, datagram.incarnation, link, nowMs);
    if (freshness === "stale") {
      this.dropped += 1;
      return;
    }
    if (freshness === "new-incarnation") this.#onNewIncarnation(peer);

    if (this.#state === "leaving") {
      if (datagram.type === "heartbeat") applyHeartbeat(peer, datagram, nowMs);
      // A peer that leaves too installs no more views, so there is nothing to wait for.
      if (datagram.type === "leave") this.#onLeave(peer, datagram);
      return;
    }

    this.#negotiation.receivedFrom(from);
    if (datagram.type === "heartbeat") {
      this.#onHeartbeat(peer, datagram, nowMs);
      this.#resume?.heartbeat(peer);
      this.#reportLateEviction(peer, nowMs);
    } else if (datagram.type === "leave") this.#onLeave(peer, datagram);
    else if (this.#resume === undefined) this.#negotiation.receive(peer, datagram, nowMs);
  }

  #onNewIncarnation(peer: Peer): void {
    this.#reachableStale = true;
    this.#agreement.forgetProposer(peer.id);
    if (!this.#table.memberOf.has(peer.id)) return;
    this.#note("peer-restarted", "has restarted.", peer.id);
  }

  #onHeartbeat(peer: Peer, beat: Heartbeat, nowMs: number): void {
    const isNewlyAlive = !peer.isAlive;
    const reachedSelf = this.#reachesSelf(peer);
    const change = applyHeartbeat(peer, beat, nowMs);
    if (change === undefined) return;

    const liveness = this.#watch.heard(peer, nowMs);
    if (liveness !== undefined) this.#out.push({ type: "watched", ...liveness });
    if (!this.#detector.admits(peer.id)) {
      markFailed(peer);
      return;
    }

    // The peer changed its view or reaches this node again, so it may decide differently now.
    if (change.viewChanged || (!reachedSelf && this.#reachesSelf(peer))) {
      this.#negotiation.exclusions.readmit(peer);
      this.#reachableStale = true;
    }
    if (isNewlyAlive) {
      this.#detector.found(nowMs);
      this.#note("peer-heard", "is reachable.", peer.id);
    }
    if (change.reachableChanged || change.viewChanged) {
      if (isNewlyAlive) this.#reachableStale = true;
      this.#negotiation.peerChanged(peer);
      this.#batchJoins(nowMs);
    }

    this.#negotiation.resendInstall(peer, nowMs);
  }

  #onBackendView(view: BackendView, nowMs: number): void {
    this.#backend?.take(view);
    const { ring, quorate, votes } = view;
    this.#table.ringReport = { ring, quorate, ...(votes === undefined ? {} : { votes }) };
    this.#nextHeartbeatMs = nowMs;
  }

  /** The lowest member renews the view when the backend's quorum has changed. */
  #followBackendQuorum(nowMs: number): void {
    const [first] = this.view.members;
    if (first?.id !== this.#config.self || !this.#table.isQuorumOutdated()) return;
    this.#renewView(nowMs);
  }

  /** Forms a new view of the same members. */
  #renewView(nowMs: number): void {
    if (this.view.members.length === 1) this.#negotiation.installAlone(nowMs);
    else this.#negotiation.renew();
  }

  #evict(node: NodeId, nowMs: number): void {
    if (node === this.#config.self) this.#renewView(nowMs);
    const peer = this.#table.peers.get(node);
    if (peer === undefined) return;
    this.#negotiation.exclusions.exclude(peer, nowMs);
    // A new view of the peer would lift the exclusion. But its lost messages would block the next common view forever,
    // so a view without it must come first.
    peer.mustEvict = this.#table.isMember(peer);
    this.#reachableStale = true;
  }

  #reachesSelf(peer: Peer): boolean {
    return peer.reaches.get(this.#config.self) === this.#config.incarnation;
  }

  #onLeave(peer: Peer, leave: Leave): void {
    peer.leftIncarnation = leave.incarnation;
    markFailed(peer);
    this.#reachableStale = true;
    learnDeparture(this.#table.departures, { id: peer.id, incarnation: leave.incarnation, cause: "left" });
    this.#note("peer-left", "has stopped cleanly and left.", peer.id);
  }

  #runTimers(nowMs: number): void {
    if (this.#state === "running" && nowMs >= this.#hangMs) {
      this.#state = "hung";
      this.#nextHeartbeatMs = nowMs;
      this.#out.push({ type: "hung", silenceMs: nowMs - this.#aliveMs });
      return;
    }
    if (this.#late.isWarningDue(this.#table.peerList, nowMs)) this.#out.push({ type: "late" });
    for (const { peer, text } of this.#detector.findLost(this.#table.peerList, nowMs)) {
      markFailed(peer);
      this.#reachableStale = true;
      this.#note("peer-silent", text, peer.id);
    }
    for (const watched of this.#watch.silent(this.#table.peers, nowMs)) this.#out.push({ type: "watched", ...watched });
    if (this.#state === "leaving") this.#continueLeaving(nowMs);
    else this.#negotiation.runTimers(nowMs);
  }

  #batchJoins(nowMs: number): void {
    this.#joinBatch ??= { sinceMs: nowMs, atMs: nowMs };
    this.#joinBatch.atMs = Math.min(nowMs + JOIN_QUIET_MS, this.#joinBatch.sinceMs + JOIN_LIMIT_MS);
  }

  /** Runs view agreement to a fixed point, then sends heartbeats if due. */
  #settle(nowMs: number): void {
    const beating = nowMs >= this.#nextHeartbeatMs;
    if (beating) {
      // Level-triggered, so that a missed event is caught here.
      this.#reachableStale = true;
      const settled = this.#table.isSettled();

      if (!settled && this.#joinBatch === undefined) this.#batchJoins(nowMs);
      if (!settled || this.#agreement.held.length > 0) this.#negotiation.reconsider();
      if (this.#backend === undefined) this.#reportBrokenLinks(nowMs);
    }

    if (this.#backend !== undefined && this.#resume === undefined) this.#followBackendQuorum(nowMs);
    for (let round = 0; round < MAX_SETTLE_ROUNDS && this.#resume === undefined; round++) {
      if (this.#reachableStale) this.#refreshReachable(nowMs);
      if (this.#joinBatch !== undefined && nowMs >= this.#joinBatch.atMs) {
        this.#joinBatch = undefined;
        this.#negotiation.admitJoiners();
      }
      if (!this.#negotiation.decide(nowMs) && !this.#reachableStale) break;
    }

    if (nowMs >= this.#nextHeartbeatMs) this.#sendHeartbeats(nowMs, this.#table.reachable);
  }

  #reportBrokenLinks(nowMs: number): void {
    for (const [node, text] of this.brokenLinks.update(this.#table, nowMs))
      this.#out.push({ type: "note", code: "peer-disagrees", text, node });
  }

  #refreshReachable(nowMs: number): void {
    this.#reachableStale = false;
    const change = this.#table.refreshReachable(nowMs);
    if (change === "same") return;
    this.#negotiation.reachableChanged(change);
    this.#batchJoins(nowMs);
    const soonMs = change === "lost" ? nowMs : nowMs + REACHABLE_GROWTH_DELAY_MS;
    this.#nextHeartbeatMs = Math.min(this.#nextHeartbeatMs, soonMs);
  }

  /**
   * The main thread hangs. If the detector would not notice silence, announce an empty reachable set so that the others
   * evict this node.
   */
  #announceHang(nowMs: number): void {
    if (this.#detector.noticesSilence || nowMs < this.#nextHeartbeatMs) return;
    this.#sendHeartbeats(nowMs, []);
    // However short the hang was, the others may have moved on.
    this.#lastSentMs = nowMs - this.#config.detectionTimeoutMs;
  }

  #sendHeartbeats(nowMs: number, heard: readonly MemberRef[]): void {
    // The schedule does not drift, so the members stay in step after a view change, and one wake-up sends and receives.
    const intervalMs = this.#config.heartbeatIntervalMs;
    this.#nextHeartbeatMs = nowMs + intervalMs - ((nowMs - this.#nextHeartbeatMs) % intervalMs);
    this.#lastSentMs = nowMs;
    this.#sequence += 1;
    const { ringReport: report } = this.#table;
    const beat: Heartbeat = {
      type: "heartbeat",
      incarnation: this.#config.incarnation,
      sequence: this.#sequence,
      heard,
      view: this.view.id,
      promised: this.#agreement.promised,
      featureLevel: this.#config.featureLevel,
      ...given({ word: report }),
    };
    this.#lastHeartbeat = beat;
    for (const peer of this.#table.peerList) this.#sendOnAllLinks(peer.id, beat);
  }

  #sendOnAllLinks(to: NodeId, datagram: Datagram): void {
    for (let link = 0; link < this.#config.links; link++) this.#out.push({ type: "send", to, link, datagram });
  }

  #install(view: View, nowMs: number): void {
    const lastHeardMs = this.#table.lastHeardOfLost(view);
    this.#table.install(view);
    this.#agreement.installed(view);
    for (const peer of this.#table.peerList) peer.installSentMs = nowMs;
    this.#reachableStale = true;
    this.#batchJoins(nowMs);
    this.#nextHeartbeatMs = nowMs;
    this.#out.push({ type: "view", view, lastHeardMs });
  }

  /** Emits a note. If `node` is given, the text is its name followed by `words`. */
  #note(code: EventCode, words: string, node?: NodeId): void {
    const text = node === undefined ? words : aboutPeer(this.#config, node, words);
    this.#out.push({ type: "note", code, text, ...given({ node }) });
  }

  #startLeaving(nowMs: number): void {
    if (this.#state !== "running") return;
    this.#state = "leaving";
    this.#resume = undefined;
    this.#agreement.own = undefined;
    this.#agreement.awaited = undefined;
    this.#leaveUntilMs = nowMs + this.#config.detectionTimeoutMs + this.#config.heartbeatIntervalMs;
    this.#leaveRepeatMs = nowMs;
  }

  /** Repeats the leave until every live member shows a view without this node, or a timeout passes. */
  #continueLeaving(nowMs: number): void {
    const waitsFor = this.#table.peerList.filter(
      (peer) => this.#table.isMember(peer) && peer.isAlive && !this.#table.isDisplaced(peer),
    );
    const isRepeatDue = this.#leaveRepeatMs <= nowMs;
    if (isRepeatDue) {
      this.#leaveRepeatMs = nowMs + this.#negotiation.retryMs;
      const leave: Leave = { type: "leave", incarnation: this.#config.incarnation };
      for (const peer of this.#table.peerList) this.#sendOnAllLinks(peer.id, leave);
    }
    if (waitsFor.length > 0 && nowMs < this.#leaveUntilMs) return;
    this.#state = "gone";
    this.#out.push({ type: "gone" });
  }
}
