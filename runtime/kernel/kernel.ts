// The replication kernel: quorum and the replicated CIB on top of agreed membership views. Routes inputs to view
// formation (cib/formation.ts), log replication (cib/replication.ts) and the pending requests (cib/pending-changes.ts).
//
// A view can change at any moment. Each case is safe (README.md defines the terms):
// - Messages of older views are dropped, and those of newer views are buffered, so no node acts in two views.
// - The state exchange waits for a pending write. Queued writes are dropped; they were never acknowledged.
// - An entry stored by only some members was never acknowledged. The next primary view has it on all members or on
//   none. If on none, that view's higher primary number makes its log win against every log with the entry.
// - If the coordinator dies after a commit, the entry is on every disk, so a retry of the same id is answered "done".
// - If it dies before the commit, the retry is executed only if the new view's log lacks the request.
// - If it dies during formation, the promises stand, and the next attempt takes a higher number. An adopted log
//   contains all acknowledged entries.
// - If the membership changes during formation, formation restarts from what is on disk.
// - In a network split, at most one partition is primary, and the others refuse configuration changes. A stale
//   coordinator cannot commit, because members that left its view do not acknowledge its entries.
// - A quick restart is a new incarnation, and so a new view.
// - A node with a failed or slow disk answers its clients and exits.
// - If a fence is confirmed after formation, promise and adoption run in the same view, while status changes continue.
// - A node with a damaged store has no vote, and receives a snapshot when a primary view adopts its log.

import { assert, unreachable } from "./assert.ts";
import { type CarriedState, OVERRIDE_LIFETIME_MS, recordFenced, recordOverride } from "./cib/carried.ts";
import { createDigest } from "./cib/digest.ts";
import { EarlyMessages } from "./cib/early-messages.ts";
import type { Element } from "./cib/element.ts";
import { Formation, type FormationResult, initialQuorumState } from "./cib/formation.ts";
import { rivalryOf } from "./cib/founding.ts";
import { EraListener } from "./cib/later-era.ts";
import { DurableLog, snapshotOf } from "./cib/log.ts";
import { PendingChanges, sanitizeRequest } from "./cib/pending-changes.ts";
import { type Outlet, Replication } from "./cib/replication.ts";
import type { MemberStates, Rivalry } from "./cib/selection.ts";
import { composeCib, durableDocument, statusOf, versionOf } from "./cib/version.ts";
import type { Kernel, KernelConfig, KernelInitial } from "./contract.ts";
import type { EventCode } from "./event-codes.ts";
import { earliest } from "./machine.ts";
import { type ChainPosition, compareViewIds, coordinatorOf, type NodeId, type View } from "./membership/view.ts";
import type {
  ChangeOutcome,
  ChangeRequest,
  CibVersion,
  KernelEffect,
  KernelInput,
  KernelMessage,
  LogSnapshot,
  QuorumState,
} from "./messages.ts";
import { given } from "./objects.ts";
import type { EraConflict } from "./quorum/era-choice.ts";
import { nameOf } from "./quorum/votes.ts";

export type { Kernel, KernelConfig, KernelInitial } from "./contract.ts";

/** The default of the setting `persistTimeoutMs`. */
const PERSIST_TIMEOUT_MS = 2000;
/** A change still pending by then is answered "unknown". Long enough for several view changes. */
const REQUEST_TIMEOUT_MS = 10_000;
/** A node that falls behind forms a new view. Falling behind again within this time is fatal. */
const FALL_BEHIND_AGAIN_MS = 60_000;
/** Loop guard for the messages that a node sends itself in one step. */
const MAX_LOOPBACK_MESSAGES = 100_000;

/** Creates the kernel of one node from its stored state. It is idle until its first view. */
export function createKernel(config: KernelConfig, initial: KernelInitial): Kernel {
  return new NodeKernel(config, initial);
}

type Failure = { readonly code: EventCode; readonly text: string } | Extract<KernelInput, { type: "persist-failed" }>;

