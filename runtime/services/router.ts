// Routes the effects of each component of a node to the other components, or to the host. Inputs pass through one FIFO
// queue, which is emptied within the same step of the node.

import { assert } from "../kernel/assert.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, KernelEffect, KernelInput, QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import { UNFENCEABLE_ATTRIBUTE } from "../model/records/unfenceable.ts";
import { nodeName } from "../model/values/wording.ts";
import { hasServices } from "../model/watchdog.ts";
import type { AlertsEffect } from "./alerts/alerts.ts";
import { toPluginCall } from "./arbiter/call.ts";
import type { ArbiterMonitorEffect } from "./arbiter/monitor.ts";
import { type AttributesEffect, agentWrite } from "./attributes/attributes.ts";
import type { PluginOutcome } from "./calls.ts";
import { COMPONENTS, type ComponentInput, type Requester, type RouterDeps } from "./component-inputs.ts";
import { Components } from "./components.ts";
import type { ControllerEffect } from "./controller/controller.ts";
import { type OperationList, splitOperationList } from "./controller/transition/operation-lists.ts";
import type { ExecutorEffect } from "./executor/executor.ts";
import type { FencerEffect } from "./fencer/fencer.ts";
import { HeldChanges } from "./held-changes.ts";
import type { ServiceMessage } from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import { fenceEvent } from "./node-events.ts";
import type { ConnectionsEffect } from "./remote/effects.ts";
import { isConnection } from "./remote/messages.ts";
import type { RosterEffect } from "./roster/roster.ts";
import type { TicketsEffect, TicketsInput } from "./tickets/tickets.ts";
import type { WatchdogsEffect } from "./watchdog/watchdogs.ts";

/** Loop guard. */
export const MAX_DELIVERIES_PER_STEP = 1_000_000;

/** The effects of the components that request changes. The controller has further ones. */
type RequesterEffect = AttributesEffect | ArbiterMonitorEffect | WatchdogsEffect | RosterEffect | TicketsEffect;

/** The components that run operations: for the remote nodes that this member owns, and for the member itself. */
const EXECUTING = ["connections", "executor"] as const;

export class Router extends Components {
  readonly #deps: RouterDeps;
  #queue: ComponentInput[] = [];
  readonly #heldChanges = new HeldChanges();
  /** Nothing runs on this node, as last reported to the watchdog service. */
  #isQuiet = true;
  /**
   * True if no earlier incarnation has left services running. The proof is the node's watchdog promise: the cluster's
   * record that the watchdog would reset this node. An incarnation that leaves services running either withdraws the
   * promise or leaves the watchdog armed. So if the promise stands and the watchdog is not armed, nothing was left.
   */
  readonly #startedEmpty: boolean;
  /** Incarnations that a fence device reported as off, but that are alive. Each stays here until it is notified. */
  readonly #survivors = new Map<NodeId, { readonly incarnation: Incarnation; readonly device: string }>();

  constructor(config: NodeMachineConfig, initial: KernelInitial, deps: RouterDeps) {
    super(config, initial);
    this.#deps = deps;
    this.#startedEmpty = this.watchdogs.isReliedOn && config.restart?.inheritsWatchdog !== true;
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

  /** Tells the watchdog service when it becomes certain, or stops being certain, that nothing runs on this node. */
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
        for (const effect of this.attributes.step(item.input, nowMs)) this.#fromRequester("attributes", effect);
        break;
      case "alerts":
        for (const effect of this.alerts.step(item.input, nowMs)) this.#fromAlerts(effect);
        break;
      case "arbiter":
        for (const effect of this.arbiter.step(item.input, nowMs)) this.#fromRequester("arbiter", effect);
        break;
      case "watchdogs":
        for (const effect of this.watchdogs.step(item.input, nowMs)) this.#fromRequester("watchdogs", effect);
        break;
      case "roster":
        for (const effect of this.roster.step(item.input, nowMs)) this.#fromRequester("roster", effect);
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
   * Steps the tickets at once, bypassing the queue. The tickets of a new CIB must be saved before any other component
   * or client sees them, and checked before anything is activated.
   */
  #stepTickets(input: TicketsInput): void {
    for (const effect of this.tickets.step(input, this.nowMs)) this.#fromRequester("tickets", effect);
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
    this.#updateActivation(quorumState);
    this.post({ part: "attributes", input: { type: "coordinator", coordinator } });
    // The executor's list comes last, because it ends the coordinator's wait for this node.
    for (const part of coordinator === undefined ? [] : EXECUTING) this.post({ part, input: { type: "report-again" } });
    this.#notifySurvivors();
    this.#deps.quorumChanged(quorumState);
  }

