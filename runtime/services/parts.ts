// Routes effects and inputs between the components of a node within one step, through one FIFO queue, until it is empty.

import { assert } from "../kernel/assert.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Incarnation, NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, KernelEffect, KernelInput, Standing } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { hasServices } from "../model/watchdog.ts";
import type { AlertsEffect } from "./alerts/alerts.ts";
import type { ArbiterWatchEffect } from "./arbiter/arbiter-watch.ts";
import { callOfArbiter } from "./arbiter/call.ts";
import type { AttributesEffect } from "./attributes/attributes.ts";
import type { PluginOutcome } from "./calls.ts";
import { Components } from "./components.ts";
import type { ControllerEffect } from "./controller/controller.ts";
import type { ExecutorEffect } from "./executor/executor.ts";
import type { FencerEffect } from "./fencer/fencer.ts";
import { type Asker, type Handover, PARTS, type Surroundings } from "./handover.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import { fenceEvent } from "./node-events.ts";
import type { RosterEffect } from "./roster/roster.ts";
import type { WatchdogsEffect } from "./watchdog/watchdogs.ts";

export type { Surroundings } from "./handover.ts";

/** Loop guard. */
export const MAX_HANDOVERS_PER_STEP = 1_000_000;

/** Members of this level terminate when told that they survived their fence; older ones stay and are probed again. */
const LEVEL_OF_SURVIVORS = 2;

export class Parts extends Components {
  readonly #around: Surroundings;
  #handovers: Handover[] = [];
  #isQuiet = true;
  /** An incarnation that leaves services running withdraws its watchdog promise or is reset. So if the promise still stands, it left nothing. */
  readonly #startedEmpty: boolean;
  #nowMs = 0;
  /** Incarnations that were read as off but are alive, and have not been told yet. */
  readonly #survivors = new Map<NodeId, { readonly incarnation: Incarnation; readonly device: string }>();

  constructor(config: NodeMachineConfig, initial: KernelInitial, around: Surroundings) {
    super(config, initial);
    this.#around = around;
    this.#startedEmpty = this.watchdogs.binds;
    for (const part of ["fencer", "attributes", "alerts"] as const) {
      this.hand({ part, input: { type: "cib", cib: this.kernel.cib } });
    }
  }

  /** Ticks the components whose deadline is due. */
  tick(nowMs: number): void {
    for (const part of PARTS) {
      const deadlineMs = this[part].deadlineMs();
      if (deadlineMs !== undefined && deadlineMs <= nowMs) this.hand({ part, input: { type: "tick" } });
    }
  }

  hand(handover: Handover): void {
    this.#handovers.push(handover);
  }

  /** Delivers until the queue is empty. */
  settle(nowMs: number): void {
    this.#nowMs = nowMs;
    if (nowMs >= (this.rules.deadlineMs() ?? Number.POSITIVE_INFINITY)) this.#checkRules();
    for (let count = 0; this.#handovers.length > 0; ) {
      const batch = this.#handovers;
      this.#handovers = [];
      for (const handover of batch) {
        count += 1;
        assert(count <= MAX_HANDOVERS_PER_STEP, "the components of a node exchange inputs without end");
        this.#deliver(handover);
      }
      if (this.#handovers.length === 0 && this.watchdogs.isUsed) this.#tellQuiet();
    }
  }

  #tellQuiet(): void {
    const isKnown = this.#startedEmpty || this.executor.hasLooked || !hasServices(this.kernel.cib);
    const isQuiet = this.executor.isQuiet && isKnown;
    if (isQuiet === this.#isQuiet) return;
    this.#isQuiet = isQuiet;
    this.hand({ part: "watchdogs", input: { type: "quiet", isQuiet } });
  }

  drop(): void {
    this.#handovers = [];
  }

  #deliver(handover: Handover): void {
    const nowMs = this.#nowMs;
    switch (handover.part) {
      case "kernel":
        for (const effect of this.kernel.step(handover.input, nowMs)) this.#fromKernel(effect);
        if (handover.input.type !== "wall-clock") break;
        this.rules.setWallClock(handover.input.epochMs, nowMs);
        this.#checkRules();
        break;
      case "controller":
        for (const effect of this.controller.step(handover.input, nowMs)) this.#fromController(effect);
        break;
      case "executor":
        for (const effect of this.executor.step(handover.input, nowMs)) this.#fromExecutor(effect);
        break;
      case "fencer":
        for (const effect of this.fencer.step(handover.input, nowMs)) this.#fromFencer(effect);
        break;
      case "attributes":
        for (const effect of this.attributes.step(handover.input, nowMs)) this.#fromAttributes(effect);
        break;
      case "alerts":
        for (const effect of this.alerts.step(handover.input, nowMs)) this.#fromAlerts(effect);
        break;
      case "arbiter":
        for (const effect of this.arbiter.step(handover.input, nowMs)) this.#fromArbiter(effect);
        break;
      case "watchdogs":
        for (const effect of this.watchdogs.step(handover.input, nowMs)) this.#fromWatchdogs(effect);
        break;
      case "roster":
        for (const effect of this.roster.step(handover.input, nowMs)) this.#fromRoster(effect);
        break;
    }
  }