function membersKey({ members }: View): string {
  return members.map(({ id, incarnation }) => `${id}.${incarnation}`).join();
}

class NodeKernel implements Kernel {
  standing: QuorumState | undefined;
  chain: ChainPosition;
  dropped = 0;
  readonly #config: KernelConfig;
  readonly #persistTimeoutMs: number;
  readonly #digestOf: (element: Element) => string;
  readonly #log: DurableLog;
  readonly #pendingChanges = new PendingChanges(REQUEST_TIMEOUT_MS);
  readonly #carried: CarriedState;
  /** The deduplication table of status-only requests, which are not in the log. */
  readonly #recentStatus = new Map<string, CibVersion>();
  readonly #early = new EarlyMessages();
  readonly #eraListener = new EraListener();
  readonly #outlet: Outlet;
  /** The view that membership has agreed on. */
  #agreedView: View | undefined;
  /** The view in which the kernel works: the agreed one, without the members of a rival era. */
  #view: View | undefined;
  #coordinator: NodeId = 0;
  #formation: Formation | undefined;
  #replication: Replication | undefined;
  #effects: KernelEffect[] = [];
  #loopback: KernelMessage[] = [];
  #nowMs = 0;
  #wallClock = { epochMs: 0, atMs: 0 };
  #stopped = false;
  #hasDroppedInView = false;
  #fellBehindMs = Number.NEGATIVE_INFINITY;

  constructor(config: KernelConfig, initial: KernelInitial) {
    this.#config = config;
    this.#persistTimeoutMs = config.persistTimeoutMs ?? PERSIST_TIMEOUT_MS;
    this.#digestOf = createDigest(config.hash);
    this.#log = new DurableLog(initial);
    const published = composeCib(this.#log.document, statusOf(initial.cib), 0, { quorate: false, coordinator: 0 });
    this.#carried = { published, lastView: undefined, sequence: 0, fenced: [], nodeState: undefined };
    this.chain = { primaryNumber: initial.position.intact ? initial.position.adoptedPrimary : 0, seniority: 0 };
    this.#outlet = {
      send: (to, message) => this.#send(to, message),
      emit: (effect) => this.#emit(effect),
      callArbiter: (id, call, timeoutMs) => this.#emit({ type: "arbiter-call", id, call, timeoutMs }),
      selfTerminate: (code, text) => this.#selfTerminate({ code, text }),
      refuse: (code, text) => this.#selfTerminate({ code, text }, { leavesCleanly: true }),
      fallBehind: (text) => this.#fallBehind(text),
      drop: (from, type) => this.#drop(from, type),
    };
  }

  get cib(): Element {
    return this.#carried.published;
  }

  get history(): LogSnapshot["history"] {
    return this.#log.history;
  }

