// The controller: on the coordinator, it keeps the status section current, invokes the scheduler, and runs the
// transitions. README.md has its terms and an example.
//
// It is level-triggered: `step` records an input, and `#advance` then does whatever the new state requires.
// It works on its uncommitted status (StatusWriter), so a failover waits for no commit, except with storage fencing
// (fencing/cut-off.ts).

import type { Element } from "../../kernel/cib/element.ts";
import type { EventCoding } from "../../kernel/event-codes.ts";
import { earliest, type Machine } from "../../kernel/machine.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { ChangeOutcome, QuorumState } from "../../kernel/messages.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten, momentAt } from "../../model/cib/moment.ts";
import { type Properties, propertiesIn } from "../../model/cib/properties.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { promiseOfNode } from "../../model/watchdog.ts";
import { fenceSetup } from "../fencer/devices.ts";
import type { FenceRecord } from "../fencer/fencer.ts";
import type { ClusterEvent, RequestOutcome, ServiceRequest } from "../messages.ts";
import type { Guarded, MachineObservers } from "../observers.ts";
import type { Operation } from "../operation.ts";
import { cleanUp } from "./cleanup.ts";
import {
  type ControllerConfig,
  type ControllerContext,
  type ControllerEffect,
  nodeName,
  nodeNamed,
  type Respond,
} from "./effects.ts";
import { Admission } from "./fencing/admission.ts";
import { hasStaleBoot, hasUncommittedMark } from "./fencing/cut-off.ts";
import { dropObsoleteSeries, noteStop } from "./fencing/fence-loops.ts";
import { type FenceRequest, Fences, lastIncarnation } from "./fencing/fences.ts";
import { OpenIncarnations } from "./fencing/incarnations.ts";
import { RejoinGrace } from "./fencing/rejoin-grace.ts";
import { type ControllerInput, INTERRUPTING } from "./inputs.ts";
import type { LoopDetector } from "./loops/detector.ts";
import { ClusterRestart } from "./maintenance/cluster-restart.ts";
import { recordKeptServices } from "./maintenance/kept-services.ts";
import { withDoubt } from "./maintenance/restarted.ts";
import { recordKeptStates, restoreAttributes } from "./maintenance/returning.ts";
import { markWaitingFences, reconcileMembers } from "./members.ts";
import { formatChangedPath } from "./messages.ts";
import type { Report } from "./planning/background-plan.ts";
import { NewPlugins } from "./planning/new-plugins.ts";
import { Planning } from "./planning/planning.ts";
import { isOfFailedRetry } from "./planning/retries.ts";
import { recordStoppedNodes } from "./remote/absence.ts";
import { reconcileCleanStops } from "./remote/clean-stops.ts";
import { handleReport } from "./remote/reports.ts";
import { followResult } from "./remote/results.ts";
import { sendOrder, sessionEpoch } from "./remote/sessions.ts";
import { TakeoverGrace } from "./remote/takeover-grace.ts";
import { crashEvent } from "./status/node-state-events.ts";
import { isLeaving } from "./status/node-states.ts";
import { MANY_RESULTS, StatusWriter } from "./status/status-writer.ts";
import { TransitionEngine } from "./transition/engine.ts";
import type { TransitionStatus } from "./transition/moves.ts";

export type { ControllerConfig, ControllerEffect } from "./effects.ts";

export class Controller implements Machine<ControllerInput, ControllerEffect> {
  readonly #config: ControllerConfig;
  readonly #engine = new TransitionEngine();
  #quorumState: QuorumState | undefined;
  #cib: Element;
  /** From the last CIB input, which is repeated whenever a date rule changes its result. */
  #configuration: Configuration;
  /** Present while this node is the coordinator, across views. */
  #writer: StatusWriter | undefined;
  /** Counts the times that this node has become the coordinator. It keeps the ids of changes unique. */
  #term = 0;
  readonly #planning: Planning;
  /** When this incarnation installed its first view. */
  #startedMs: number | undefined;
  readonly #incarnations: OpenIncarnations;
  readonly #fences: Fences;
  readonly #admission: Admission;
  readonly #newPlugins = new NewPlugins();
  readonly #clusterRestart = new ClusterRestart();
  readonly #loops: Guarded<LoopDetector> | undefined;
  readonly #takeoverGrace = new TakeoverGrace();
  readonly #rejoinGrace: RejoinGrace;
  /** The wall clock minus the monotonic clock. */
  #epochOffsetMs = 0;
  #nowMs = 0;
  #effects: ControllerEffect[] = [];

