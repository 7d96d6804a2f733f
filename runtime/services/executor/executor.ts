// The executor: runs this node's resource operations, one at a time per resource, and its recurring monitors.
//
// This file queues the operations, turns their steps (run.ts) into calls for the plugin host, and enforces all
// timeouts. results.ts reports the results, and recurring.ts begins and ends recurring monitors. README.md has the
// terms and a worked example.

import type { Placement } from "../../../sdk/mod.ts";
import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Machine } from "../../kernel/machine.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { compareText } from "../../model/values/text.ts";
import { type AgentOutcome, CRASH_PROBE } from "../calls.ts";
import { ownParameters } from "../fencer/devices.ts";
import { hasNotRun, isProbeOperation, type Operation } from "../operation.ts";
import { isConnection } from "../remote/messages.ts";
import { BusyResources } from "./busy.ts";
import type { ExecutorConfig, ExecutorEffect, ExecutorInput } from "./contract.ts";
import { endsRecurring } from "./history.ts";
import type { ExitStatus } from "./ocf.ts";
import { probeAsStarted } from "./outdated.ts";
import { lrmOf } from "./own-state.ts";
import { withPlacement } from "./placement-meta.ts";
import { RecurringOperations } from "./recurring.ts";
import { Requests } from "./requests.ts";
import {
  ABORT_GRACE_MS,
  isIdle,
  MAX_QUEUED,
  newResourceState,
  type ResourceState,
  withoutResult,
} from "./resource-state.ts";
import { Results } from "./results.ts";
import {
  ABORTED,
  activates,
  activeAfter,
  asAgentOutcome,
  ENDED_BEFORE,
  heldTooLong,
  immediateResult,
  NOT_PRIMARY,
  promotedAfter,
} from "./rules.ts";
import { agentCall, type Next, OperationRun, observedAfter, releaseCall } from "./run.ts";
import { Timetable } from "./timetable.ts";
import { asAssumed, judgeOutcome } from "./unknown-states.ts";

/** From this number of busy resources on, many results are expected. */
const MANY_BUSY = 8;

export type { ExecutorConfig, ExecutorEffect, ExecutorInput } from "./contract.ts";

interface RunningOperation {
  readonly what: string;
  readonly sinceMs: number;
  readonly action: string;
  readonly resource: string;
}

export class Executor implements Machine<ExecutorInput, ExecutorEffect> {
  readonly #config: ExecutorConfig;
  readonly #resources = new Map<string, ResourceState>();
  readonly #busy = new BusyResources();
  /** The resource of each outstanding call, by call id. */
  readonly #calls = new Map<number, ResourceState>();
  /** Whether resources may be started and promoted. Undefined means that they wait (`Activation` in contract.ts). */
  #allowed: boolean | undefined = true;
  #obstacle: string | undefined;
  #effects: ExecutorEffect[] = [];
  readonly #timetable: Timetable;
  readonly #requests: Requests;
  readonly #results: Results;
  readonly #recurring: RecurringOperations;
  /** The services that a crashed incarnation has left, until their first operation ends. */
  readonly #leftByCrash: Set<string>;

