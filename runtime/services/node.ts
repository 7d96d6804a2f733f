// The node state machine: the kernel and all services. Dispatches external inputs and messages, and handles shutdown.
//
// Components exchange inputs within one step (router.ts), so no timer or host round trip lies between a result and the
// next request.

import type { Element } from "../kernel/cib/element.ts";
import type { EventCoding } from "../kernel/event-codes.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import { earliest } from "../kernel/machine.ts";
import type { ChainPosition, Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import type { ChangeRequest, LogSnapshot, QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { momentAt } from "../model/cib/moment.ts";
import type { ClusterStatus } from "../model/status/schema.ts";
import { nodeName } from "../model/values/wording.ts";
import { parametersOn } from "./agent-requests.ts";
import type { ArbiterStatus } from "./arbiter/monitor.ts";
import { agentWrite } from "./attributes/attributes.ts";
import type { DeviceOutcome, PluginOutcome } from "./calls.ts";
import { formatRebootNeeded } from "./controller/fencing/cut-off.ts";
import { ExitProbes } from "./controller/maintenance/exit-probes.ts";
import type { TransitionStatus } from "./controller/transition/moves.ts";
import { endsRecurring } from "./executor/history.ts";
import { FenceReaction } from "./fence-reaction.ts";
import { stepOutCause } from "./fencer/causes.ts";
import { type DistrustedDevice, formatDistrust } from "./fencer/trust.ts";
import type { FenceRecord } from "./fencer/types.ts";
import type {
  AgentRequest,
  ClusterEvent,
  ForAlerts,
  Message,
  NodeEffect,
  NodeInput,
  ServiceMessage,
} from "./messages.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import { failingEvent, quorumEvent, viewEvents } from "./node-events.ts";
import type { NodeMachine, OperationInFlight } from "./node-machine.ts";
import { NodeRequests } from "./node-requests.ts";
import { RemoteCalls } from "./remote-calls.ts";
import { Router } from "./router.ts";
import { ServiceMessages } from "./service-messages.ts";
import { SharedRecords } from "./shared-records.ts";
import { type NodeExit, Shutdown, STOPPED_TOGETHER_MS } from "./shutdown.ts";
import { withProgress } from "./start-progress.ts";
import { watchdogCallOf } from "./watchdog/watchdogs.ts";

export type { NodeMachine, OperationInFlight } from "./node-machine.ts";

/** Time to deliver a failing node's last message. It delays the fence by as much. */
const LINGER_MS = 250;

export function createNode(config: NodeMachineConfig, initial: KernelInitial): NodeMachine {
  return new ClusterNode(config, initial);
}

class ClusterNode implements NodeMachine {
  readonly #config: NodeMachineConfig;
  readonly #name: string;
  readonly #router: Router;
  #effects: NodeEffect[] = [];
  #nowMs = 0;
  #epochOffsetMs: number | undefined;
  #previousView: View | undefined;
  readonly #messages: ServiceMessages;
  readonly #remoteCalls: RemoteCalls;
  readonly #requests: NodeRequests;
  readonly #records: SharedRecords;
  readonly #shutdown: Shutdown;
  readonly #exitProbes: ExitProbes;
  /** Ends this node if it has survived its own fence. It also sees all calls of fence devices, and their outcomes. */
  readonly #fenceReaction: FenceReaction;
  #isStopped = false;

  constructor(config: NodeMachineConfig, initial: KernelInitial) {
    this.#config = config;
    this.#name = this.#nameOf(config.self);

    const emit = (effect: NodeEffect) => this.#emit(effect);
    const send = (to: NodeId, message: ServiceMessage) => this.#send(to, message);
    this.#router = new Router(config, initial, {
      emit,
      send,
      respond: (to, requestId, outcome) => this.#requests.respond(to, requestId, outcome),
      report: (event) => this.#report(event),
      quorumChanged: (standing) => this.#quorumChanged(standing),
      deviceOutcome: (id, outcome) => this.#fenceReaction.registrations.outcome(id, outcome, this.#nowMs),
      rememberPeerReboot: (isUnfinished) => this.#fenceReaction.rememberPeerReboot(isUnfinished),
      selfTerminate: (code, text, leavesCleanly) => {
        if (leavesCleanly) {
          const exit = this.#shutdown.dismiss(code, text);
          if (exit !== undefined) this.#stop(exit);
          return;
        }
        this.#report({ kind: "disk", code, text, severity: "error" });
        const lingerMs = this.#announceFailure(code) ? LINGER_MS : undefined;
        // No clean leave: the services still run, so the others must fence this node.
        this.#stop({ code: 1, text, leavesCleanly: false }, lingerMs);
      },
    });

    this.#requests = new NodeRequests(config, this.#router, { emit, send });
    this.#records = new SharedRecords({
      nodeName: this.#name,
      kernel: this.#router.kernel,
      change: (request) => this.#router.post({ part: "kernel", input: { type: "change", request } }),
      respond: (requestId, outcome) => this.#emit({ type: "request-answer", requestId, outcome }),
    });
    this.#remoteCalls = new RemoteCalls({ name: this.#name, nextCallId: () => this.#router.nextCallId(), emit });

    const options = () => ({
      nowEpochSeconds: Math.floor(this.#epochMs / 1000),
      md5Hex: config.md5Hex,
      ...given({ timeZoneOffsetMinutes: config.timeZoneOffsetMinutes }),
    });
    this.#shutdown = new Shutdown(config, this.#name, this.#router, options);
    const { runId, schedule } = config;
    this.#fenceReaction = new FenceReaction(config, this.#router, {
      name: this.#name,
      epochMs: () => this.#epochMs,
      emit: (effect) => this.#isStopped || this.#effects.push(effect),
      respond: (id, outcome) => this.#deviceOutcome(id, outcome),
    });
    this.#exitProbes = new ExitProbes({
      nodeId: `${config.self}`,
      runId,
      kernel: this.#router.kernel,
      plan: (cib) => schedule(cib, options()).graph,
      execute: (operation) => this.#router.post({ part: "executor", input: { type: "operation", operation } }),
    });

    this.#messages = new ServiceMessages(config, this.#router, {
      survivor: this.#fenceReaction,
      remoteCalls: this.#remoteCalls,
      requests: this.#requests,
      onFailing: (from, cause) => this.#report(failingEvent(this.#nameOf(from), cause)),
    });
  }

  get cib(): Element {
    return this.#router.kernel.cib;
  }

  get standing(): QuorumState | undefined {
    return this.#router.kernel.standing;
  }

  get history(): LogSnapshot["history"] {
    return this.#router.kernel.history;
  }

  get stored(): LogSnapshot {
    return this.#router.kernel.stored;
  }

  get chain(): ChainPosition {
    return this.#router.kernel.chain;
  }

  get transition(): TransitionStatus | undefined {
    return this.#router.controller.transition;
  }

  get inFlight(): readonly OperationInFlight[] {
    const { controller, executor, fencer } = this.#router;
    const elsewhere = controller.inFlight.filter((operation) => operation.node !== this.#config.self);
    const fences = fencer.underWay(this.#nowMs);
    const own = executor.inFlight.map((operation) => ({ ...operation, node: this.#config.self }));
    const all = [...[...own, ...elsewhere].map((operation) => withProgress(operation, this.cib)), ...fences];
    return all.sort((a, b) => a.sinceMs - b.sinceMs);
  }

  get awaitedOperations(): NodeMachine["awaitedOperations"] {
    return this.#router.controller.inFlight;
  }

  get pendingResources(): readonly string[] {
    const { controller, executor, connections } = this.#router;
    const all = [
      ...[executor, ...connections.executors].flatMap(({ uncommitted }) => uncommitted),
      ...controller.awaited,
    ];
    return [...new Set(all.filter(endsRecurring).map(({ resource }) => resource.id))];
  }

  get isCrowded(): boolean {
    return this.#router.controller.expectsManyResults || this.#router.executor.expectsManyResults;
  }

  get alertProblems(): readonly string[] {
    return this.#router.alerts.problems;
  }

  get problemEntries(): NodeMachine["problemEntries"] {
    return this.#router.alerts.problemEntries;
  }

  get failingSinks(): readonly string[] {
    return this.#router.alerts.failingSinks;
  }

  plannedWork(epochMs: number): ClusterStatus["plannedWork"] {
    return this.#router.alerts.plannedWork(epochMs);
  }

  get fencingProblems(): readonly string[] {
    const { cib } = this;
    const cutOff = this.#config.nodes.flatMap(({ id, name }) => formatRebootNeeded(cib, id, name) ?? []);
    const distrust = this.distrustedDevices.map(formatDistrust);
    return [...distrust, ...cutOff.map((text) => `${text}.`), ...this.#router.watchdogs.problems];
  }

  get distrustedDevices(): readonly DistrustedDevice[] {
    return this.#router.fencer.trust.distrusted;
  }

  pendingAttribute(name: string, remoteNode?: string): string | null | undefined {
    return this.#router.attributes.pending(name, remoteNode);
  }

  get arbiter(): ArbiterStatus | undefined {
    return this.#router.arbiter.status;
  }

  get fencingHistory(): readonly FenceRecord[] {
    return this.#router.fencer.history;
  }

  deadlineMs(): number | undefined {
    if (this.#isStopped) return undefined;
    const endingMs = earliest(
      this.#shutdown.deadlineMs(this.#nowMs),
      this.#exitProbes.deadlineMs(this.#nowMs),
      this.#fenceReaction.deadlineMs(),
    );
    return earliest(this.#router.deadlineMs(), this.#records.deadlineMs(), this.#requests.deadlineMs(), endingMs);
  }

  step(input: NodeInput, nowMs: number): NodeEffect[] {
    if (this.#isStopped) return [];
    this.#nowMs = nowMs;
    this.#effects = [];

    // Initialize in the first step.
    if (this.#epochOffsetMs === undefined) {
      this.#setClock(this.#config.epochMs);
      this.#fenceReaction.start(nowMs);
      this.#router.settle(nowMs);
    }

    this.#handle(input);
    if (this.#shutdown.isDue) this.#shutDown();
    else if (this.#shutdown.isForgotten && this.#router.attributes.pending("shutdown") === undefined)
      this.#requestShutdown();

    do this.#router.settle(nowMs);
    while (!this.#isStopped && this.#fenceReaction.advance(nowMs));
    this.#considerLeaving();
    return this.#effects;
  }

  // --- inputs ---

  #handle(input: NodeInput): void {
    switch (input.type) {
      case "tick":
        this.#router.tick(this.#nowMs);
        this.#records.tick(this.#nowMs);
        this.#requests.tick(this.#nowMs);
        break;
      case "view":
        this.#onView(input.view, input.detectedAfterMs);
        break;
      case "message":
        this.#message(input.from, input.incarnation, input.message);
        break;
      case "persisted":
      case "persist-failed":
      case "start-override":
        this.#router.post({ part: "kernel", input });
        break;
      case "change":
        this.#change(input.request);
        break;
      case "request":
        this.#requests.submit(input.request, this.#nowMs);
        break;
      case "agent-request":
        this.#requestAgent(input.request);
        break;
      case "record-replace":
        this.#records.replace(input, this.#nowMs);
        break;
      case "recheck":
      case "diagnosis":
        this.#router.post({ part: "executor", input });
        break;
      case "plugin-outcome":
        this.#pluginOutcome(input);
        break;
      case "link-opened":
      case "link-message":
      case "link-closed":
        this.#router.post({ part: this.#router.watchdogs.ownsLink(input.link) ? "watchdogs" : "connections", input });
        break;
      case "watchdog-word":
      case "watchdog-device":
      case "slot-written":
        this.#router.post({ part: "watchdogs", input });
        break;
      case "roster":
        this.#rosterReport(input);
        break;
      case "wall-clock":
        this.#setClock(input.epochMs, input.stalledMs);
        break;
      case "crash-notice":
        this.#router.post({ part: "controller", input });
        break;
      case "attribute":
        this.#router.post({ part: "attributes", input: agentWrite({ ...input, dampeningMs: input.dampeningMs ?? 0 }) });
        break;
      case "shutdown":
        this.#shutDown();
        break;
      default:
        this.#forward(input);
    }
  }

  /** Passes on an input that concerns only one service. */
  #forward(
    input: ForAlerts | Extract<NodeInput, { type: "check-arbiter" | "planned" | "agents-woken" | "watched" }>,
  ): void {
    switch (input.type) {
      case "assessed":
      case "problems":
      case "outages":
      case "unseen-loss":
        this.#router.post({ part: "alerts", input });
        break;
      case "check-arbiter":
        this.#router.post({ part: "arbiter", input });
        break;
      case "planned":
      case "agents-woken":
        this.#router.post({ part: "controller", input });
        break;
      case "watched":
        this.#router.post({ part: "fencer", input });
        break;
    }
  }

  #rosterReport(input: Extract<NodeInput, { type: "roster" }>): void {
    const era = input.report === "announcement" ? input.announcement.era : undefined;
    if (era !== undefined) this.#router.post({ part: "kernel", input: { type: "era-heard", era } });

    this.#router.post({ part: "roster", input });
    // The node list may have changed.
    this.#router.post({ part: "controller", input: { type: "tick" } });
  }

  #change(request: ChangeRequest): void {
    const dated = this.#router.tickets.dated(request, this.#nowMs);
    this.#router.post({ part: "kernel", input: { type: "change", request: dated } });
  }

  #setClock(epochMs: number, stalledMs = 0): void {
    this.#epochOffsetMs = epochMs - this.#nowMs;
    this.#router.post({ part: "tickets", input: { type: "wall-clock", epochMs, stalledMs } });
    for (const part of ["kernel", "controller", "executor", "connections", "fencer", "alerts", "arbiter"] as const) {
      this.#router.post({ part, input: { type: "wall-clock", epochMs } });
    }
  }

  #onView(view: View, detectedAfterMs: Readonly<Record<string, number>>): void {
    const events = viewEvents(view, this.#previousView, detectedAfterMs, (id) => this.#nameOf(id));
    for (const event of events) this.#report(event);
    this.#previousView = view;
    this.#router.updateOwnState(this.#nowMs);
    this.#router.post({ part: "kernel", input: { type: "view", view } });
    this.#router.post({ part: "fencer", input: { type: "members", members: view.members, gone: view.departures } });
    this.#remoteCalls.viewChanged(view);
  }

  #requestAgent(requested: AgentRequest): void {
    const moment = momentAt(this.#epochMs, this.#config.timeZoneOffsetMinutes);
    const { remote } = requested;
    const parameters = parametersOn(remote ?? this.#name, requested.resource, this.cib, moment);
    const input = { type: "agent-request", request: { ...requested, parameters } } as const;
    this.#router.post(
      remote === undefined ? { part: "executor", input } : { part: "connections", input: { ...input, remote } },
    );
  }

  #pluginOutcome(input: PluginOutcome): void {
    switch (input.kind) {
      case "resource-agent":
        this.#router.post({ part: "executor", input });
        break;
      case "fence-device":
        this.#fenceReaction.registrations.outcome(input.id, input.outcome, this.#nowMs);
        break;
      case "alert":
        this.#router.post({ part: "alerts", input });
        break;
      case "arbiter":
        this.#router.arbiterOutcome(input);
        break;
    }
  }

  #deviceOutcome(id: number, outcome: DeviceOutcome): void {
    if (this.#remoteCalls.ended(id, outcome)) return;
    const input = { type: "plugin-outcome", kind: "fence-device", id, outcome } as const;
    if (this.#router.executor.owns(id)) this.#router.post({ part: "executor", input });
    else this.#router.post({ part: "fencer", input: { ...input, by: this.#config.self } });
  }

  #message(from: NodeId, incarnation: Incarnation, message: Message): void {
    // Only kernel messages have a view.
    if ("view" in message) this.#router.post({ part: "kernel", input: { type: "message", from, message } });
    else this.#messages.receive(from, incarnation, message);
  }

  #send(to: NodeId, message: ServiceMessage): void {
    if (to === this.#config.self) this.#messages.receive(to, this.#config.incarnation, message);
    else this.#emit({ type: "send", to, message });
  }

  #quorumChanged(standing: QuorumState): void {
    if (standing.established) {
      const { coordinator, primary } = standing;
      this.#report(quorumEvent(standing, this.#config.self, this.#config.nodes, (id) => this.#nameOf(id)));
      this.#router.post({ part: "fencer", input: { type: "established", coordinator, primary } });
    }
    this.#requests.quorumChanged(standing);
  }

  // --- shutdown ---

  #shutDown(): void {
    if (!this.#shutdown.begin(this.#nowMs)) return;
    // A dampened update would leave with this node, and be missing from its kept state.
    this.#router.post({ part: "attributes", input: { type: "flush" } });
    this.#requestShutdown();
    const text = `${this.#name} shuts down: its resources are moved away or stopped, then it leaves`;
    this.#report({ kind: "view", code: "shutdown", text, severity: "info", node: this.#name });
  }

  #requestShutdown(): void {
    const value = `${Math.floor(this.#epochMs / 1000)}`;
    const isAlone = this.standing?.view.members.length === 1;
    const dampeningMs = isAlone ? 0 : STOPPED_TOGETHER_MS;
    this.#router.post({ part: "attributes", input: { type: "own", name: "shutdown", value, dampeningMs } });
  }

  /** Sends the cause of this node's failure to the others. Returns false if there are none. */
  #announceFailure(code: string): boolean {
    const members = this.#previousView?.members ?? [];
    const others = members.filter(({ id }) => id !== this.#config.self);
    for (const { id } of others) this.#send(id, { type: "node-failing", cause: stepOutCause(code) });
    return others.length > 0;
  }

  #considerLeaving(): void {
    if (this.#isStopped) return;
    const departure = this.#fenceReaction.isEnding
      ? this.#fenceReaction.decide(this.#nowMs)
      : this.#shutdown.decide(this.#nowMs);
    if (departure === undefined) return;

    // Before a clean exit, probe the unmanaged services: some may have been stopped by hand.
    const mayProbe = departure.code === 0 && departure.leavesCleanly && !this.#shutdown.isOverdue(this.#nowMs);
    if (mayProbe && this.#exitProbes.advance(this.#nowMs)) {
      this.#router.settle(this.#nowMs);
      return;
    }

    // If services keep running, the watchdog promise must be withdrawn first.
    if (departure.leavesCleanly && this.#router.withdrawPromise()) this.#router.settle(this.#nowMs);
    else this.#stop(departure);
  }

  #stop({ code, text, leavesCleanly, withServices = false, isRemoved }: NodeExit, lingerMs?: number): void {
    this.#report({ kind: "view", code: "exit", text, severity: code === 0 ? "info" : "error", node: this.#name });
    if (leavesCleanly) this.#emit({ type: "leave" });
    this.#emit({
      type: "exit",
      code,
      text,
      ...(withServices ? { withServices } : {}),
      ...given({ lingerMs, isRemoved }),
    });
    this.#isStopped = true;
    this.#router.drop();
  }

  /** Passes an effect to the host, unless a part of this node handles it. No effect follows the exit. */
  #emit(effect: NodeEffect): void {
    if (this.#isStopped) return;
    if (effect.type === "change-answer" && this.#records.onResponse(effect.requestId, effect.outcome)) return;
    if (effect.type === "cib" || effect.type === "standing") this.#records.clusterChanged();
    if (effect.type === "operation-result") this.#fenceReaction.onResult(effect.result);

    const requested = watchdogCallOf(effect);
    if (requested !== undefined) this.#router.post({ part: "watchdogs", input: requested });
    else if (effect.type === "plugin-call" && effect.kind === "fence-device")
      this.#fenceReaction.registrations.request(effect.call, this.#nowMs);
    else this.#effects.push(effect);

    if (effect.type !== "plugin-abort" || effect.kind !== "fence-device") return;
    this.#fenceReaction.registrations.abort(effect.id);
    this.#router.post({ part: "watchdogs", input: { type: "abort", id: effect.id } });
  }

  #report(event: Omit<ClusterEvent, "epochMs"> & EventCoding): void {
    const epochMs = Math.max(0, Math.round(this.#epochMs));
    this.#emit({ type: "event", event: { epochMs, ...event } });
  }

  get #epochMs(): number {
    return this.#nowMs + (this.#epochOffsetMs ?? 0);
  }

  #nameOf(id: NodeId): string {
    return nodeName(this.#config.nodes, id);
  }
}