  get stored(): LogSnapshot {
    return snapshotOf(this.#log);
  }

  step(input: KernelInput, nowMs: number): KernelEffect[] {
    if (this.#stopped) return [];
    this.#nowMs = nowMs;
    this.#effects = [];
    this.#handle(input);
    this.#drainLoopback();
    this.#replication?.flush(nowMs);
    this.#drainLoopback();
    if (!this.#stopped) {
      const write = this.#log.flush(nowMs);
      if (write !== undefined) this.#emit(write);
    }
    return this.#effects;
  }

  deadlineMs(): number | undefined {
    if (this.#stopped) return undefined;
    const { busySinceMs } = this.#log;
    const disk = busySinceMs === undefined ? undefined : busySinceMs + this.#persistTimeoutMs;
    const ofView = earliest(this.#replication?.deadlineMs, this.#formation?.deadlineMs);
    return earliest(disk, this.#pendingChanges.deadlineMs, ofView, this.#carried.override?.untilMs);
  }

  #handle(input: KernelInput): void {
    switch (input.type) {
      case "tick":
        this.#tick();
        break;
      case "view":
        this.#install(input.view);
        break;
      case "message":
        this.#receive(input.from, input.message);
        break;
      case "persisted":
        this.#persisted(input.id);
        break;
      case "persist-failed":
        this.#selfTerminate(input);
        break;
      case "change":
        this.#submit(input.request, input.thisViewOnly === true);
        break;
      case "fenced":
        this.#fenced(input.node, input.incarnation);
        break;
      case "start-override":
        this.#override();
        break;
      case "arbiter-outcome":
        this.#formation?.arbiterOutcome(input.id, input.outcome);
        this.#reconsider();
        break;
      case "era-heard":
        this.#eraListener.heard(input.era, this.#nowMs);
        break;
      case "node-state":
        this.#carried.nodeState = input.element;
        break;
      case "wall-clock":
        this.#wallClock = { epochMs: input.epochMs, atMs: this.#nowMs };
        break;
      default:
        unreachable(input);
    }
  }

  // --- output ---

  #send(to: NodeId, message: KernelMessage): void {
    if (this.#stopped) return;
    if (to === this.#config.self) this.#loopback.push(message);
    else this.#effects.push({ type: "send", to, message });
  }

  #emit(effect: KernelEffect): void {
    if (this.#stopped) return;
    if (effect.type === "cib") this.#carried.published = effect.cib;
    else if (effect.type === "standing") this.standing = effect.standing;
    else if (effect.type === "chain") this.chain = effect.chain;
    this.#effects.push(effect);
  }

  #selfTerminate({ code, text }: Failure, how: { readonly leavesCleanly?: true } = {}): void {
    if (this.#stopped) return;
    for (const effect of this.#pendingChanges.abortAll(`This node leaves the cluster (${code}).`)) this.#emit(effect);
    this.#emit({ type: "self-terminate", code, text, ...how });
    this.#stopped = true;
    this.#loopback = [];
  }

  /** Forces a new view of the same members, whose formation catches this node up. */
  #fallBehind(text: string): void {
    const again = this.#nowMs - this.#fellBehindMs < FALL_BEHIND_AGAIN_MS;
    this.#fellBehindMs = this.#nowMs;
    if (again) {
      this.#selfTerminate({
        code: "diverged",
        text: `${text} This recurred within a minute, so this node must stop. Start it again.`,
      });
      return;
    }
    this.#emit({ type: "note", code: "fell-behind", text: `${text} This node resynchronizes its CIB.` });
    this.#emit({ type: "exclude", node: this.#config.self });
  }

  /** Counts a message that contradicts the protocol, and reports the first of each view. */
  #drop(from: NodeId, type: KernelMessage["type"]): void {
    this.dropped += 1;
    if (this.#hasDroppedInView) return;
    this.#hasDroppedInView = true;
    const name = nameOf(this.#config.quorum(this.#log.document), from);
    const text = `The message "${type}" from ${name} does not fit this node's state, and is ignored. If the cluster does not form or changes hang, restart ${name}.`;
    this.#emit({ type: "note", code: "log-mismatch", text, node: from });
  }

  /** Delivers loopback messages like those from other nodes. */
  #drainLoopback(): void {
    for (let handled = 0; this.#loopback.length > 0; handled += 1) {
      assert(handled < MAX_LOOPBACK_MESSAGES, "loopback messages do not terminate");
      const batch = this.#loopback;
      this.#loopback = [];
      for (const message of batch) {
        if (!this.#stopped) this.#dispatch(this.#config.self, message);
      }
    }
  }

  // --- views and messages ---

  /** Starts to form a view that membership has agreed on. */
  #install(view: View): void {
    const isNewer = this.#view === undefined || compareViewIds(view.id, this.#view.id) > 0;
    if (!isNewer || !view.members.some((member) => member.id === this.#config.self)) return;

    // An override covers only the nodes that were present when the operator gave it, so other members end it. Only the
    // node on which it was given keeps it, and tells the others again in the state exchange.
    const hasSameMembers = membersKey(view) === membersKey(this.#agreedView ?? view);
    if (!hasSameMembers || this.#carried.override?.isLocal !== true) this.#carried.override = undefined;
    this.#agreedView = view;
    this.#eraListener.start(this.#nowMs);
    this.#form(view, undefined);
    for (const { from, message } of this.#early.take(view.id)) this.#receive(from, message);
  }

  /** Divides a view with conflicting eras: forms it again with this node's part, as if the others were cut off. */
  #divide(view: View, conflict: EraConflict, early: MemberStates): void {
    const { self, quorum } = this.#config;
    const part = conflict.parts.find((ids) => ids.includes(self));
    const rivalry = rivalryOf(conflict, self, quorum(this.#log.document));
    const mayContinue = conflict.firstContinues && part === conflict.parts[0];
    assert(part !== undefined && (rivalry.waits || mayContinue), "only the first part of a divided view may act");
    this.#emit({ type: "note", code: "eras-conflict", text: rivalry.text });
    this.#carried.awaitsChoice = rivalry.waits;

    this.#form({ ...view, members: view.members.filter(({ id }) => part.includes(id)) }, rivalry);
    for (const [from, state] of early) this.#receive(from, state);
  }

  /** Ends the work of the previous view, and begins the state exchange of this one. */
  #form(view: View, rivalry: Rivalry | undefined): void {
    if (this.#replication !== undefined) this.#carried.sequence = this.#replication.committedSequence;
    this.#view = view;
    this.#coordinator = coordinatorOf(view);
    this.#replication = undefined;
    this.#hasDroppedInView = false;
    this.#log.dropWaiting();

    this.#formation = new Formation({
      self: this.#config.self,
      view,
      coordinator: this.#coordinator,
      log: this.#log,
      carried: this.#carried,
      quorum: this.#config.quorum,
      mergeNodeState: this.#config.mergeNodeState ?? ((recorded) => recorded),
      mergeStatus: this.#config.mergeStatus,
      voteDelayMs: this.#config.voteDelayMs,
      digestOf: this.#digestOf,
      outlet: this.#outlet,
      nowMs: () => this.#nowMs,
      epochMs: () => this.#epochMs(),
      eras: this.#config.eras,
      eraListener: this.#eraListener,
      rivalry,
      adopted: (primaryNumber) => this.#adopted(view, primaryNumber),
      established: (result) => this.#established(view, result, rivalry),
      divided: (conflict, early) => this.#divide(view, conflict, early),
    });

    this.#emit({ type: "standing", standing: initialQuorumState(view, this.#coordinator) });
    for (const effect of this.#pendingChanges.viewChanged()) this.#emit(effect);
    this.#formation.start();
  }

  #receive(from: NodeId, message: KernelMessage): void {
    const order = this.#view === undefined ? 1 : compareViewIds(message.view, this.#view.id);
    if (order > 0) {
      this.#early.keep(from, message);
      return;
    }
    if (order < 0 || !this.#view?.members.some((member) => member.id === from)) return;
    this.#dispatch(from, message);
  }

  #dispatch(from: NodeId, message: KernelMessage): void {
    const isCoordinator = this.#coordinator === this.#config.self;
    const fromCoordinator = from === this.#coordinator;
    const replication = this.#replication;
    if (message.type === "append") {
      if (fromCoordinator) replication?.append(message);
    } else if (message.type === "commit") {
      if (fromCoordinator) replication?.commit(message.sequence);
    } else if (message.type === "stored") {
      if (isCoordinator) replication?.stored(from, message.sequence);
    } else if (message.type === "change") {
      if (isCoordinator) replication?.change(from, message.request, this.#epochMs());
    } else if (message.type === "change-answer") {
      if (fromCoordinator) this.#onResponse(message.requestId, message.outcome);
    } else if (message.type === "fenced") {
      recordFenced(this.#carried, { id: message.node, incarnation: message.incarnation });
      this.#reconsider();
    } else if (message.type === "start-override") {
      if (this.standing?.primary !== true) recordOverride(this.#carried, this.#nowMs);
      this.#reconsider();
    } else {
      this.#formation?.message(from, message);
    }
  }

  #onResponse(requestId: string, outcome: ChangeOutcome): void {
    const effect = this.#pendingChanges.resolve(requestId, outcome, this.standing?.primary === true);
    if (effect !== undefined) this.#emit(effect);
  }

  #epochMs(): number {
    // The monotonic clock has fractions; the wire and the disk take whole milliseconds.
    return Math.floor(this.#wallClock.epochMs + Math.max(0, this.#nowMs - this.#wallClock.atMs));
  }

  // --- formation results ---

  /** Advances this node's chain position. It keeps its seniority only if it was in the previous primary view. */
  #adopted(view: View, primaryNumber: number): void {
    const newest = Math.max(...view.members.map((member) => member.primaryNumber));
    const me = view.members.find((member) => member.id === this.#config.self);
    const wasInChain = me !== undefined && newest > 0 && me.primaryNumber === newest && me.seniority > 0;
    const seniority = wasInChain ? me.seniority : primaryNumber;
    this.#emit({ type: "chain", chain: { primaryNumber, seniority } });
  }

  /**
   * Starts replication and publishes the standing. Called a second time, without `tree`, if the view becomes primary
   * later.
   */
  #established(view: View, { primaryNumber, verdict, tree, index }: FormationResult, rivalry?: Rivalry): void {
    const coordinator = this.#coordinator;
    const proposer = this.#agreedView?.members.find((member) => member.id === view.id.proposer);
    assert(proposer !== undefined, "a view whose proposer is not a member");
    if (primaryNumber > 0) {
      const { position } = this.#log;
      // A view that becomes primary later may have logged tentative changes since the offer.
      const isOffered = tree === undefined || position.index === index;
      assert(position.adoptedPrimary === primaryNumber && isOffered, "a primary view begins with its log on disk");
    }

    // The parts of a divided view share its id, but not their status.
    this.#carried.lastView = rivalry?.waits ? undefined : { ...view.id, proposerIncarnation: proposer.incarnation };
    this.#carried.primarySinceMs = primaryNumber > 0 ? (this.#carried.primarySinceMs ?? this.#nowMs) : undefined;

    if (tree !== undefined) this.#replication = this.#replicationIn(view, tree, index);
    const replication = this.#replication;
    assert(replication !== undefined, "established twice, but never once");
    const { head } = replication;
    const numUpdates = versionOf(head).numUpdates + 1;
    const next =
      tree ?? composeCib(durableDocument(head), statusOf(head), numUpdates, { quorate: verdict.quorate, coordinator });
    replication.establish(primaryNumber, verdict, next);

    if (primaryNumber > 0) {
      this.#carried.fenced = [];
      this.#carried.awaitsChoice = false;
      this.#carried.override = undefined;
    }

    const { quorumVotes: _needed, arbiter: _voted, survivors: _survivors, ...count } = verdict;
    const quorum = { ...count, ...given({ rivalry: rivalry?.text }) };
    this.#emit({ type: "standing", standing: { view, coordinator, ...quorum, established: true, primaryNumber } });
    for (const request of this.#pendingChanges.sendAll(primaryNumber > 0)) this.#sendChange(view, request);
    this.#reconsider();
  }

  #replicationIn(view: View, tree: Element, index: number): Replication {
    return new Replication(
      {
        self: this.#config.self,
        view,
        coordinator: this.#coordinator,
        log: this.#log,
        digestOf: this.#digestOf,
        validate: this.#config.validateConfiguration,
        guard: this.#config.guard,
        nameOf: (id) => nameOf(this.#config.quorum(this.#log.document), id),
        outlet: this.#outlet,
        recentStatus: this.#recentStatus,
        stallTimeoutMs: this.#persistTimeoutMs + Math.max(this.#persistTimeoutMs, this.#config.mainSilenceMs ?? 0),
      },
      { tree, index, published: this.#carried.published },
    );
  }

  /** Counts the votes again after a new fact: a confirmed fence, an override, or the arbiter's response. */
  #reconsider(): void {
    if (this.#replication === undefined) return;
    this.#formation?.reconsider(this.#replication.head);
    // Publish a changed reason, so that an operator who recovers step by step sees what is still missing.
    const obstacle = this.#formation?.obstacle;
    const standing = this.standing;
    if (obstacle === undefined || standing?.established !== true || standing.reason === obstacle.reason) return;
    this.#replication.stillNotPrimary(obstacle);
    this.#emit({ type: "standing", standing: { ...standing, ...obstacle } });
  }

  // --- other inputs ---

  #tick(): void {
    const { busySinceMs } = this.#log;
    if (busySinceMs !== undefined && busySinceMs + this.#persistTimeoutMs <= this.#nowMs) {
      const text =
        `The disk has not stored a change within ${this.#persistTimeoutMs} ms, so this node leaves the cluster and stops: ` +
        `it would delay all other nodes. Check the disk of its state directory, then start it again.`;
      this.#selfTerminate({ code: "persist-timeout", text });
      return;
    }
    for (const effect of this.#pendingChanges.expire(this.#nowMs)) this.#emit(effect);
    this.#replication?.tick(this.#nowMs);
    this.#expireOverride();
    if (this.#formation?.deadlineMs !== undefined && this.#formation.deadlineMs <= this.#nowMs) {
      this.#formation.tick();
      this.#reconsider();
    }
  }

  #persisted(id: number): void {
    if (!this.#log.persisted(id)) return;
    this.#formation?.persisted();
    this.#replication?.persisted();
  }

  /** Takes a local change request. It is sent to the coordinator at once, or else when a view is established. */
  #submit(submitted: ChangeRequest, thisViewOnly: boolean): void {
    const request = sanitizeRequest(submitted);
    if ("type" in request) {
      this.#emit(request);
      return;
    }
    const refusal = this.#pendingChanges.add(request, this.#nowMs, thisViewOnly);
    if (refusal !== undefined) {
      this.#emit(refusal);
      return;
    }
    const { standing } = this;
    if (this.#replication === undefined || standing === undefined) return;
    this.#pendingChanges.markSent(request.id, standing.primary);
    this.#sendChange(standing.view, request);
  }

  #sendChange({ id: view }: View, request: ChangeRequest): void {
    this.#send(this.#coordinator, { type: "change", view, request });
  }

  #fenced(node: NodeId, incarnation: number): void {
    const view = this.#view?.id;
    recordFenced(this.#carried, { id: node, incarnation });
    if (view !== undefined) this.#broadcast({ type: "fenced", view, node, incarnation });
    this.#reconsider();
  }

  /** Handles the operator's acceptance of data loss on this node. A primary view without a rival needs none. */
  #override(): void {
    const { standing } = this;
    if (standing?.primary && standing.rivalry === undefined) return;

    const override = { untilMs: this.#nowMs + OVERRIDE_LIFETIME_MS, isLocal: true };
    // The override also prefers this node's store (`chosenMs`), but only once the view is established. Before that, the
    // view may turn out to have quorum without the override, and then the best log must win.
    if (standing?.established) {
      this.#carried.override = { ...override, chosenMs: this.#nowMs };
      // The choice may change the best log, which takes a new view.
      this.#emit({ type: "exclude", node: this.#config.self });
      return;
    }

    this.#carried.override = { ...this.#carried.override, ...override };
    if (standing !== undefined) this.#broadcast({ type: "start-override", view: standing.view.id });
    this.#reconsider();
  }

  #expireOverride(): void {
    const { override } = this.#carried;
    if (override === undefined || override.untilMs > this.#nowMs) return;

    this.#carried.override = undefined;
    if (override.isLocal) this.#emit({ type: "exclude", node: this.#config.self });
    this.#reconsider();
  }

  #broadcast(message: KernelMessage): void {
    for (const member of this.#view?.members ?? []) {
      if (member.id !== this.#config.self) this.#send(member.id, message);
    }
  }
}