  constructor(config: ExecutorConfig) {
    this.#config = config;
    this.#leftByCrash = new Set(config.hasCrashed ? config.recorded?.map(({ id }) => id) : []);
    this.#timetable = new Timetable(config.gatherMonitors === true);
    this.#results = new Results(config, (effect) => this.#effects.push(effect));
    this.#recurring = new RecurringOperations(this.#timetable, this.#results);
    this.#requests = new Requests({
      nodeName: config.name,
      resources: this.#resources,
      occupy: (state, untilMs) => {
        const id = config.nextCallId();
        this.#calls.set(id, state);
        state.otherCall = { id, untilMs };
        return id;
      },
      placementOf: (resource) => this.#placementOf(resource),
      markDirty: (state) => this.#busy.markDirty(state),
      emit: (effect) => this.#effects.push(effect),
    });
  }

  deadlineMs(): number | undefined {
    const first = Math.min(this.#timetable.startMs, this.#busy.dueMs, this.#requests.deadlineMs ?? Infinity);
    return Number.isFinite(first) ? first : undefined;
  }

  step(input: ExecutorInput, nowMs: number): ExecutorEffect[] {
    this.#effects = [];

    switch (input.type) {
      case "tick":
        break;
      case "wall-clock":
        this.#results.epochOffsetMs = input.epochMs - nowMs;
        break;
      case "operation":
        this.#accept(input.operation, nowMs);
        break;
      case "operation-cancel":
        this.#noteMaintenance(input.resource);
        this.#recurring.cancel(this.#resources.get(input.resource), input.operationKey, nowMs);
        this.#cancel(this.#resources.get(input.resource), input.operationKey, nowMs);
        break;
      case "history-clear":
        this.#clear(input.resource, nowMs);
        if (input.wasUnmanaged) this.#stateOf(input.resource).wasUnmanaged = true;
        if (input.release) this.#release(input.resource, nowMs);
        break;
      case "operation-noted":
        this.#results.acknowledge(input.callId);
        break;
      case "agent-request":
        this.#requests.add(input.request, nowMs);
        break;
      case "end-requests":
        this.#requests.refuseAll(input.reason);
        break;
      case "recheck":
        this.#timetable.request(this.#resources.get(input.resource), input, nowMs);
        break;
      case "diagnosis":
        this.#calls.get(input.callId)?.running?.run.diagnose(input.text);
        break;
      case "plugin-outcome":
        this.#outcome(input.id, input.kind === "fence-device" ? asAgentOutcome(input.outcome) : input.outcome, nowMs);
        break;
      case "activation":
        this.#allowed = input.allowed;
        this.#obstacle = input.obstacle;
        this.#decideHeld(nowMs);
        break;
      case "report-again":
        this.#results.resend();
        this.#effects.push({ type: "operations-under-way", operations: withoutResult(this.#resources.values()) });
        break;
    }

    this.#wake(nowMs);
    this.#requests.advance(this.#allowed, nowMs);
    return this.#effects;
  }

  owns(callId: number): boolean {
    return this.#calls.has(callId);
  }

  /** The operation that a call belongs to, unless it is an operator's request. */
  operationOf(callId: number): Operation | undefined {
    const running = this.#calls.get(callId)?.running;
    return running?.callId === callId ? running.run.operation : undefined;
  }

  /** This node's <lrm> element, including pending operations. */
  get lrm(): Element {
    return lrmOf(
      this.#resources.values(),
      this.#results.unobserved.values(),
      this.#config,
      this.#results.epochOffsetMs,
    );
  }

  /** The resources that may be running here, sorted. */
  get active(): readonly string[] {
    const active = [...this.#resources.values()].filter((state) => state.active || state.running !== undefined);
    return active.map((state) => state.id).sort(compareText);
  }

  /**
   * True once an operation has finished in this incarnation. Until then, nothing is known about the services that an
   * earlier incarnation has left.
   */
  hasProbed = false;

  /**
   * True if no resource is active and no operation is running. The start of a connection to a remote node does not
   * count: it runs nothing here, and may wait a minute for the daemon.
   */
  get isQuiet(): boolean {
    for (const { active, running, otherCall } of this.#resources.values()) {
      const operation = running?.run.operation;
      if (operation?.action === "start" && isConnection(operation.resource)) continue;
      if (active || running !== undefined || otherCall !== undefined) return false;
    }
    return true;
  }

  /** Many results are outstanding. */
  get expectsManyResults(): boolean {
    return this.#busy.all.size >= MANY_BUSY;
  }

  /**
   * The operations that are queued, are running, or have a result that is not acknowledged yet. A recurring monitor
   * that is not due may be missing.
   */
  get uncommitted(): readonly Operation[] {
    return [...withoutResult(this.#busy.all), ...this.#results.unacknowledgedOperations];
  }

  get inFlight(): readonly RunningOperation[] {
    const list: RunningOperation[] = [];
    for (const { running } of this.#busy.all) {
      if (running === undefined) continue;
      const { action, resource } = running.run.operation;
      list.push({
        what: `${action} of ${resource.id} on ${this.#config.name}`,
        sinceMs: running.run.startedMs,
        action,
        resource: resource.id,
      });
    }
    return list;
  }

  #stateOf(id: string): ResourceState {
    let state = this.#resources.get(id);
    if (state === undefined) {
      state = newResourceState(id);
      this.#resources.set(id, state);
    }
    return state;
  }

  #accept(operation: Operation, nowMs: number): void {
    const state = this.#stateOf(operation.resource.id);
    if (this.#isKnown(state, operation.transitionKey)) return;

    if (state.queue.length >= MAX_QUEUED) {
      const reason = `${MAX_QUEUED} operations wait for ${state.id} on ${this.#config.name} already; a hung operation blocks them`;
      this.#results.reportWithoutRun(state, operation, { rc: OCF.genericError, status: "error", reason }, nowMs);
      return;
    }

    // A change of state ends all recurring operations. A new probe replaces one that is being repeated.
    if (endsRecurring(operation)) this.#recurring.end(state, nowMs);
    else if (isProbeOperation(operation)) this.#recurring.end(state, nowMs, operation.operationKey);

    if (operation.intervalMs > 0) {
      this.#recurring.accept(state, operation, nowMs);
      return;
    }
    state.queue.push({ operation, arrivedMs: nowMs, recurring: false });
    this.#busy.markDirty(state);
  }

  /** True for a duplicate: the same operation is running, is queued, or has an unacknowledged result. */
  #isKnown(state: ResourceState, transitionKey: string): boolean {
    if (state.running?.run.operation.transitionKey === transitionKey) return true;
    if (state.queue.some((queued) => queued.operation.transitionKey === transitionKey)) return true;
    return this.#results.isUnacknowledged(transitionKey);
  }

  #placementOf(resource: string): Placement | undefined {
    return this.#config.placement?.({ id: `${this.#config.self}`, name: this.#config.name }, resource);
  }

  /**
   * Forgets the last observation if a monitor is cancelled because its resource is unmanaged. Anything may happen to
   * the service during maintenance.
   */
  #noteMaintenance(resource: string): void {
    const state = this.#resources.get(resource);
    if (state === undefined || this.#placementOf(resource)?.isUnmanaged !== true) return;

    state.wasUnmanaged = true;
    state.observed = undefined;
    state.unknownSinceMs = undefined;
  }

  /** Clears the history. A running operation still reports its result. */
  #clear(resource: string, nowMs: number): void {
    const state = this.#resources.get(resource);
    if (state === undefined) return;

    this.#results.dropUnacknowledged(resource);
    this.#recurring.end(state, nowMs);
    this.#results.clearHistory(state);
    state.observed = undefined;
    state.unknownSinceMs = undefined;
    if (isIdle(state) && !state.active) this.#resources.delete(resource);
  }

  /**
   * Ends the start record of a resource whose history `#clear` has just deleted. The record stays if an operation is
   * changing the resource's state, because its result brings the history back.
   */
  #release(id: string, nowMs: number): void {
    const state = this.#stateOf(id);
    state.releasedMs = nowMs;
    const resource = this.#results.unobserved.get(id);
    if (resource === undefined || (state.running && endsRecurring(state.running.run.operation))) return;

    this.#results.release(id);
    state.active = false;
    const call = releaseCall(this.#config.nextCallId(), resource);
    this.#effects.push({ type: "plugin-call", kind: "resource-agent", call });
  }

  /**
   * Passes the outcome of a call to its request or operation. The late outcome of an aborted call only frees the
   * resource.
   */
  #outcome(id: number, outcome: AgentOutcome, nowMs: number): void {
    const state = this.#calls.get(id);
    if (state === undefined) return;
    this.#calls.delete(id);
    this.#busy.markDirty(state);
    state.notes = outcome.notes ?? state.notes;

    if (state.otherCall?.id === id) {
      state.otherCall = undefined;
      // Monitor soon, so that the status shows the action's effect.
      const verb = this.#requests.outcome(id, outcome);
      if (verb === "action" || verb === "reload") this.#timetable.request(state, { afterMs: 0 }, nowMs);
      return;
    }

    const { running } = state;
    if (running === undefined || running.callId !== id) return;
    running.callId = undefined;
    const judged = judgeOutcome(outcome, state, nowMs, this.#config.unknownTimeoutMs);
    this.#proceed(state, running.run.outcome(judged, nowMs), nowMs);
  }

  /** Handles due timeouts, backoffs and monitors, and starts queued operations. */
  #wake(nowMs: number): void {
    for (const recurring of this.#timetable.take(nowMs)) {
      const state = this.#stateOf(recurring.operation.resource.id);
      if (this.#recurring.tryEnqueue(state, recurring, nowMs)) this.#busy.markDirty(state);
    }

    this.#busy.visit(nowMs, (state) => {
      const { running } = state;
      if (state.otherCall !== undefined && state.otherCall.untilMs <= nowMs) state.otherCall = undefined;
      if (running !== undefined && running.run.deadlineMs <= nowMs) this.#expire(state, nowMs);
      else if (running?.pauseUntilMs !== undefined && running.pauseUntilMs <= nowMs) {
        running.pauseUntilMs = undefined;
        this.#proceed(state, running.run.resume(nowMs), nowMs);
      }
      this.#startNext(state, nowMs);
    });
  }

  /** Begins the resource's next queued operation, unless an operation or another call is outstanding. */
  #startNext(state: ResourceState, nowMs: number): void {
    // Each round ends an operation or starts a call, so the queue size bounds the loop.
    for (let round = 0; round <= MAX_QUEUED; round++) {
      if (state.running !== undefined || state.otherCall !== undefined) return;
      const queued = state.queue.shift();
      if (queued === undefined) return;

      const run = new OperationRun(queued.operation, state.promoted, nowMs);
      state.running = { run, queued, callId: undefined, pauseUntilMs: undefined, held: undefined };
      state.latest = queued.operation;
      if (queued.recurring) Object.assign(state, { recheckAtMs: undefined, eventAtMs: undefined });

      const { observed } = state;
      // The action invalidates the observed state.
      if (queued.operation.action !== "monitor" && queued.operation.action !== "notify") state.observed = undefined;
      this.#proceed(state, immediateResult(queued.operation) ?? run.begin(observed, nowMs), nowMs);
    }
  }

  /** Takes the next step of the running operation: ends it, pauses it, or makes a call. */
  #proceed(state: ResourceState, next: Next, nowMs: number): void {
    const { running } = state;
    assert(running !== undefined, `a step of an operation of ${state.id} that is not running`);

    if (next.next === "end") {
      this.#end(state, next.exit, nowMs);
      return;
    }
    if (next.next === "pause") {
      running.pauseUntilMs = next.untilMs;
      return;
    }

    // Without permission, a call that activates the resource is held. In a view that is not primary, it is cancelled.
    if (this.#allowed !== true && activates(running.run.operation, next.verb)) {
      running.held = next;
      if (this.#allowed === false) this.#end(state, NOT_PRIMARY, nowMs);
      return;
    }

    const id = this.#config.nextCallId();
    running.callId = id;
    this.#calls.set(id, state);

    const { operation } = running.run;
    const { resource, parameters } = operation;
    if (resource.class === "stonith") {
      const device = { id: resource.id, type: resource.type, parameters: ownParameters(resource.type, parameters) };
      const call = { id, device, verb: "check", timeoutMs: next.timeoutMs } as const;
      this.#effects.push({ type: "plugin-call", kind: "fence-device", call });
    } else {
      const placement = this.#placementOf(resource.id);
      state.wasUnmanaged ||= placement?.isUnmanaged === true;
      const isAfterCrash = this.#leftByCrash.has(resource.id) && isProbeOperation(operation);
      const marked = isAfterCrash ? { ...operation, meta: { ...operation.meta, [CRASH_PROBE]: "true" } } : operation;
      // A read-back sees the cluster's own work.
      const isReadBack = next.verb === "monitor" && operation.action !== "monitor";
      const wasUnmanaged = state.wasUnmanaged && !isReadBack;
      const lacksQuorum = next.verb === "monitor" && this.#allowed !== true;
      const current = placement && { ...placement, ...(lacksQuorum && { lacksQuorum }) };
      const call = withPlacement(agentCall(id, marked, next.verb, next.timeoutMs), current, wasUnmanaged);
      this.#effects.push({ type: "plugin-call", kind: "resource-agent", call });
    }
  }

  /** Resumes or cancels the held operations, once it is known whether activation is allowed. */
  #decideHeld(nowMs: number): void {
    if (this.#allowed === undefined) return;
    for (const state of this.#resources.values()) {
      const { running } = state;
      const held = running?.held;
      if (running === undefined || held === undefined) continue;
      running.held = undefined;
      this.#busy.markDirty(state);
      this.#proceed(state, held, nowMs);
    }
  }

  /** Ends a start or a `migrate_to` that the coordinator has cancelled, whether it runs or is still queued. */
  #cancel(state: ResourceState | undefined, operationKey: string, nowMs: number): void {
    const queued = [state?.running?.queued, ...(state?.queue ?? [])].find(
      (one) => one?.operation.operationKey === operationKey,
    );
    const exit = queued && ABORTED.get(queued.operation.action);
    if (state === undefined || queued === undefined || exit === undefined) return;

    this.#busy.markDirty(state);
    if (queued === state.running?.queued) {
      this.#expire(state, nowMs, exit);
      return;
    }
    state.queue.splice(state.queue.indexOf(queued), 1);
    this.#results.reportWithoutRun(state, queued.operation, ENDED_BEFORE, nowMs);
  }

  /** Ends the running operation at its deadline, or earlier with `earlyExit`, and aborts its call. */
  #expire(state: ResourceState, nowMs: number, earlyExit?: ExitStatus): void {
    const { running } = state;
    assert(running !== undefined, `the end of an operation of ${state.id} that is not running`);
    if (running.held !== undefined) {
      this.#end(state, earlyExit ?? heldTooLong(this.#obstacle), nowMs);
      return;
    }

    const exit = earlyExit ?? running.run.expire(nowMs);
    if (running.callId !== undefined) {
      const id = running.callId;
      state.otherCall = { id, untilMs: nowMs + ABORT_GRACE_MS };
      const kind = running.run.operation.resource.class === "stonith" ? "fence-device" : "resource-agent";
      this.#effects.push({ type: "plugin-abort", kind, id, why: exit.reason });
    }
    this.#end(state, exit, nowMs);
  }

  /** Ends the running operation: updates what is known of the resource, and reports the result. */
  #end(state: ResourceState, exit: ExitStatus, nowMs: number): void {
    const { running } = state;
    assert(running !== undefined, `the end of an operation of ${state.id} that is not running`);
    state.running = undefined;
    this.hasProbed = true;
    this.#leftByCrash.delete(state.id);

    const { operation } = running.queued;
    state.observed = operation.action === "notify" ? state.observed : observedAfter(operation, exit, nowMs);
    if (!hasNotRun(exit)) {
      state.promoted = promotedAfter(state.promoted, operation, exit);
      state.active = activeAfter(state.active, operation, exit);
    }

    // The first operation after the probes is still told of the maintenance.
    if (state.wasUnmanaged && operation.action !== "notify" && !isProbeOperation(operation))
      state.wasUnmanaged = this.#placementOf(state.id)?.isUnmanaged === true;

    // A recurring monitor reports only its first result and each change.
    if (!this.#timetable.follow(state, running, exit, nowMs)) return;

    const { startedMs, outdated } = running.run;
    const reported =
      outdated === undefined
        ? operation
        : probeAsStarted(operation, outdated, this.#config.operationParameters?.(state.id));
    const noted = running.isAssumed ? asAssumed(reported) : reported;
    const queueTimeMs = startedMs - running.queued.arrivedMs;
    this.#results.report(state, noted, exit, { startedMs, execTimeMs: nowMs - startedMs, queueTimeMs });
  }
}