  #handCib(cib: Element): void {
    const input = { type: "cib", cib, moment: this.rules.momentAt(this.#nowMs) } as const;
    for (const part of ["watchdogs", "controller", "fencer", "attributes", "alerts", "arbiter", "roster"] as const)
      this.hand({ part, input });
  }

  /** Redistributes the CIB when a date rule has changed its result. */
  #checkRules(): void {
    if (this.rules.read(this.kernel.cib, this.#nowMs)) this.#handCib(this.kernel.cib);
  }

  #fromKernel(effect: KernelEffect): void {
    switch (effect.type) {
      case "send":
      case "persist":
      case "chain":
      case "shun":
        this.#around.emit(effect);
        break;
      case "arbiter-call":
        this.#around.emit(callOfArbiter(effect));
        break;
      case "cib":
        this.#around.emit({ type: "cib", cib: effect.cib });
        this.rules.read(effect.cib, this.#nowMs);
        this.#handCib(effect.cib);
        break;
      case "standing":
        this.#around.emit(effect);
        this.#setStanding(effect.standing);
        break;
      case "answer":
        this.#changeAnswered(effect.requestId, effect.outcome);
        break;
      case "note": {
        const node = this.config.nodes.find((candidate) => candidate.id === effect.node)?.name;
        const { code, text } = effect;
        this.#around.tell({ kind: "note", code, text, severity: "warning", ...given({ node }) });
        break;
      }
      case "step-out":
        this.#around.stepOut(effect.code, effect.text, effect.farewell === true);
        break;
    }
  }

  #setStanding(standing: Standing): void {
    for (const part of ["watchdogs", "controller", "alerts", "arbiter", "roster"] as const) {
      this.hand({ part, input: { type: "standing", standing } });
    }
    const coordinator = standing.established ? standing.coordinator : undefined;
    this.#openGate(standing);
    this.hand({ part: "attributes", input: { type: "coordinator", coordinator } });
    if (coordinator !== undefined) this.hand({ part: "executor", input: { type: "report-again" } });
    this.#tellSurvivors();
    this.#around.standingChanged(standing);
  }

  /** Tells the executor whether it may activate resources. */
  #openGate({ established, primary }: Standing): void {
    const allowed = this.watchdogs.gate(established ? primary : undefined);
    this.hand({ part: "executor", input: { type: "activation", allowed } });
  }

