// Routes effects and inputs between the components of a node within one step, through one FIFO queue, until it is
// empty.

import { assert } from "../kernel/assert.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, KernelEffect, KernelInput, QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import { nodeName } from "../model/values/wording.ts";
import { hasServices } from "../model/watchdog.ts";
import type { AlertsEffect } from "./alerts/alerts.ts";
import { toPluginCall } from "./arbiter/call.ts";
import type { ArbiterMonitorEffect } from "./arbiter/monitor.ts";
import type { AttributesEffect } from "./attributes/attributes.ts";
import type { PluginOutcome } from "./calls.ts";
import { COMPONENTS, type ComponentInput, type Requester, type RouterDeps } from "./component-inputs.ts";
import { Components } from "./components.ts";
import type { ControllerEffect } from "./controller/controller.ts";
import { splitOperationList } from "./controller/transition/operation-lists.ts";
import type { ExecutorEffect } from "./executor/executor.ts";
import type { FencerEffect } from "./fencer/fencer.ts";
import { HeldChanges } from "./held-changes.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import { fenceEvent } from "./node-events.ts";
import type { Operation } from "./operation.ts";
import type { ConnectionsEffect } from "./remote/effects.ts";
import { isConnection } from "./remote/messages.ts";
import { routeConnectionsEffect } from "./remote/routing.ts";
import type { RosterEffect } from "./roster/roster.ts";
import type { TicketsEffect, TicketsInput } from "./tickets/tickets.ts";
import type { WatchdogsEffect } from "./watchdog/watchdogs.ts";

/** Loop guard. */
export const MAX_DELIVERIES_PER_STEP = 1_000_000;

const EXECUTING = ["connections", "executor"] as const;

export class Router extends Components {
  readonly #deps: RouterDeps;
  #queue: ComponentInput[] = [];
  readonly #heldChanges = new HeldChanges();
  #isQuiet = true;
  /**
   * An incarnation that leaves services running withdraws its watchdog promise or is reset. So if the promise still
   * stands, it left nothing.
   */
  readonly #startedEmpty: boolean;
  /** Incarnations that were read as off but are alive, and have not been notified yet. */
  readonly #survivors = new Map<NodeId, { readonly incarnation: Incarnation; readonly device: string }>();

  constructor(config: NodeMachineConfig, initial: KernelInitial, deps: RouterDeps) {
    super(config, initial);
    this.#deps = deps;
    this.#startedEmpty = this.watchdogs.isReliedOn;
    for (const part of ["fencer", "attributes", "alerts", "connections"] as const) {
      this.post({ part, input: { type: "cib", cib: this.kernel.cib } });
    }
  }

  /** Ticks the components whose deadline is due. */
  tick(nowMs: number): void {
    for (const part of COMPONENTS) {
      const deadlineMs = this[part].deadlineMs();
      if (deadlineMs !== undefined && deadlineMs <= nowMs) this.post({ part, input: { type: "tick" } });
    }
  }

  post(item: ComponentInput): void {
    this.#queue.push(item);
  }

  /** Delivers until the queue is empty. */
  settle(nowMs: number): void {
    this.nowMs = nowMs;
    if (nowMs >= (this.rules.deadlineMs() ?? Number.POSITIVE_INFINITY)) this.#checkRules();
    for (let count = 0; this.#queue.length > 0; ) {
      const batch = this.#queue;
      this.#queue = [];
      for (const item of batch) {
        count += 1;
        assert(count <= MAX_DELIVERIES_PER_STEP, "the components of a node exchange inputs without end");
        this.#deliver(item);
      }
      if (!this.controller.holdsChanges) this.#stepKernel(this.#heldChanges.release());
      if (this.#queue.length === 0 && this.watchdogs.isUsed) this.#reportQuiet();
    }
  }

  #reportQuiet(): void {
    const isKnown = this.#startedEmpty || this.executor.hasProbed || !hasServices(this.kernel.cib);
    const isQuiet = this.executor.isQuiet && isKnown;
    if (isQuiet === this.#isQuiet) return;
    this.#isQuiet = isQuiet;
    this.post({ part: "watchdogs", input: { type: "quiet", isQuiet } });
  }

  drop(): void {
    this.#queue = [];
  }

  #deliver(item: ComponentInput): void {
    const nowMs = this.nowMs;
    switch (item.part) {
      case "kernel":
        this.#stepKernel(this.#heldChanges.admit(item.input, this.controller.holdsChanges));
        if (item.input.type !== "wall-clock") break;
        this.rules.setWallClock(item.input.epochMs, nowMs);
        this.#checkRules();
        break;
      case "controller":
        for (const effect of this.controller.step(item.input, nowMs)) this.#fromController(effect);
        break;
      case "executor":
        for (const effect of this.executor.step(item.input, nowMs)) this.#fromExecutor(effect);
        break;
      case "connections":
        for (const effect of this.connections.step(item.input, nowMs)) this.#fromConnections(effect);
        break;
      case "fencer":
        for (const effect of this.fencer.step(item.input, nowMs)) this.#fromFencer(effect);
        break;
      case "attributes":
        for (const effect of this.attributes.step(item.input, nowMs)) this.#fromAttributes(effect);
        break;
      case "alerts":
        for (const effect of this.alerts.step(item.input, nowMs)) this.#fromAlerts(effect);
        break;
      case "arbiter":
        for (const effect of this.arbiter.step(item.input, nowMs)) this.#fromArbiter(effect);
        break;
      case "watchdogs":
        for (const effect of this.watchdogs.step(item.input, nowMs)) this.#fromWatchdogs(effect);
        break;
      case "roster":
        for (const effect of this.roster.step(item.input, nowMs)) this.#fromRoster(effect);
        break;
      case "tickets":
        this.#stepTickets(item.input);
        break;
    }
  }

