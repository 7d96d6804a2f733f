// Group membership: heartbeats, failure detection and agreed views in one state machine.
//
// Every heartbeat lists the peers that its sender can reach. From these sets each node computes who should form a view; the lowest id proposes it, all accept,
// and it is installed. A member that has not yet timed out an omitted node holds its response until its own timer fires. So a failure takes the detection
// timeout plus two round trips.
//
// A node that was paused for the detection timeout has probably been evicted, unless the others were paused too. On resuming it is in doubt (resume.ts) and
// only sends heartbeats until it sees the others' views. If they moved on, it installs a singleton view and rejoins. Peers' silence counts from the resume,
// because their datagrams wait unread.

import { earliest, type Machine } from "../machine.ts";
import { given } from "../objects.ts";
import { Agreement } from "./agreement.ts";
import { BackendDetector } from "./backend.ts";
import type { Datagram, Heard, Heartbeat, Leave } from "./datagram.ts";
import { learnDeparture } from "./departures.ts";
import type { FailureDetector } from "./failure-detector.ts";
import { Negotiation } from "./negotiation.ts";
import { bestLink, forget, hear, type Peer, takeHeartbeat } from "./peers.ts";
import { type BackendView, NO_RING } from "./ring.ts";
import { SilenceDetector } from "./silence.ts";
import { Surroundings } from "./surroundings.ts";
import type { MembershipConfig, MembershipEffect, MembershipInput } from "./terms.ts";
import type { Incarnation, NodeId, View } from "./view.ts";
import { Waking } from "./waking.ts";
import { Watch } from "./watch.ts";

/** Debounces growth of the reachable set, so that nodes starting together cost one heartbeat. */
const ROW_GROWTH_DELAY_MS = 5;

/** Joins are batched until no node has appeared for this long. Failures never wait for them. */
const JOIN_QUIET_MS = 25;
/** Bounds the delay of a join while nodes keep arriving. Later ones get the next view. */
const JOIN_LIMIT_MS = 100;

/** Per input; further rounds wait for the next step. */
const MAX_SETTLE_ROUNDS = 8;

export class Membership implements Machine<MembershipInput, MembershipEffect> {
  /** Count of datagrams dropped: from unknown nodes, earlier incarnations, or nodes that left. */
  dropped = 0;
  readonly #config: MembershipConfig;
  readonly #agreement: Agreement;
  readonly #surroundings: Surroundings;
  readonly #negotiation: Negotiation;
  readonly #watch: Watch;
  readonly #detector: FailureDetector;
  /** The detector again, if the transport has its own membership. */
  readonly #backend: BackendDetector | undefined;
  #out: MembershipEffect[] = [];
  #state: "new" | "running" | "hung" | "leaving" | "gone" = "new";
  #sequence = 0;
  #lastBeat: Heartbeat | undefined;
  #lastStepMs = 0;
  /** When this node last sent heartbeats. */
  #spokeMs = 0;
  #aliveMs = 0;
  #nextHeartbeatMs = 0;
  #newcomers: { readonly sinceMs: number; atMs: number } | undefined;
  /** Set while this node does not know whether its view is still valid. */
  #waking: Waking | undefined;
  #leaveUntilMs = 0;
  #leaveRepeatMs = 0;
  #rowStale = false;