  #changeAnswered(requestId: string, outcome: ChangeOutcome): void {
    const part = this.requesters.get(requestId);
    this.requesters.delete(requestId);
    if (part !== undefined) this.hand({ part, input: { type: "answer", requestId, outcome } });
    else this.#around.emit({ type: "change-answer", requestId, outcome });
  }

  #change(asker: Asker, input: Extract<KernelInput, { type: "change" }>): void {
    this.requesters.set(input.request.id, asker);
    this.hand({ part: "kernel", input });
  }

  #fromController(effect: ControllerEffect): void {
    switch (effect.type) {
      case "send":
        this.#around.send(effect.to, effect.message);
        break;
      case "change":
        // Status edits are valid only in this view: in the next one, the members report for themselves.
        this.#change("controller", { ...effect, thisViewOnly: true });
        break;
      case "fenced":
        this.hand({ part: "kernel", input: effect });
        break;
      case "fence":
        this.hand({ part: "fencer", input: effect });
        break;
      case "fence-needless":
        this.hand({ part: "fencer", input: { type: "needless", target: effect.target } });
        break;
      case "fence-confirmed":
        this.hand({ part: "fencer", input: effect });
        this.hand({ part: "alerts", input: { type: "fence-outcome", record: effect.record, ok: true } });
        break;
      case "request-answer":
        this.#around.answer(effect.to, effect.requestId, effect.outcome);
        break;
      case "event":
      case "plan":
      case "disturbing-plan":
        this.#around.emit(effect);
        break;
    }
  }

  #fromExecutor(effect: ExecutorEffect): void {
    const { standing } = this.kernel;
    switch (effect.type) {
      case "operation-result":
        this.hand({ part: "alerts", input: effect });
        this.#around.emit(effect);
        // Without a coordinator, the executor resends it later.
        if (standing?.established === true) this.#around.send(standing.coordinator, effect);
        break;
      case "operations-under-way":
        if (standing?.established === true)
          this.#around.send(standing.coordinator, { ...effect, viewNumber: standing.view.id.number });
        break;
      default:
        this.#around.emit(effect);
    }
  }

  #fromFencer(effect: FencerEffect): void {
    const { self } = this.config;
    switch (effect.type) {
      case "plugin-call":
        if (effect.node === self) this.#around.emit(effect);
        else this.#around.send(effect.node, { type: "device-call", call: effect.call });
        break;
      case "plugin-abort":
      case "devices-in-use":
      case "watch":
        this.#around.emit(effect);
        break;
      case "send":
        this.#around.send(effect.to, effect.message);
        break;
      case "fence-begins":
        this.#around.tell(fenceEvent(effect.target, effect.action, effect.why));
        break;
      case "fence-outcome":
        for (const part of ["controller", "alerts"] as const) this.hand({ part, input: effect });
        break;
      case "fence-dropped":
        this.hand({ part: "controller", input: effect });
        break;
      case "still-alive": {
        const { node, text } = effect;
        if (effect.isStaying) {
          this.hand({ part: "controller", input: effect });
          break;
        }
        const name = this.config.nodes.find((candidate) => candidate.id === node)?.name ?? `node ${node}`;
        this.#around.tell({ kind: "fence", code: "fence-survived", text, severity: "error", node: name });
        this.#survivors.set(node, effect);
        this.#tellSurvivors();
        break;
      }
      case "fence-note": {
        const text = `fencing of ${effect.target}: ${effect.text}`;
        const { severity, target } = effect;
        this.#around.tell({ kind: "fence", code: "fence-note", text, severity, node: target });
        break;
      }
    }
  }

  /** Notifies each survivor of a fence as soon as it is a member again. */
  #tellSurvivors(): void {
    const { standing } = this.kernel;
    if (standing?.established !== true) return;
    for (const [id, { incarnation, device }] of this.#survivors) {
      const member = standing.view.members.find((candidate) => candidate.id === id);
      if (member === undefined) continue;
      this.#survivors.delete(id);
      if (member.incarnation !== incarnation) continue;
      if (member.featureLevel >= LEVEL_OF_SURVIVORS)
        this.#around.send(id, { type: "fence-survived", incarnation, device });
      else this.hand({ part: "controller", input: { type: "still-alive", node: id, incarnation } });
    }
  }

  #fromAttributes(effect: AttributesEffect): void {
    if (effect.type === "send") this.#around.send(effect.to, effect.message);
    else this.#change("attributes", effect);
  }

  #fromAlerts(effect: AlertsEffect): void {
    if (effect.type === "event") this.#around.tell(effect.event);
    else this.#around.emit(effect);
  }

  #fromArbiter(effect: ArbiterWatchEffect): void {
    if (effect.type === "event") this.#around.tell(effect.event);
    else if (effect.type === "change") this.#change("arbiter", { ...effect, thisViewOnly: true });
    else this.#around.emit(effect);
  }

  #fromWatchdogs(effect: WatchdogsEffect): void {
    switch (effect.type) {
      case "watchdog":
      case "slot-write":
        this.#around.emit(effect);
        break;
      case "change":
        this.#change("watchdogs", { ...effect, thisViewOnly: true });
        break;
      case "event":
        this.#around.tell(effect.event);
        break;
      case "gate":
        if (this.kernel.standing !== undefined) this.#openGate(this.kernel.standing);
        break;
      case "reset":
        this.#around.send(effect.node, { type: "reset", incarnation: effect.incarnation });
        break;
      case "outcome":
        this.#around.deviceAnswered(effect.id, effect.outcome);
        break;
    }
  }

  #fromRoster(effect: RosterEffect): void {
    if (effect.type === "roster") this.#around.emit(effect);
    else if (effect.type === "send") this.#around.send(effect.to, effect.message);
    else if (effect.type === "change") this.#change("roster", { ...effect, thisViewOnly: true });
    else if (effect.type === "request-answer") this.#around.answer(effect.to, effect.requestId, effect.outcome);
    else if (effect.type === "event") this.#around.tell(effect.event);
    else this.#around.stepOut(effect.code, effect.text, true);
  }

  /** Withdraws the watchdog promise if services would keep running. Returns true if there is one to withdraw. */
  retreats(): boolean {
    const mustWait = this.watchdogs.binds && !this.executor.isQuiet;
    if (mustWait) this.hand({ part: "watchdogs", input: { type: "retreat" } });
    return mustWait;
  }

  /** Both the kernel and the arbiter monitor call the arbiter. */
  arbiterOutcome(input: PluginOutcome<"arbiter">): void {
    if (this.arbiter.owns(input.id)) this.hand({ part: "arbiter", input });
    else this.hand({ part: "kernel", input: { type: "arbiter-outcome", id: input.id, outcome: input.outcome } });
  }

  /** Gives the kernel this node's history, pending operations and attributes for the next state exchange. */
  tellKernelOfItself(): void {
    this.hand({ part: "kernel", input: { type: "node-state", element: this.ownState } });
  }
}