  #stepKernel(inputs: readonly KernelInput[]): void {
    for (const input of inputs) for (const effect of this.kernel.step(input, this.nowMs)) this.#fromKernel(effect);
  }

  /**
   * A CIB is delivered at once: its tickets must be saved before anybody hears of them, and checked before anything is
   * activated.
   */
  #stepTickets(input: TicketsInput): void {
    for (const effect of this.tickets.step(input, this.nowMs)) this.#fromTickets(effect);
  }

  #broadcastCib(cib: Element): void {
    const input = { type: "cib", cib, moment: this.rules.momentAt(this.nowMs) } as const;
    for (const part of ["watchdogs", "controller", "fencer", "attributes", "alerts", "arbiter", "roster"] as const)
      this.post({ part, input });
    this.post({ part: "connections", input });
  }

  /** Redistributes the CIB when a date rule has changed its result. */
  #checkRules(): void {
    if (this.rules.read(this.kernel.cib, this.nowMs)) this.#broadcastCib(this.kernel.cib);
  }

  #fromKernel(effect: KernelEffect): void {
    switch (effect.type) {
      case "send":
      case "persist":
      case "chain":
      case "exclude":
        this.#deps.emit(effect);
        break;
      case "arbiter-call":
        this.#deps.emit(toPluginCall(effect));
        break;
      case "cib":
        this.fenceRace.observe(effect.cib, this.kernel.standing, this.nowMs);
        this.#stepTickets({ type: "cib", cib: effect.cib });
        this.#deps.emit({ type: "cib", cib: effect.cib });
        this.rules.read(effect.cib, this.nowMs);
        this.#broadcastCib(effect.cib);
        break;
      case "standing":
        this.fenceRace.observe(this.kernel.cib, effect.standing, this.nowMs);
        this.#deps.emit(effect);
        this.#stepTickets(effect);
        this.#setQuorumState(effect.standing);
        break;
      case "answer":
        this.#onChangeResponse(effect.requestId, effect.outcome);
        break;
      case "note": {
        const node = this.config.nodes.find((candidate) => candidate.id === effect.node)?.name;
        const { code, text } = effect;
        this.#deps.report({ kind: "note", code, text, severity: "warning", ...given({ node }) });
        break;
      }
      case "self-terminate":
        this.#deps.selfTerminate(effect.code, effect.text, effect.leavesCleanly === true);
        break;
    }
  }

  #setQuorumState(quorumState: QuorumState): void {
    for (const part of ["watchdogs", "controller", "alerts", "arbiter", "roster"] as const) {
      this.post({ part, input: { type: "standing", standing: quorumState } });
    }
    const coordinator = quorumState.established ? quorumState.coordinator : undefined;
    this.#openGate(quorumState);
    this.post({ part: "attributes", input: { type: "coordinator", coordinator } });
    // The executor's list comes last, because it ends the coordinator's wait for this node.
    for (const part of coordinator === undefined ? [] : EXECUTING) this.post({ part, input: { type: "report-again" } });
    this.#notifySurvivors();
    this.#deps.quorumChanged(quorumState);
  }

  /** Tells the executor whether it may activate resources. */
  #openGate(standing: QuorumState): void {
    const mayStart = runsServices(standing) && !this.tickets.isOverstated;
    const allowed = this.watchdogs.gate(standing.established ? mayStart : undefined);
    for (const part of EXECUTING) this.post({ part, input: { type: "activation", allowed } });
  }

  #onChangeResponse(requestId: string, outcome: ChangeOutcome): void {
    const part = this.requesters.get(requestId);
    this.requesters.delete(requestId);
    if (part !== undefined) this.post({ part, input: { type: "answer", requestId, outcome } });
    else this.#deps.emit({ type: "change-answer", requestId, outcome });
  }

  #change(requester: Requester, input: Extract<KernelInput, { type: "change" }>): void {
    this.requesters.set(input.request.id, requester);
    this.post({ part: "kernel", input });
  }

  #fromController(effect: ControllerEffect): void {
    switch (effect.type) {
      case "send":
        this.#deps.send(effect.to, effect.message);
        break;
      case "change":
        // Status edits are valid only in this view: in the next one, the members report for themselves.
        this.#change("controller", { ...effect, thisViewOnly: true });
        break;
      case "fenced":
        this.post({ part: "kernel", input: effect });
        break;
      case "fence":
        this.post({ part: "fencer", input: effect });
        break;
      case "fence-needless":
        this.post({ part: "fencer", input: { ...effect, type: "needless" } });
        break;
      case "fence-confirmed":
        this.post({ part: "fencer", input: effect });
        this.post({ part: "alerts", input: { type: "fence-outcome", record: effect.record, ok: true } });
        break;
      case "request-answer":
        this.#deps.respond(effect.to, effect.requestId, effect.outcome);
        break;
      case "event":
      case "plan":
      case "disturbing-plan":
        this.#deps.emit(effect);
        break;
    }
  }

  #fromExecutor(effect: ExecutorEffect): void {
    const { standing: quorumState } = this.kernel;
    switch (effect.type) {
      case "operation-result":
        this.post({ part: "alerts", input: effect });
        this.#deps.emit(effect);
        // Without a coordinator, the executor resends it later.
        if (quorumState?.established === true) this.#deps.send(quorumState.coordinator, effect);
        break;
      case "operations-under-way":
        if (quorumState?.established === true) this.#reportOperations(effect.operations, quorumState);
        break;
      case "plugin-call":
        if (effect.kind === "resource-agent" && isConnection(effect.call.resource))
          this.post({ part: "connections", input: effect });
        else this.#deps.emit(effect);
        break;
      case "plugin-abort":
        if (effect.kind === "resource-agent" && this.connections.owns(effect.id))
          this.post({ part: "connections", input: effect });
        else this.#deps.emit(effect);
        break;
      default:
        this.#deps.emit(effect);
    }
  }

  #fromConnections(effect: ConnectionsEffect): void {
    routeConnectionsEffect(effect, {
      emit: this.#deps.emit,
      send: this.#deps.send,
      standing: this.kernel.standing,
      post: (item) => this.post(item),
      setAttribute: (input) => this.#deliver({ part: "attributes", input }),
    });
  }

  #reportOperations(operations: readonly Operation[], { view, coordinator }: QuorumState): void {
    const list = { type: "operations-under-way", viewNumber: view.id.number, operations } as const;
    for (const message of splitOperationList(list)) this.#deps.send(coordinator, message);
  }

  #fromFencer(effect: FencerEffect): void {
    const { self } = this.config;
    switch (effect.type) {
      case "plugin-call":
        if (effect.node === self) this.#deps.emit(effect);
        else this.#deps.send(effect.node, { type: "device-call", call: effect.call });
        break;
      case "plugin-abort":
      case "devices-in-use":
      case "watch":
        this.#deps.emit(effect);
        break;
      case "send":
        this.#deps.send(effect.to, effect.message);
        break;
      case "fence-begins":
        this.#deps.report(fenceEvent(effect.target, effect.action, effect.why));
        break;
      case "fence-outcome":
        for (const part of ["controller", "alerts"] as const) this.post({ part, input: effect });
        break;
      case "fence-dropped":
        this.post({ part: "controller", input: effect });
        break;
      case "still-alive": {
        const { node, text } = effect;
        if (effect.isStaying) {
          this.post({ part: "controller", input: effect });
          break;
        }
        const name = nodeName(this.config.nodes, node);
        this.#deps.report({ kind: "fence", code: "fence-survived", text, severity: "error", node: name });
        this.#survivors.set(node, effect);
        this.#notifySurvivors();
        break;
      }
      case "fence-note": {
        const text = `fencing of ${effect.target}: ${effect.text}`;
        const { severity, target } = effect;
        this.#deps.report({ kind: "fence", code: "fence-note", text, severity, node: target });
        break;
      }
    }
  }

  /** Notifies each survivor of a fence as soon as it is a member again. */
  #notifySurvivors(): void {
    const { standing: quorumState } = this.kernel;
    if (quorumState?.established !== true) return;
    for (const [id, { incarnation, device }] of this.#survivors) {
      const member = quorumState.view.members.find((candidate) => candidate.id === id);
      if (member === undefined) continue;
      this.#survivors.delete(id);
      if (member.incarnation === incarnation) this.#deps.send(id, { type: "fence-survived", incarnation, device });
    }
  }

  #fromAttributes(effect: AttributesEffect): void {
    if (effect.type === "send") this.#deps.send(effect.to, effect.message);
    else if (effect.type === "change") this.#change("attributes", { ...effect, thisViewOnly: true });
    else if (effect.type === "report") this.post({ part: "controller", input: effect.report });
    else if (effect.report.type === "operation-result")
      this.post({ part: "controller", input: { type: "result-held", result: effect.report.result } });
  }

  #fromAlerts(effect: AlertsEffect): void {
    if (effect.type === "event") this.#deps.report(effect.event);
    else this.#deps.emit(effect);
  }

  #fromArbiter(effect: ArbiterMonitorEffect): void {
    if (effect.type === "event") this.#deps.report(effect.event);
    else if (effect.type === "change") this.#change("arbiter", { ...effect, thisViewOnly: true });
    else this.#deps.emit(effect);
  }

  #fromWatchdogs(effect: WatchdogsEffect): void {
    switch (effect.type) {
      case "send":
        this.#deps.send(effect.to, effect.message);
        break;
      case "change":
        this.#change("watchdogs", { ...effect, thisViewOnly: true });
        break;
      case "event":
        this.#deps.report(effect.event);
        break;
      case "gate":
        if (this.kernel.standing !== undefined) this.#openGate(this.kernel.standing);
        break;
      case "reset":
        this.#deps.send(effect.node, { type: "reset", incarnation: effect.incarnation });
        break;
      case "outcome":
        this.#deps.deviceOutcome(effect.id, effect.outcome);
        break;
      default:
        this.#deps.emit(effect);
    }
  }

  #fromRoster(effect: RosterEffect): void {
    if (effect.type === "roster") this.#deps.emit(effect);
    else if (effect.type === "send") this.#deps.send(effect.to, effect.message);
    else if (effect.type === "change") this.#change("roster", { ...effect, thisViewOnly: true });
    else if (effect.type === "request-answer") this.#deps.respond(effect.to, effect.requestId, effect.outcome);
    else if (effect.type === "event") this.#deps.report(effect.event);
    else this.#deps.selfTerminate(effect.code, effect.text, true);
  }

  #fromTickets(effect: TicketsEffect): void {
    if (effect.type === "save-tickets") this.#deps.emit(effect);
    else if (effect.type === "change") this.#change("tickets", { ...effect, thisViewOnly: true });
    else if (effect.type === "event") this.#deps.report(effect.event);
    else if (this.kernel.standing !== undefined) this.#openGate(this.kernel.standing);
  }

  /** Withdraws the watchdog promise if services would keep running. Returns true if there is one to withdraw. */
  withdrawPromise(): boolean {
    const mustWait = this.watchdogs.isReliedOn && !this.executor.isQuiet;
    if (mustWait) this.post({ part: "watchdogs", input: { type: "retreat" } });
    return mustWait;
  }

  /** Both the kernel and the arbiter monitor call the arbiter. */
  arbiterOutcome(input: PluginOutcome<"arbiter">): void {
    if (this.arbiter.owns(input.id)) this.post({ part: "arbiter", input });
    else this.post({ part: "kernel", input: { type: "arbiter-outcome", id: input.id, outcome: input.outcome } });
  }

  /** Gives the kernel this node's history, pending operations, attributes and tickets for the next state exchange. */
  updateOwnState(nowMs: number): void {
    this.post({
      part: "kernel",
      input: { type: "node-state", element: this.tickets.contribute(this.ownState, nowMs) },
    });
  }
}