  constructor(config: MembershipConfig) {
    this.#config = config;
    this.#agreement = new Agreement(config.chain?.primaryNumber ?? 0);
    const { self, incarnation, peers, links } = config;
    this.#surroundings = new Surroundings(self, incarnation, peers, links, this.#agreement);
    this.#watch = new Watch(config.heartbeatIntervalMs, config.detectionTimeoutMs);
    this.#negotiation = new Negotiation(config, this.#surroundings, this.#agreement, {
      send: (to, datagram) => this.#sendOnAllLinks(to, datagram),
      install: (view, nowMs) => this.#install(view, nowMs),
      note: (code, text, node) => this.#note(code, text, node),
    });
    const isSettled = () => this.#surroundings.isSettled() && this.#negotiation.isSettled;
    this.#backend =
      config.backendViews === true ? new BackendDetector(config.detectionTimeoutMs, isSettled) : undefined;
    const hail = ({ id }: Peer) => this.#sendOnAllLinks(id, { type: "hail", incarnation });
    this.#detector = this.#backend ?? new SilenceDetector(config.detectionTimeoutMs, hail);
    if (this.#backend !== undefined) this.#surroundings.word = NO_RING;
  }

  /** The installed view; empty before the first step. */
  get view(): View {
    return this.#surroundings.view;
  }

  /** After a pause, this node may have been evicted and must not act on its view. */
  get inDoubt(): boolean {
    return this.#waking !== undefined;
  }

  /** True if this is the peer's current incarnation and it has not left. */
  hearsLife(id: NodeId, incarnation: Incarnation): boolean {
    const peer = this.#surroundings.peers.get(id);
    return peer !== undefined && peer.incarnation === incarnation && peer.leftIncarnation !== incarnation;
  }

  /** The preferred link, for a datagram sent only once. */
  linkTo(id: NodeId): number {
    const peer = this.#surroundings.peers.get(id);
    return peer === undefined ? 0 : bestLink(peer, 2 * this.#config.heartbeatIntervalMs);
  }

  step(input: MembershipInput, nowMs: number): MembershipEffect[] {
    if (this.#state === "gone") return [];
    this.#out = [];
    if (this.#state === "new") this.#start(nowMs);
    // A leave request also proves that the main thread is alive; its `alive` input may arrive later.
    if (input.type === "alive" || input.type === "leave") this.#mainTurned(nowMs);
    this.#noticeSleep(nowMs);
    this.#lastStepMs = nowMs;
    // Delivered only once, so it is handled in every state.
    if (input.type === "backend-view") this.#takeBackendView(input.view, nowMs);
    if (this.#state === "hung") this.#standAside(nowMs);
    else {
      this.#take(input, nowMs);
      if (this.#waking !== undefined) this.#wakeUp(this.#waking, nowMs);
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
      (this.#waking === undefined ? this.#newcomers?.atMs : this.#waking.untilMs) ?? Number.POSITIVE_INFINITY,
      this.#aliveMs + this.#config.mainSilenceMs,
      this.#negotiation.deadlineMs(),
      this.#watch.deadlineMs(this.#surroundings.peers),
    );
  }

  #start(nowMs: number): void {
    this.#state = "running";
    this.#lastStepMs = nowMs;
    this.#spokeMs = nowMs;
    this.#aliveMs = nowMs;
    this.#negotiation.installAlone(nowMs);
  }

  #mainTurned(nowMs: number): void {
    this.#aliveMs = nowMs;
    if (this.#state !== "hung") return;
    this.#state = "running";
    this.#excuseSilence(nowMs);
    this.#nextHeartbeatMs = nowMs;
  }

  #noticeSleep(nowMs: number): void {
    if (this.#state === "hung") return;
    if (nowMs - this.#lastStepMs > 2 * this.#config.heartbeatIntervalMs) {
      this.#excuseSilence(nowMs);
      this.#watch.beginAnew(nowMs);
      this.#aliveMs = nowMs;
    }
    if (this.#state !== "running" || nowMs - this.#spokeMs < this.#config.detectionTimeoutMs) return;
    const silentMs = Math.round(nowMs - this.#spokeMs);
    this.#agreement.forgetAll();
    this.#spokeMs = nowMs;
    this.#nextHeartbeatMs = nowMs;
    for (const peer of this.#surroundings.peerList) peer.silentFromMs = nowMs;
    this.#waking = new Waking(this.#surroundings, this.#config, silentMs, nowMs);
  }

  /** Resolves the doubt after a pause: keeps the view, or starts over alone. */
  #wakeUp(waking: Waking, nowMs: number): void {
    const outcome = waking.outcome(nowMs);
    if (outcome === "in-doubt") return;
    this.#waking = undefined;
    this.#rowStale = true;
    this.#negotiation.reconsider();
    if (outcome === "goes-on") {
      const text = `This node was paused for ${waking.silentMs} ms. The others still count it as a member, so it goes on.`;
      this.#note("woke", text);
      return;
    }
    const text = `This node was silent for ${waking.silentMs} ms, so the others no longer count it as a member. It joins again.`;
    this.#note("slept", text);
    for (const peer of this.#surroundings.peerList) forget(peer);
    // Others may have installed a view that this node accepted before the pause. Only a later view shows them that it has left.
    const hasPromised = this.#agreement.promised > this.view.id.number;
    if (this.view.members.length > 1 || hasPromised) this.#negotiation.installAlone(nowMs);
    this.#nextHeartbeatMs = nowMs;
  }

  /** Peers were not silent just because this node was not listening: allow one interval to read their datagrams. */
  #excuseSilence(nowMs: number): void {
    const fromMs = nowMs - this.#config.detectionTimeoutMs + this.#config.heartbeatIntervalMs;
    for (const peer of this.#surroundings.peerList) {
      if (peer.heard) peer.silentFromMs = Math.max(peer.silentFromMs, fromMs);
    }
  }

  #take(input: MembershipInput, nowMs: number): void {
    switch (input.type) {
      case "datagram":
        this.#receive(input.from, input.link, input.datagram, nowMs);
        break;
      case "peers":
        this.#surroundings.setPeers(input.peers);
        this.#rowStale = true;
        this.#nextHeartbeatMs = nowMs;
        break;
      case "chain":
        this.#negotiation.chain = input.chain;
        this.#agreement.promised = Math.max(this.#agreement.promised, input.chain.primaryNumber);
        break;
      case "shun":
        this.#shun(input.node, nowMs);
        break;
      case "watch":
        this.#watch.ask(input.node, input.incarnation, nowMs);
        break;
      case "leave":
        this.#startLeaving(nowMs);
        break;
      case "tick":
      case "alive":
      case "backend-view":
        break;
    }
  }

  #receive(from: NodeId, link: number, datagram: Datagram, nowMs: number): void {
    const peer = this.#surroundings.peers.get(from);
    if (peer === undefined) {
      this.dropped += 1;
      return;
    }
    // A probe carries no reachable set, so it does not count as a sign of life.
    if (datagram.type === "hail") {
      const answers = this.#state === "running" && this.#waking === undefined;
      if (answers && this.#lastBeat !== undefined) this.#sendOnAllLinks(from, this.#lastBeat);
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
    const hearing = hear(peer, datagram.incarnation, link, nowMs);
    if (hearing === "stale") {
      this.dropped += 1;
      return;
    }
    if (hearing === "new-life") this.#greet(peer);
    if (this.#state === "leaving") {
      if (datagram.type === "heartbeat") takeHeartbeat(peer, datagram, nowMs);
      return;
    }
    this.#negotiation.heardFrom(from);
    if (datagram.type === "heartbeat") {
      this.#takeBeat(peer, datagram, nowMs);
      this.#waking?.heartbeat(peer, nowMs);
    } else if (datagram.type === "leave") this.#takeLeave(peer, datagram);
    else if (this.#waking === undefined) this.#negotiation.receive(peer, datagram, nowMs);
  }

  #greet(peer: Peer): void {
    this.#rowStale = true;
    this.#agreement.forgetProposer(peer.id);
    if (!this.#surroundings.memberOf.has(peer.id)) return;
    this.#note("peer-restarted", `Node ${peer.id} has restarted.`, peer.id);
  }

  #takeBeat(peer: Peer, beat: Heartbeat, nowMs: number): void {
    const first = !peer.heard;
    const counted = this.#countsOnThis(peer);
    const news = takeHeartbeat(peer, beat, nowMs);
    if (news === undefined) return;
    const lives = this.#watch.heard(peer, nowMs);
    if (lives !== undefined) this.#out.push({ type: "watched", ...lives });
    if (!this.#detector.admits(peer.id)) {
      forget(peer);
      return;
    }
    // The peer changed its view or reaches this node again, so it may decide differently now.
    if (news.viewChanged || (!counted && this.#countsOnThis(peer))) {
      this.#negotiation.patience.forgive(peer);
      this.#rowStale = true;
    }
    if (first) {
      this.#detector.found(nowMs);
      this.#note("peer-heard", `Node ${peer.id} is reachable.`, peer.id);
    }
    if (news.rowChanged || news.viewChanged) {
      if (first) this.#rowStale = true;
      this.#negotiation.peerChanged(peer);
      this.#expectNewcomers(nowMs);
    }
    this.#negotiation.repeatInstallTo(peer, nowMs);
  }

  #takeBackendView(view: BackendView, nowMs: number): void {
    this.#backend?.take(view);
    const { ring, quorate, votes } = view;
    this.#surroundings.word = { ring, quorate, ...(votes === undefined ? {} : { votes }) };
    this.#nextHeartbeatMs = nowMs;
  }

  /** The lowest member renews the view when the backend's quorum has changed. */
  #followBackendQuorum(nowMs: number): void {
    const [first] = this.view.members;
    if (first?.id !== this.#config.self || !this.#surroundings.isQuorumOutdated()) return;
    if (this.view.members.length === 1) this.#negotiation.installAlone(nowMs);
    else this.#negotiation.renew();
  }

  #shun(node: NodeId, nowMs: number): void {
    if (node === this.#config.self) this.#negotiation.renew();
    const peer = this.#surroundings.peers.get(node);
    if (peer === undefined) return;
    this.#negotiation.patience.shun(peer, nowMs);
    // A new view of the peer would lift the exclusion, but the lost messages would block the next common view forever.
    peer.mustPart = this.#surroundings.isMember(peer);
    this.#rowStale = true;
  }

  #countsOnThis(peer: Peer): boolean {
    return peer.hears.get(this.#config.self) === this.#config.incarnation;
  }

  #takeLeave(peer: Peer, leave: Leave): void {
    peer.leftIncarnation = leave.incarnation;
    forget(peer);
    this.#rowStale = true;
    learnDeparture(this.#surroundings.departures, { id: peer.id, incarnation: leave.incarnation, cause: "left" });
    this.#note("peer-left", `Node ${peer.id} has stopped cleanly and left.`, peer.id);
  }

  #runTimers(nowMs: number): void {
    if (this.#state === "running" && nowMs >= this.#aliveMs + this.#config.mainSilenceMs) {
      this.#state = "hung";
      this.#nextHeartbeatMs = nowMs;
      this.#out.push({ type: "hung", silenceMs: nowMs - this.#aliveMs });
      return;
    }
    for (const { peer, text } of this.#detector.findLost(this.#surroundings.peerList, nowMs)) {
      forget(peer);
      this.#rowStale = true;
      this.#note("peer-silent", text, peer.id);
    }
    for (const watched of this.#watch.silent(this.#surroundings.peers, nowMs))
      this.#out.push({ type: "watched", ...watched });
    if (this.#state === "leaving") this.#continueLeaving(nowMs);
    else this.#negotiation.runTimers(nowMs);
  }

  #expectNewcomers(nowMs: number): void {
    this.#newcomers ??= { sinceMs: nowMs, atMs: nowMs };
    this.#newcomers.atMs = Math.min(nowMs + JOIN_QUIET_MS, this.#newcomers.sinceMs + JOIN_LIMIT_MS);
  }

  /** Runs view agreement to a fixed point, then sends heartbeats if due. */
  #settle(nowMs: number): void {
    const beating = nowMs >= this.#nextHeartbeatMs;
    if (beating) {
      // Level-triggered, so that a missed event is caught here.
      this.#rowStale = true;
      const settled = this.#surroundings.isSettled();
      if (!settled && this.#newcomers === undefined) this.#expectNewcomers(nowMs);
      if (!settled || this.#agreement.held.length > 0) this.#negotiation.reconsider();
    }
    if (this.#backend !== undefined && this.#waking === undefined) this.#followBackendQuorum(nowMs);
    for (let round = 0; round < MAX_SETTLE_ROUNDS && this.#waking === undefined; round++) {
      if (this.#rowStale) this.#refreshRow(nowMs);
      if (this.#newcomers !== undefined && nowMs >= this.#newcomers.atMs) {
        this.#newcomers = undefined;
        this.#negotiation.welcome();
      }
      if (!this.#negotiation.decide(nowMs) && !this.#rowStale) break;
    }
    if (nowMs >= this.#nextHeartbeatMs) this.#sendHeartbeats(nowMs, this.#surroundings.row);
  }

  #refreshRow(nowMs: number): void {
    this.#rowStale = false;
    const change = this.#surroundings.refreshRow(nowMs);
    if (change === "same") return;
    this.#negotiation.rowChanged(change);
    this.#expectNewcomers(nowMs);
    const soonMs = change === "lost" ? nowMs : nowMs + ROW_GROWTH_DELAY_MS;
    this.#nextHeartbeatMs = Math.min(this.#nextHeartbeatMs, soonMs);
  }

  /** The main thread hangs. If the detector would not notice silence, announce an empty reachable set so that the others evict this node. */
  #standAside(nowMs: number): void {
    if (this.#detector.noticesSilence || nowMs < this.#nextHeartbeatMs) return;
    this.#sendHeartbeats(nowMs, []);
    // However short the hang was, the others may have moved on.
    this.#spokeMs = nowMs - this.#config.detectionTimeoutMs;
  }

  #sendHeartbeats(nowMs: number, heard: readonly Heard[]): void {
    this.#nextHeartbeatMs = nowMs + this.#config.heartbeatIntervalMs;
    this.#spokeMs = nowMs;
    this.#sequence += 1;
    const { word } = this.#surroundings;
    const beat: Heartbeat = {
      type: "heartbeat",
      incarnation: this.#config.incarnation,
      sequence: this.#sequence,
      heard,
      view: this.view.id,
      promised: this.#agreement.promised,
      featureLevel: this.#config.featureLevel,
      ...given({ word }),
    };
    this.#lastBeat = beat;
    for (const peer of this.#surroundings.peerList) this.#sendOnAllLinks(peer.id, beat);
  }

  #sendOnAllLinks(to: NodeId, datagram: Datagram): void {
    for (let link = 0; link < this.#config.links; link++) this.#out.push({ type: "send", to, link, datagram });
  }

  #install(view: View, nowMs: number): void {
    const lastHeardMs = this.#surroundings.lastHeardOfLost(view);
    this.#surroundings.install(view);
    this.#agreement.installed(view);
    for (const peer of this.#surroundings.peerList) peer.installSentMs = nowMs;
    this.#rowStale = true;
    this.#expectNewcomers(nowMs);
    this.#nextHeartbeatMs = nowMs;
    this.#out.push({ type: "view", view, lastHeardMs });
  }

  #note(code: string, text: string, node?: NodeId): void {
    this.#out.push({ type: "note", code, text, ...given({ node }) });
  }

  #startLeaving(nowMs: number): void {
    if (this.#state !== "running") return;
    this.#state = "leaving";
    this.#waking = undefined;
    this.#agreement.own = undefined;
    this.#agreement.awaited = undefined;
    this.#leaveUntilMs = nowMs + this.#config.detectionTimeoutMs + this.#config.heartbeatIntervalMs;
    this.#leaveRepeatMs = nowMs;
  }

  /** Repeats the leave until every live member shows a view without this node, or a timeout passes. */
  #continueLeaving(nowMs: number): void {
    const waitsFor = this.#surroundings.peerList.filter(
      (peer) => this.#surroundings.isMember(peer) && peer.heard && !this.#surroundings.isDisplaced(peer),
    );
    const first = this.#leaveRepeatMs <= nowMs;
    if (first) {
      this.#leaveRepeatMs = nowMs + this.#negotiation.repeatMs;
      const leave: Leave = { type: "leave", incarnation: this.#config.incarnation };
      for (const peer of this.#surroundings.peerList) this.#sendOnAllLinks(peer.id, leave);
    }
    if (waitsFor.length > 0 && nowMs < this.#leaveUntilMs) return;
    this.#state = "gone";
    this.#out.push({ type: "gone" });
  }
}
