// The executor: runs this node's resource operations, one at a time per resource, and its recurring monitors.
//
// It enforces all timeouts; the host performs single calls. A result is resent to each new coordinator until one
// acknowledges its commit. A recurring monitor reports its first result and each change.

import type { Placement } from "../../../sdk/mod.ts";
import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Machine } from "../../kernel/machine.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { compareText } from "../../model/values/text.ts";
import type { AgentOutcome, ResourceIdentity } from "../calls.ts";
import { isActive } from "../controller/status/history.ts";
import { ownParameters } from "../fencer/devices.ts";
import { isProbeOperation, type Operation, type OperationResult, sameParameters } from "../operation.ts";
import { isConnection } from "../remote/messages.ts";
import { identityIn } from "../start-records/reported.ts";
import { BusyResources } from "./busy.ts";
import type { ExecutorConfig, ExecutorEffect, ExecutorInput } from "./contract.ts";
import { endsRecurring, expectedRc, forgetOperation, isRecorded, recordResult, withNotes } from "./history.ts";
import type { ExitStatus } from "./ocf.ts";
import { probeAsStarted } from "./outdated.ts";
import { lrmOf } from "./own-state.ts";
import { withPlacement } from "./placement-meta.ts";
import { ServiceProgress } from "./progress.ts";
import { Requests } from "./requests.ts";
import {
  ABORT_GRACE_MS,
  dropQueuedRecurring,
  isIdle,
  newResourceState,
  type Recurring,
  type ResourceState,
  withoutResult,
} from "./resource-state.ts";
import {
  activates,
  activeAfter,
  checkOutcome,
  ENDED_BEFORE,
  heldTooLong,
  NOT_PRIMARY,
  nothingToDo,
  promotedAfter,
  TARGET_LOST,
} from "./rules.ts";
import { agentCall, type Next, OperationRun, observedAfter, releaseCall } from "./run.ts";
import { periodMs, Timetable } from "./timetable.ts";
import { asAssumed, judgeOutcome } from "./unknown-states.ts";

/** Per resource. */
export const MAX_QUEUED = 64;
/** The oldest are dropped first. */
export const MAX_UNACKNOWLEDGED_RESULTS = 8192;
const MANY_BUSY = 8;

export type { ExecutorConfig, ExecutorEffect, ExecutorInput } from "./contract.ts";

export class Executor implements Machine<ExecutorInput, ExecutorEffect> {
  readonly #config: ExecutorConfig;
  readonly #resources = new Map<string, ResourceState>();
  readonly #busy = new BusyResources();
  readonly #unacknowledged = new Map<number, OperationResult>();
  /** By call id. */
  readonly #calls = new Map<number, ResourceState>();
  /** The resources that may be running, but have no history. */
  readonly #unobserved: Map<string, ResourceIdentity>;
  #allowed: boolean | undefined = true;
  #obstacle: string | undefined;
  #resultCount: number;
  #epochOffsetMs = 0;
  #effects: ExecutorEffect[] = [];
  readonly #timetable: Timetable;
  readonly #requests: Requests;
  readonly #progress: ServiceProgress;