  constructor(config: ControllerConfig, cib: Element, { loops }: Partial<MachineObservers> = {}) {
    this.#config = config;
    this.#loops = loops;
    this.#cib = cib;
    this.#configuration = configurationAt(cib, lastWritten(cib));
    this.#rejoinGrace = new RejoinGrace(config.detectionTimeoutMs ?? 0);
    this.#incarnations = new OpenIncarnations(config.self);
    this.#fences = new Fences(config, this.#incarnations, (effect) => this.#effects.push(effect));
    this.#admission = new Admission({
      config,
      incarnations: this.#incarnations,
      fences: this.#fences,
      quorumState: () => this.#quorumState,
      cib: () => this.#writer?.working ?? this.#cib,
      configuration: () => this.#configuration,
      properties: () => this.#options,
      epochMs: () => this.#nowMs + this.#epochOffsetMs,
    });
    this.#planning = new Planning({
      engine: this.#engine,
      fences: this.#fences,
      loops,
      options: () => this.#options,
      startupUntilMs: () => this.#startupUntilMs,
      onReport: (report) => this.#withContext((context) => this.#onReport(report, context)),
    });
  }

  get transition(): TransitionStatus | undefined {
    return this.#planning.transition;
  }

  /** On the coordinator: the CIB including uncommitted status. */
  get workingCib(): Element | undefined {
    return this.#writer?.working;
  }

  /** Whether CIB changes must wait, so that they do not make one background plan after another stale. */
  get holdsChanges(): boolean {
    return this.#planning.holdsChanges;
  }

  /** Whether so many results are outstanding that the status is written in batches. */
  get expectsManyResults(): boolean {
    return this.#engine.pendingOperations.size >= MANY_RESULTS;
  }

  /** True if the node has nothing left to stop and may leave, even without the quorum to commit that. */
  mayLeave(id: NodeId): boolean {
    return this.#writer !== undefined && isLeaving(nodeState(this.#writer.working, `${id}`));
  }

  /** The operations that were dispatched and have no result yet. */
  get awaited(): readonly Operation[] {
    return this.#engine.pendingOperations.all.map(({ operation }) => operation);
  }

  get inFlight() {
    return this.#engine.pendingOperations.all.map((pending) => ({
      what: `${pending.operation.action} of ${pending.operation.resource.id} on ${nodeName(this.#config, pending.node)}`,
      sinceMs: pending.sinceMs,
      action: pending.operation.action,
      resource: pending.operation.resource.id,
      node: pending.node,
    }));
  }

  deadlineMs(): number | undefined {
    if (!this.#isActing()) return undefined;

    const rejoinMs = this.#rejoinGrace.deadlineMs(this.#nowMs);
    if (rejoinMs !== undefined) return earliest(rejoinMs, this.#writer?.deadlineMs);
    return earliest(
      this.#awaitsStorageRecord ? undefined : this.#planning.deadlineMs(this.#nowMs),
      this.#writer?.deadlineMs,
      this.#engine.ownership.deadlineMs,
      this.#clusterRestart.deadlineMs,
      this.#takeoverGrace.deadlineMs(this.#nowMs),
    );
  }

  step(input: ControllerInput, nowMs: number): ControllerEffect[] {
    this.#effects = [];
    this.#nowMs = nowMs;
    if (INTERRUPTING.has(input.type)) this.#planning.interrupt();
    this.#loops?.run((loops) => loops.input(input));

    switch (input.type) {
      case "tick":
        this.#planning.tick(nowMs);
        break;
      case "wall-clock":
        this.#epochOffsetMs = input.epochMs - nowMs;
        break;
      case "standing":
        this.#setQuorumState(input.standing);
        break;
      case "cib":
        this.#setCib(input.cib);
        break;
      case "answer":
        this.#onResponse(input.requestId, input.outcome);
        break;
      case "operation-result":
      case "operations-under-way":
      case "remote-attached":
      case "remote-superseded":
      case "remote-silent":
      case "remote-moved":
      case "remote-lost":
      case "remote-rebooted":
      case "remote-answers":
        this.#planning.report(input);
        break;
      case "result-held":
        this.#engine.pendingOperations.extendDeadline(input.result.operation.transitionKey);
        break;
      case "planned":
        this.#planning.planned(input.id, input.plan, this.#context());
        break;
      case "agents-woken":
        this.#planning.targets.woken(input.node);
        break;
      case "fence-outcome":
        this.#fenceEnded(input.record, input.ok, input.life);
        break;
      case "fence-dropped":
        this.#fences.dropped(input.target);
        this.#engine.fences.dropped(input.target);
        this.#planning.atOnce(`${input.target} has rejoined`);
        break;
      case "still-alive":
        this.#fences.stillAlive(input.node, input.incarnation);
        this.#planning.atOnce(`${nodeName(this.#config, input.node)} is not off`);
        break;
      case "crash-notice":
        if (this.#rejoinGrace.notice(input.node, input.incarnation))
          this.#report(crashEvent(nodeName(this.#config, input.node)));
        break;
      case "request":
        this.#request(input.from, input.request);
        break;
    }

    this.#advance(input.type === "tick");
    return this.#effects;
  }

  get #options(): Properties {
    return propertiesIn(this.#configuration);
  }

  /**
   * Whether planning must wait for a commit. It does so only for the two records of storage fencing: that a node was
   * cut off, and the new boot of a node that has returned.
   */
  get #awaitsStorageRecord(): boolean {
    if (this.#writer === undefined || this.#quorumState?.primary !== true) return false;
    const { working } = this.#writer;
    return hasUncommittedMark(this.#cib, working) || hasStaleBoot(this.#cib, working, this.#config.nodes);
  }

  #isActing(): boolean {
    return this.#writer !== undefined && this.#quorumState?.established === true;
  }

  #withContext(act: (context: ControllerContext) => void): void {
    const context = this.#context();
    if (context !== undefined) act(context);
  }

  /** Undefined unless this node is the coordinator of an established view. */
  #context(): ControllerContext | undefined {
    const writer = this.#writer;
    const quorumState = this.#quorumState;
    if (writer === undefined || quorumState?.established !== true) return undefined;

    const context: ControllerContext = {
      config: this.#config,
      writer,
      nowMs: this.#nowMs,
      epochMs: this.#nowMs + this.#epochOffsetMs,
      primary: quorumState.primary,
      runsServices: runsServices(quorumState),
      featureLevel: Math.min(...quorumState.view.members.map(({ featureLevel }) => featureLevel)),
      awaitsTakeover: this.#takeoverGrace.deadlineMs(this.#nowMs) !== undefined && this.#options.fencingEnabled,
      emit: (effect) => this.#emit(effect),
      report: (event) => this.#report(event),
      reportOperation: (event) => {
        if (!isOfFailedRetry(event, writer.working, context.epochMs)) this.#report({ kind: "operation", ...event });
      },
      incarnationOf: (id) => (typeof id === "string" ? sessionEpoch(id, context) : this.#admission.incarnationOf(id)),
      restartOf: (id) => this.#admission.restartOf(id),
      isBackAfterFence: (id) => this.#admission.isBackAfterFence(id),
      defersFence: (id) => {
        markWaitingFences(this.#admission, context);
        return this.#admission.obstacleTo(id) !== undefined;
      },
      isFencingRemote: (name) => this.#fences.isFencingRemote(name),
      onAttempt: (name) => this.#engine.ownership.onAttempt(name, this.#nowMs),
      send: (to, order) => sendOrder(to, order, context),
      replan: (reason) => this.#planning.atOnce(reason),
      onResult: (result) => {
        this.#loops?.run((loops) => loops.result(result));
        noteStop(result, context);
        this.#planning.files.result(result, context);
        followResult(this.#engine.ownership, result, context);
      },
    };
    return context;
  }

  #onReport(report: Report, context: ControllerContext): void {
    if (report.type === "operation-result")
      this.#engine.result(withDoubt(report.result, context), {
        ...context,
        replan: (reason) => this.#planning.afterUnexpectedResult(reason, this.#nowMs),
      });
    else if (report.type !== "operations-under-way") handleReport(this.#engine.ownership, report, report.from, context);
    else if (report.viewNumber === this.#quorumState?.view.id.number) this.#engine.syncOperations(report, context);
  }

  #report(event: Omit<ClusterEvent, "epochMs"> & EventCoding): void {
    this.#effects.push({ type: "event", event: { epochMs: Math.round(this.#nowMs + this.#epochOffsetMs), ...event } });
  }

  #emit(effect: ControllerEffect): void {
    if (effect.type === "fence") this.#fences.ordered(effect, (id) => this.#lastIncarnationOf(id));
    this.#effects.push(effect);
  }

  // --- inputs ---

  #setQuorumState(quorumState: QuorumState): void {
    const { self } = this.#config;
    const before = this.#quorumState;
    this.#quorumState = quorumState;
    this.#startedMs ??= this.#nowMs;
    this.#incarnations.setQuorumState(quorumState);
    const mayKeepServices = this.#options.fencingEnabled && promiseOfNode(this.#cib, `${self}`) === undefined;
    this.#rejoinGrace.setQuorumState(quorumState, mayKeepServices, this.#nowMs);
    this.#engine.ownership.pauseSearches(this.#nowMs);
    this.#takeoverGrace.setQuorumState(quorumState, this.#nowMs);

    if (quorumState.coordinator !== self) {
      if (quorumState.established) this.#stepDown();
      return;
    }
    if (!quorumState.established) return;

    const sameView = before?.view.id.number === quorumState.view.id.number && before.established;
    if (this.#writer === undefined) this.#takeOver(this.#cib);
    else if (!sameView) this.#writer.viewChanged(this.#cib);
    if (!sameView) this.#fences.viewChanged();
    if (!sameView) this.#engine.viewChanged(quorumState.view.members, this.#nowMs);
    for (const record of this.#fences.takeUnrecorded(quorumState)) this.#fenceEnded(record, true);
    this.#planning.atOnce(sameView ? "the quorum has changed" : "the view has changed");
  }

  #takeOver(cib: Element): void {
    this.#term += 1;
    const who = `coordinator ${nodeName(this.#config, this.#config.self)}`;
    this.#writer = new StatusWriter(`${this.#config.runId}:status-${this.#term}`, who, cib);
  }

  #stepDown(): void {
    if (this.#writer === undefined) return;
    this.#writer = undefined;
    this.#engine.clear();
    this.#planning.clear();
    this.#clusterRestart.clear();
    this.#loops?.run((loops) => loops.clear());
    this.#fences.giveUpRequests();
  }

  #setCib(cib: Element): void {
    const before = this.#configuration;
    const moment = momentAt(this.#nowMs + this.#epochOffsetMs, this.#config.timeZoneOffsetMinutes);
    this.#configuration = configurationAt(cib, moment);
    if (this.#configuration !== before) {
      // The XML is the same, so a date rule has changed its result.
      const isByRule = this.#configuration.element === before.element;
      if (isByRule && this.#isActing()) this.#planning.afterChange("a date rule has changed its result", this.#nowMs);
      if (isByRule) this.#loops?.run((loops) => loops.restart());
      this.#engine.retryNow();
      const { retries } = this.#engine.fences;
      if (retries.hasFailures && (isByRule || fenceSetup(cib) !== fenceSetup(this.#cib))) retries.resetBackoff();
    }

    const previous = this.#cib;
    this.#cib = cib;
    this.#incarnations.cib(cib);
    this.#rejoinGrace.cibChanged(previous, cib);

    // While another node coordinates a primary view, its record about this node is the one that counts.
    const { self } = this.#config;
    const follows = this.#quorumState?.established === true && this.#quorumState.primary && this.#writer === undefined;
    const own = follows ? this.#quorumState?.view.members.find(({ id }) => id === self) : undefined;
    if (own !== undefined) this.#incarnations.followOwn(cib, own.incarnation);

    // On the coordinator, a change by anybody else calls for a new plan.
    const difference = this.#writer?.committed(cib);
    if (difference === undefined) return;

    this.#loops?.run((loops) => loops.changed(difference, previous, cib, this.#engine.pendingOperations));
    const place = formatChangedPath(difference, (id) => nodeNamed(this.#config, id)?.name ?? id);
    this.#planning.afterChange(`${place} has changed`, this.#nowMs);
  }

  #onResponse(requestId: string, outcome: ChangeOutcome): void {
    const text = this.#writer?.onResponse(requestId, outcome);
    if (text === undefined) return;
    this.#context()?.report({ kind: "disk", code: "status-lost", text, severity: "error" });
    this.#planning.later("a part of the status could not be written", this.#nowMs);
  }

  // --- fencing and requests ---

  /**
   * Takes the outcome of a fence. It is remembered even while a view forms; the status is written only by a
   * coordinator.
   */
  #fenceEnded(record: FenceRecord, ok: boolean, incarnation?: Incarnation): void {
    if (ok && !this.#isActing()) this.#fences.keepUnrecorded(record);
    this.#fences.ended(record, ok, incarnation);
    const target = ok && record.action !== "on" ? nodeNamed(this.#config, record.target) : undefined;
    if (target !== undefined) this.#rejoinGrace.fenced(target.id);
    this.#withContext((context) => {
      this.#fences.record(record, ok, context);
      this.#engine.fences.ended(this.#engine.run, record, ok, context);
      if (this.#engine.run === undefined) context.replan(`${record.target} was fenced`);
    });
  }

  #request(from: NodeId, request: ServiceRequest): void {
    const context = this.#context();
    const respond = (outcome: RequestOutcome) =>
      this.#effects.push({ type: "request-answer", to: from, requestId: request.id, outcome });

    if (context === undefined) {
      const reason = "This node is not the coordinator of an established view. Try again in a moment.";
      respond({ outcome: "refused", code: "no-coordinator", reason });
    } else if (request.request === "cleanup") {
      this.#engine.retryNow();
      cleanUp(request, context, respond);
    } else if (request.request === "fence-confirm") {
      this.#confirmFence(request, context, respond);
    } else if (request.request === "fence") {
      this.#fences.request(request, context, respond);
    }
  }

  #confirmFence(request: FenceRequest, context: ControllerContext, respond: Respond): void {
    // For a node that has rejoined, the confirmation refers to its earlier incarnation.
    const confirmedIncarnation = (id: NodeId) => {
      const member = this.#quorumState?.view.members.find((candidate) => candidate.id === id);
      return member === undefined ? this.#lastIncarnationOf(id) : member.incarnation - 1;
    };
    const record = this.#fences.confirm(request, context, respond, confirmedIncarnation);
    if (record === undefined) return;
    this.#fenceEnded(record, true);
    this.#effects.push({ type: "fence-confirmed", record });
  }

  #lastIncarnationOf(id: NodeId): Incarnation {
    const state = this.#writer === undefined ? undefined : nodeState(this.#writer.working, `${id}`);
    return lastIncarnation(this.#quorumState, state, id);
  }

  // --- reconciliation ---

  /** Runs after every input. Each phase works on the uncommitted status that the phases before it have written. */
  #advance(isTick: boolean): void {
    this.#withContext((context) => {
      // A restarted member is about to join. A plan for the view without it would fence it.
      if (this.#rejoinGrace.deadlineMs(this.#nowMs) !== undefined) return;

      this.#reconcileStatus(context);
      this.#dropObsoleteWork(context);
      this.#planAndDispatch(context, isTick);
      this.#recordLeavingNodes(context);
    });
    this.#flushStatus();
  }

  /** Phase 1: makes the status agree with the view and with the approved plugins. */
  #reconcileStatus(context: ControllerContext): void {
    // A leaving node's attributes are saved first, because the node loses them when it is marked down.
    recordKeptStates(context);
    this.#syncNodeStates(context);
    this.#clusterRestart.reconcile(context);
    restoreAttributes(context);
    this.#newPlugins.reprobe(context);
    dropObsoleteSeries(context);
  }

  /**
   * Phase 2: cancels the fences of nodes that were admitted again, and fails the operations of incarnations that have
   * ended. It needs the cut-off marks and open incarnations of phase 1, on which `context.incarnationOf` depends.
   */
  #dropObsoleteWork(context: ControllerContext): void {
    this.#fences.cancelObsolete(context.incarnationOf);
    // This may end the session of a remote node, whose operations are then dropped too.
    this.#engine.ownership.advance(context, !this.#planning.holdsReports);
    this.#engine.dropLost(context);
  }

  /**
   * Phase 3: makes a plan if one is due, and starts the actions that are ready. The scheduler reads the status of phase
   * 1. Without phase 2, actions would wait for operations whose results will never come.
   */
  #planAndDispatch(context: ControllerContext, isTick: boolean): void {
    if (!this.#awaitsStorageRecord) this.#planning.advance(context, isTick);
  }

  /**
   * Phase 4: records what leaving nodes keep running. Phase 3 may have given a node the permission to leave. The node
   * exits when it sees that permission, so its records must be part of the same change.
   */
  #recordLeavingNodes(context: ControllerContext): void {
    recordKeptServices(context);
    recordKeptStates(context);
  }

  /** Phase 5: sends the edits of all phases to the kernel, unless the previous batch is still being committed. */
  #flushStatus(): void {
    const request = this.#isActing()
      ? this.#writer?.flush(this.#nowMs, this.#engine.pendingOperations.size)
      : undefined;
    if (request !== undefined) this.#effects.push({ type: "change", request });
  }

  #syncNodeStates(context: ControllerContext): void {
    const quorumState = this.#quorumState;
    if (quorumState === undefined) return;

    reconcileMembers(
      {
        quorumState,
        committed: this.#cib,
        fences: this.#fences,
        incarnations: this.#incarnations,
        fencingEnabled: this.#options.fencingEnabled,
        admission: this.#admission,
      },
      context,
    );
    recordStoppedNodes(context);
    reconcileCleanStops(context);
  }

  /**
   * End of the wait for unseen nodes. It counts from this node's start, not from its takeover, or each change of
   * coordinator would delay recovery.
   */
  get #startupUntilMs(): number {
    return (this.#startedMs ?? this.#nowMs) + this.#options.deadtimeMs;
  }
}