  /**
   * Tells the executors whether they may activate (start or promote) resources. That needs a view that runs services,
   * no ticket in the CIB that this node knows to be withdrawn or expired, and a watchdog lease if the others rely on
   * this node's watchdog.
   */
  #updateActivation(standing: QuorumState): void {
    const mayStart = runsServices(standing) && !this.tickets.isOverstated;
    const allowed = this.watchdogs.gate(standing.established ? mayStart : undefined);
    const obstacle = standing.established && mayStart ? this.watchdogs.obstacle : undefined;
    for (const part of EXECUTING) this.post({ part, input: { type: "activation", allowed, ...given({ obstacle }) } });
  }

  #onChangeResponse(requestId: string, outcome: ChangeOutcome): void {
    const part = this.requesters.get(requestId);
    this.requesters.delete(requestId);
    if (part !== undefined) this.post({ part, input: { type: "answer", requestId, outcome } });
    else this.#deps.emit({ type: "change-answer", requestId, outcome });
  }

  #fromController(effect: ControllerEffect): void {
    switch (effect.type) {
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
      case "event":
      case "plan":
      case "wake-agents":
      case "disturbing-plan":
        this.#deps.emit(effect);
        break;
      default:
        this.#fromRequester("controller", effect);
    }
  }

  #fromExecutor(effect: ExecutorEffect): void {
    switch (effect.type) {
      case "operation-result":
        this.post({ part: "alerts", input: effect });
        this.#deps.emit(effect);
        this.#sendToCoordinator(effect);
        break;
      case "operations-under-way":
        this.#reportOperations(effect);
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
    switch (effect.type) {
      case "plugin-outcome":
      case "recheck":
        this.post({ part: "executor", input: effect });
        break;
      case "attribute":
        // At once, so that no result overtakes the attributes that its agent has set.
        this.#deliver({ part: "attributes", input: agentWrite(effect) });
        break;
      case "report":
        this.#sendToCoordinator(effect.report);
        break;
      case "operation-result":
        this.post({ part: "alerts", input: effect });
        this.#sendToCoordinator(effect);
        break;
      case "operations-under-way":
        this.#reportOperations(effect);
        break;
      default:
        this.#deps.emit(effect);
    }
  }

  #reportOperations(list: Omit<OperationList, "viewNumber">): void {
    const viewNumber = this.kernel.standing?.view.id.number ?? 0;
    for (const message of splitOperationList({ ...list, viewNumber })) this.#sendToCoordinator(message);
  }

  /** Drops the message if there is no coordinator. The executor or the remote session repeats it in the next view. */
  #sendToCoordinator(message: ServiceMessage): void {
    const { standing } = this.kernel;
    if (standing?.established === true) this.#deps.send(standing.coordinator, message);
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
      case "peer-reboot":
        this.#deps.rememberPeerReboot(effect.isUnfinished);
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

  #fromAlerts(effect: AlertsEffect): void {
    if (effect.type === "event") this.#deps.report(effect.event);
    else if (effect.type === "send") this.#deps.send(effect.to, effect.message);
    else this.#deps.emit(effect);
  }

  /** Routes an effect of one of the components that request CIB changes. */
  #fromRequester(requester: Requester, effect: RequesterEffect): void {
    switch (effect.type) {
      case "send":
        this.#deps.send(effect.to, effect.message);
        break;
      case "change":
        // A component's edits are valid only in this view: in the next view, each member reports its own state.
        this.requesters.set(effect.request.id, requester);
        this.post({ part: "kernel", input: { ...effect, thisViewOnly: true } });
        break;
      case "request-answer":
        this.#deps.respond(effect.to, effect.requestId, effect.outcome);
        break;
      case "report":
        this.post({ part: "controller", input: effect.report });
        break;
      case "report-held":
        if (effect.report.type === "operation-result")
          this.post({ part: "controller", input: { type: "result-held", result: effect.report.result } });
        break;
      case "self-terminate":
        // True: the node leaves cleanly.
        this.#deps.selfTerminate(effect.code, effect.text, true);
        break;
      case "event":
        this.#deps.report(effect.event);
        break;
      case "gate":
        if (this.kernel.standing !== undefined) this.#updateActivation(this.kernel.standing);
        break;
      // Sets or removes the attribute which says that nothing can fence the node (watchdog/marks.ts).
      case "mark": {
        const update = { name: UNFENCEABLE_ATTRIBUTE, value: effect.loss ?? null, dampeningMs: 0 };
        this.post({ part: "attributes", input: { type: "own", ...update, ...given({ remote: effect.remote }) } });
        break;
      }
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

  /**
   * Withdraws the watchdog promise if services would keep running after the exit. Returns true if the exit must wait.
   */
  withdrawPromise(): boolean {
    const mustWait = this.watchdogs.isReliedOn && !this.executor.isQuiet;
    if (mustWait) this.post({ part: "watchdogs", input: { type: "retreat" } });
    return mustWait;
  }

  /** Routes the outcome of an arbiter call to its caller: the kernel or the arbiter monitor. */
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