  constructor(config: ExecutorConfig) {
    this.#config = config;
    this.#resultCount = config.lastResultId ?? 0;
    this.#unobserved = new Map(config.recorded?.map((resource) => [resource.id, resource]));
    this.#progress = new ServiceProgress(config.recorded);
    this.#timetable = new Timetable(config.gatherMonitors === true);
    this.#requests = new Requests({
      nodeName: config.name,
      resources: this.#resources,
      occupy: (managed, untilMs) => {
        const id = config.nextCallId();
        this.#calls.set(id, managed);
        managed.awaited = { id, untilMs };
        return id;
      },
      placementOf: (resource) => this.#placementOf(resource),
      markDirty: (managed) => this.#busy.markDirty(managed),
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
        this.#epochOffsetMs = input.epochMs - nowMs;
        break;
      case "operation":
        this.#accept(input.operation, nowMs);
        break;
      case "operation-cancel":
        this.#noteMaintenance(input.resource);
        this.#cancel(input.resource, input.operationKey, nowMs);
        this.#abortMigration(input.resource, input.operationKey, nowMs);
        break;
      case "history-clear":
        this.#clear(input.resource, nowMs);
        if (input.release) this.#release(input.resource, nowMs);
        break;
      case "operation-noted":
        this.#unacknowledged.delete(input.callId);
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
        this.#outcome(input.id, input.kind === "fence-device" ? checkOutcome(input.outcome) : input.outcome, nowMs);
        break;
      case "activation":
        this.#allowed = input.allowed;
        this.#obstacle = input.obstacle;
        this.#decideHeld(nowMs);
        break;
      case "report-again":
        for (const result of this.#unacknowledged.values()) this.#effects.push({ type: "operation-result", result });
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
    return lrmOf(this.#resources.values(), this.#unobserved.values(), this.#config, this.#epochOffsetMs);
  }

  /** The resources that may be running here, sorted. */
  get active(): readonly string[] {
    const active = [...this.#resources.values()].filter((managed) => managed.active || managed.running !== undefined);
    return active.map((managed) => managed.id).sort(compareText);
  }

  /**
   * False until an operation has finished in this incarnation. Until then, nothing is known about what an earlier one
   * left.
   */
  hasProbed = false;

  /**
   * No resource is active and no operation is running. A connection that waits for its daemon runs nothing, and may
   * wait for a minute.
   */
  get isQuiet(): boolean {
    for (const { active, running, awaited } of this.#resources.values()) {
      const operation = running?.run.operation;
      if (operation?.action === "start" && isConnection(operation.resource)) continue;
      if (active || running !== undefined || awaited !== undefined) return false;
    }
    return true;
  }

  /** Many results are outstanding. */
  get expectsManyResults(): boolean {
    return this.#busy.all.size >= MANY_BUSY;
  }

  /** Queued, running, or ended without an acknowledgement of the commit. A monitor that is not due may be missing. */
  get uncommitted(): readonly Operation[] {
    const ended = [...this.#unacknowledged.values()].map(({ operation }) => operation);
    return [...withoutResult(this.#busy.all), ...ended];
  }

  get inFlight(): readonly { readonly what: string; readonly sinceMs: number }[] {
    const list: { what: string; sinceMs: number }[] = [];
    for (const { running } of this.#busy.all) {
      if (running === undefined) continue;
      const { action, resource } = running.run.operation;
      list.push({ what: `${action} of ${resource.id} on ${this.#config.name}`, sinceMs: running.run.startedMs });
    }
    return list;
  }

  #managed(id: string): ResourceState {
    let managed = this.#resources.get(id);
    if (managed === undefined) {
      managed = newResourceState(id);
      this.#resources.set(id, managed);
    }
    return managed;
  }

  #accept(operation: Operation, nowMs: number): void {
    const managed = this.#managed(operation.resource.id);
    if (this.#isKnown(managed, operation.transitionKey)) return;
    if (managed.queue.length >= MAX_QUEUED) {
      const reason = `${MAX_QUEUED} operations wait for ${managed.id} on ${this.#config.name} already; a hung operation blocks them`;
      this.#report(managed, operation, { rc: OCF.genericError, status: "error", reason }, nowMs, 0, 0);
      return;
    }
    if (endsRecurring(operation)) this.#endRecurring(managed, nowMs);
    else if (isProbeOperation(operation)) this.#endRecurring(managed, nowMs, operation.operationKey);
    if (operation.intervalMs > 0) {
      this.#acceptRecurring(managed, operation, nowMs);
      return;
    }
    managed.queue.push({ operation, arrivedMs: nowMs, recurring: false });
    this.#busy.markDirty(managed);
  }

  /** Deduplicates a request that is running, queued, or has an unacknowledged result. */
  #isKnown(managed: ResourceState, transitionKey: string): boolean {
    if (managed.running?.run.operation.transitionKey === transitionKey) return true;
    if (managed.queue.some((waiting) => waiting.operation.transitionKey === transitionKey)) return true;
    for (const result of this.#unacknowledged.values())
      if (result.operation.transitionKey === transitionKey) return true;
    return false;
  }

  #acceptRecurring(managed: ResourceState, operation: Operation, nowMs: number): void {
    const replaced = managed.recurring.get(operation.operationKey)?.operation ?? operation;
    this.#cancel(managed.id, operation.operationKey, nowMs);
    const recurring: Recurring = { operation, dueMs: nowMs, last: undefined };
    managed.recurring.set(operation.operationKey, recurring);
    this.#timetable.schedule(recurring, nowMs + operation.startDelayMs);
    const { observed } = managed;
    // A state read less than one interval ago serves as the monitor's first result.
    const fresh =
      observed !== undefined && nowMs - observed.atMs < operation.intervalMs && managed.running === undefined;
    if (!fresh || managed.queue.length > 0 || operation.startDelayMs > 0 || "OCF_CHECK_LEVEL" in operation.parameters)
      return;
    if (observed.rc !== expectedRc(operation) || !sameParameters(replaced.parameters, operation.parameters)) return;
    this.#timetable.schedule(recurring, observed.atMs + operation.intervalMs);
    this.#timetable.recheck(managed, nowMs);
    recurring.last = { rc: observed.rc, status: "done", reason: "" };
    this.#report(managed, operation, recurring.last, nowMs, 0, 0);
  }

  #placementOf(resource: string): Placement | undefined {
    return this.#config.placement?.({ id: `${this.#config.self}`, name: this.#config.name }, resource);
  }

  /** Maintenance cancels the monitors. Anything may happen meanwhile, so the last observation ends with them. */
  #noteMaintenance(resource: string): void {
    const managed = this.#resources.get(resource);
    if (managed === undefined || this.#placementOf(resource)?.isUnmanaged !== true) return;

    managed.wasUnmanaged = true;
    managed.observed = undefined;
    managed.unknownSinceMs = undefined;
  }

  #cancel(resource: string, operationKey: string, nowMs: number): void {
    const managed = this.#resources.get(resource);
    if (managed === undefined || !managed.recurring.has(operationKey)) return;
    this.#endRecurring(managed, nowMs, operationKey);
    if (managed.history !== undefined) managed.history = forgetOperation(managed.history, operationKey);
  }

  /**
   * Cancels one recurring operation, or all. One without a result reports "cancelled", because the coordinator waits
   * for it.
   */
  #endRecurring(managed: ResourceState, nowMs: number, operationKey?: string): void {
    for (const [key, recurring] of [...managed.recurring]) {
      if (operationKey !== undefined && operationKey !== key) continue;
      managed.recurring.delete(key);
      this.#timetable.remove(recurring);
      if (recurring.last === undefined) this.#report(managed, recurring.operation, ENDED_BEFORE, nowMs, 0, 0);
    }
    dropQueuedRecurring(managed, operationKey);
  }

  /** Clears the history. A running operation still reports its result. */
  #clear(resource: string, nowMs: number): void {
    const managed = this.#resources.get(resource);
    if (managed === undefined) return;
    for (const [callId, result] of [...this.#unacknowledged]) {
      if (result.operation.resource.id === resource) this.#unacknowledged.delete(callId);
    }
    this.#endRecurring(managed, nowMs);
    managed.observed = undefined;
    managed.unknownSinceMs = undefined;
    if (managed.history !== undefined && isActive(managed.history))
      this.#unobserved.set(resource, identityIn(managed.history));
    managed.history = undefined;
    if (isIdle(managed) && !managed.active) this.#resources.delete(resource);
  }

  /** Follows `#clear`. An operation in progress keeps its record, since its result brings the history back. */
  #release(id: string, nowMs: number): void {
    const managed = this.#managed(id);
    managed.releasedMs = nowMs;
    const resource = this.#unobserved.get(id);
    if (resource === undefined || (managed.running && endsRecurring(managed.running.run.operation))) return;

    this.#unobserved.delete(id);
    this.#progress.forget(id);
    managed.active = false;
    const call = releaseCall(this.#config.nextCallId(), resource);
    this.#effects.push({ type: "plugin-call", kind: "resource-agent", call });
  }

  #outcome(id: number, outcome: AgentOutcome, nowMs: number): void {
    const managed = this.#calls.get(id);
    if (managed === undefined) return;
    this.#calls.delete(id);
    this.#busy.markDirty(managed);
    managed.notes = outcome.notes ?? managed.notes;
    if (managed.awaited?.id === id) {
      managed.awaited = undefined;
      // Monitor soon, so that the status shows the action's effect.
      const verb = this.#requests.outcome(id, outcome);
      if (verb === "action" || verb === "reload") this.#timetable.request(managed, { afterMs: 0 }, nowMs);
      return;
    }
    const { running } = managed;
    if (running === undefined || running.callId !== id) return;
    running.callId = undefined;
    const judged = judgeOutcome(outcome, managed, nowMs, this.#config.unknownTimeoutMs);
    this.#proceed(managed, running.run.outcome(judged, nowMs), nowMs);
  }

  /** Handles due timeouts, backoffs and monitors, and starts queued operations. */
  #wake(nowMs: number): void {
    for (const recurring of this.#timetable.take(nowMs)) this.#queueRecurring(recurring, nowMs);
    this.#busy.visit(nowMs, (managed) => {
      const { running } = managed;
      if (managed.awaited !== undefined && managed.awaited.untilMs <= nowMs) managed.awaited = undefined;
      if (running !== undefined && running.run.deadlineMs <= nowMs) this.#expire(managed, nowMs);
      else if (running?.pauseUntilMs !== undefined && running.pauseUntilMs <= nowMs) {
        running.pauseUntilMs = undefined;
        this.#proceed(managed, running.run.resume(nowMs), nowMs);
      }
      this.#startNext(managed, nowMs);
    });
  }

  #queueRecurring(recurring: Recurring, nowMs: number): void {
    const { operation } = recurring;
    const managed = this.#managed(operation.resource.id);
    if (managed.queue.length >= MAX_QUEUED) {
      this.#timetable.schedule(recurring, nowMs + periodMs(operation));
      return;
    }
    managed.queue.push({ operation, arrivedMs: nowMs, recurring: true });
    this.#busy.markDirty(managed);
  }

  #startNext(managed: ResourceState, nowMs: number): void {
    // Each round ends an operation or starts a call, so the queue size bounds the loop.
    for (let round = 0; round <= MAX_QUEUED; round++) {
      if (managed.running !== undefined || managed.awaited !== undefined) return;
      const waiting = managed.queue.shift();
      if (waiting === undefined) return;
      const run = new OperationRun(waiting.operation, managed.promoted, nowMs);
      managed.running = { run, waiting, callId: undefined, pauseUntilMs: undefined, held: undefined };
      managed.latest = waiting.operation;
      if (waiting.recurring) Object.assign(managed, { recheckAtMs: undefined, eventAtMs: undefined });
      const { observed } = managed;
      // The action invalidates the observed state.
      if (waiting.operation.action !== "monitor" && waiting.operation.action !== "notify") managed.observed = undefined;
      this.#proceed(managed, nothingToDo(waiting.operation) ?? run.begin(observed, nowMs), nowMs);
    }
  }

  #proceed(managed: ResourceState, next: Next, nowMs: number): void {
    const { running } = managed;
    assert(running !== undefined, `a step of an operation of ${managed.id} that is not running`);

    if (next.next === "end") {
      this.#end(managed, next.exit, nowMs);
      return;
    }
    if (next.next === "pause") {
      running.pauseUntilMs = next.untilMs;
      return;
    }

    if (this.#allowed !== true && activates(running.run.operation, next.verb)) {
      running.held = next;
      if (this.#allowed === false) this.#end(managed, NOT_PRIMARY, nowMs);
      return;
    }

    const id = this.#config.nextCallId();
    running.callId = id;
    this.#calls.set(id, managed);

    const { operation } = running.run;
    const { resource, parameters } = operation;
    if (resource.class === "stonith") {
      const device = { id: resource.id, type: resource.type, parameters: ownParameters(resource.type, parameters) };
      const call = { id, device, verb: "check", timeoutMs: next.timeoutMs } as const;
      this.#effects.push({ type: "plugin-call", kind: "fence-device", call });
    } else {
      const placement = this.#placementOf(resource.id);
      managed.wasUnmanaged ||= placement?.isUnmanaged === true;
      const call = withPlacement(agentCall(id, operation, next.verb, next.timeoutMs), placement, managed.wasUnmanaged);
      this.#effects.push({ type: "plugin-call", kind: "resource-agent", call });
    }
  }

  /** Resumes the activations that were held during view formation. */
  #decideHeld(nowMs: number): void {
    if (this.#allowed === undefined) return;
    for (const managed of this.#resources.values()) {
      const { running } = managed;
      const held = running?.held;
      if (running === undefined || held === undefined) continue;
      running.held = undefined;
      this.#busy.markDirty(managed);
      this.#proceed(managed, held, nowMs);
    }
  }

  #abortMigration(resource: string, operationKey: string, nowMs: number): void {
    const managed = this.#resources.get(resource);
    const operation = managed?.running?.run.operation;
    if (!managed || operation?.action !== "migrate_to" || operation.operationKey !== operationKey) return;

    this.#busy.markDirty(managed);
    this.#expire(managed, nowMs, TARGET_LOST);
  }

  #expire(managed: ResourceState, nowMs: number, earlyExit?: ExitStatus): void {
    const { running } = managed;
    assert(running !== undefined, `the end of an operation of ${managed.id} that is not running`);
    if (running.held !== undefined) {
      this.#end(managed, heldTooLong(this.#obstacle), nowMs);
      return;
    }
    const exit = earlyExit ?? running.run.expire(nowMs);
    if (running.callId !== undefined) {
      const id = running.callId;
      managed.awaited = { id, untilMs: nowMs + ABORT_GRACE_MS };
      const kind = running.run.operation.resource.class === "stonith" ? "fence-device" : "resource-agent";
      this.#effects.push({ type: "plugin-abort", kind, id, why: exit.reason });
    }
    this.#end(managed, exit, nowMs);
  }

  #end(managed: ResourceState, exit: ExitStatus, nowMs: number): void {
    const { running } = managed;
    assert(running !== undefined, `the end of an operation of ${managed.id} that is not running`);
    managed.running = undefined;
    this.hasProbed = true;

    const { operation } = running.waiting;
    managed.observed = operation.action === "notify" ? managed.observed : observedAfter(operation, exit, nowMs);
    if (exit.status !== "cancelled") {
      managed.promoted = promotedAfter(managed.promoted, operation, exit);
      managed.active = activeAfter(managed.active, operation, exit);
    }

    if (managed.wasUnmanaged && operation.action !== "notify")
      managed.wasUnmanaged = this.#placementOf(managed.id)?.isUnmanaged === true;

    if (!this.#timetable.follow(managed, running, exit, nowMs)) return;

    const { startedMs, outdated } = running.run;
    const reported =
      outdated === undefined
        ? operation
        : probeAsStarted(operation, outdated, this.#config.operationParameters?.(managed.id));
    const noted = running.isAssumed ? asAssumed(reported) : reported;
    this.#report(managed, noted, exit, startedMs, nowMs - startedMs, startedMs - running.waiting.arrivedMs);
  }

  #report(
    managed: ResourceState,
    operation: Operation,
    exit: ExitStatus,
    startedMs: number,
    execTimeMs: number,
    queueTimeMs: number,
  ): void {
    this.#resultCount += 1;
    const result: OperationResult = {
      operation: withNotes(this.#progress.follow(operation, exit), managed.notes),
      node: this.#config.self,
      incarnation: this.#config.incarnation,
      callId: this.#resultCount,
      ...exit,
      startedEpochMs: Math.max(0, startedMs + this.#epochOffsetMs),
      execTimeMs,
      queueTimeMs,
    };
    if (result.status !== "cancelled") {
      managed.history = recordResult(managed.history, result, this.#config.name, this.#config.digest);
      if (isRecorded(operation)) this.#unobserved.delete(managed.id);
    }
    this.#unacknowledged.set(result.callId, result);
    if (this.#unacknowledged.size > MAX_UNACKNOWLEDGED_RESULTS) {
      const oldest = this.#unacknowledged.keys().next();
      if (!oldest.done) this.#unacknowledged.delete(oldest.value);
    }
    this.#effects.push({ type: "operation-result", result });
  }
}
