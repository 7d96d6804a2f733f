// The running node on the main thread: drives the node machine, and performs its effects on the network thread, the
// store, plugins and the log. Every expected failure returns to the machine as an input. A bug exits the process.

import { BugError } from "../kernel/assert.ts";
import type { Element } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { ChangeOutcome, ChangeRequest, LogSnapshot, QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { editsTickets } from "../model/edits/ticket.ts";
import { epochMs, runClock, SuspendDetector } from "../os/clock.ts";
import { EXIT, errorText, SystoleError, systemCode } from "../os/errors.ts";
import { openFileHelper } from "../os/files/helper-process.ts";
import { logFailedRequest, stackOf } from "../os/log.ts";
import { announceAddresses } from "../os/neighbours.ts";
import { rebootNow } from "../os/panic.ts";
import { poll } from "../os/poll.ts";
import { expectBurst } from "../os/processes/own-memory.ts";
import { realTimers } from "../os/timers.ts";
import { Waiters } from "../os/waiters.ts";
import { outcomeOf } from "../plugin-host/mod.ts";
import { createMessageCodec } from "../protocol/codec-message.ts";
import type { PluginCall } from "../services/calls.ts";
import type { CoordinatorRequest, ForAlerts, NodeEffect, NodeInput, RequestOutcome } from "../services/messages.ts";
import type { NodeMachine } from "../services/node.ts";
import { NodeDriver } from "../services/node-driver.ts";
import type { UntimedEvent } from "../services/node-events.ts";
import type { LinkInput } from "../services/remote/contract.ts";
import { AgentLink } from "./agent-link.ts";
import { EventLog } from "./events/event-log.ts";
import { NodeEvents } from "./events/node-events.ts";
import { createPowerCheck } from "./fencing/power-check.ts";
import { createPowerMonitor, type PowerMonitor } from "./fencing/power-monitor.ts";
import { SbdSlots } from "./fencing/sbd-slots.ts";
import { UnfencingDevices } from "./fencing/unfencing-devices.ts";
import { Inbox } from "./network/inbox.ts";
import { MainThreadKeepalive } from "./network/main-thread-keepalive.ts";
import { Outbox, type OutboxOptions } from "./network/outbox.ts";
import type { NetworkMessage } from "./network/worker-link.ts";
import { NodeEnding } from "./node-ending.ts";
import type { NodeEnd, NodeHostDeps } from "./node-host-deps.ts";
import type { ObserverListener } from "./observers.ts";
import { Housekeeping } from "./planner/housekeeping.ts";
import { PluginDemand } from "./plugin-demand.ts";
import { serveActivity } from "./rpc/activity.ts";
import { bundleFetcher } from "./rpc/bundles.ts";
import { serveObservations } from "./rpc/observations.ts";
import { PeerRpc } from "./rpc/peer-rpc.ts";
import { serveAll } from "./rpc/services.ts";
import { wakeAgents } from "./rpc/wake.ts";

export class NodeHost {
  readonly events = new EventLog();
  readonly #deps: NodeHostDeps;
  readonly #driver: NodeDriver;
  readonly #inbox: Inbox;
  readonly #outbox: Outbox;
  readonly rpc: PeerRpc;
  readonly fetchBundle: ReturnType<typeof bundleFetcher>;
  readonly #powerMonitor: PowerMonitor;
  readonly #slots = new SbdSlots(openFileHelper((text) => this.#recorder.note("file-helper", text)));
  readonly #unfencing: UnfencingDevices;
  readonly #demand: PluginDemand;
  readonly #housekeeping: Housekeeping;
  readonly #recorder: NodeEvents;
  readonly #keepalive: MainThreadKeepalive;
  readonly #changes = new Waiters<ChangeOutcome>();
  readonly #requests = new Waiters<RequestOutcome>();
  readonly agents = new AgentLink((input) => this.#driver.input(input), this.#requests);
  readonly #suspends = new SuspendDetector();
  readonly #ending: NodeEnding;
  #stopping = false;

  constructor(deps: NodeHostDeps) {
    this.#deps = deps;
    const { machine, network, planner, self } = deps;
    const onBug = (error: unknown) => this.bug(error);
    this.#recorder = new NodeEvents(deps, this.events);
    this.#ending = new NodeEnding(deps.longestLeaveMs, (end) => this.#halt(end));

    const submit: OutboxOptions["submit"] = (messages) => network.post({ type: "submit", messages });
    const codec = createMessageCodec();
    this.#outbox = new Outbox({ codec, submit, timers: realTimers, machine });
    this.rpc = new PeerRpc({
      self,
      send: (to, message) => this.#outbox.send(to, message),
      members: () => this.standing?.view.members ?? [],
      onError: (request, error) => logFailedRequest(deps.log, request, error),
    });
    const input = (received: NodeInput) => this.#driver.input(received);
    this.#inbox = new Inbox({ codec, rpc: this.rpc, events: this.#recorder, input, onBug });
    this.fetchBundle = bundleFetcher(this.rpc);

    const powers = createPowerCheck(deps, machine, this.#slots);
    serveAll(this.rpc, {
      ...deps,
      readPowers: () => powers.read(),
      prepareMove: () => this.#prepareMove(),
      nodeName: this.#recorder.nameOf(self),
      cib: () => this.cib,
      isEstablished: () => this.standing?.established === true,
      requestAgent: (request) => this.agents.request(request),
    });
    serveActivity(this.rpc, machine);
    this.rpc.serve("pending", async () => ({ resources: machine.pendingResources, version: versionOf(this.cib) }));
    this.#powerMonitor = createPowerMonitor(this.rpc, machine, this.#recorder, () => powers.readPatiently());
    serveObservations(this.rpc, { ...deps, powers, monitor: this.#powerMonitor });

    this.#unfencing = new UnfencingDevices({
      plugins: deps.plugins,
      cib: () => this.cib,
      isCoordinator: () => this.standing?.primary === true && this.standing.coordinator === deps.self,
      change: (request) => this.change(request),
    });
    this.#demand = new PluginDemand(deps.plugins, { id: self, name: this.#recorder.nameOf(self) });
    this.events.listen({ changed: () => this.#notify((listener) => listener.changed?.()) });
    this.#housekeeping = new Housekeeping({ self, machine, planner, timers: realTimers, onBug });

    this.#driver = new NodeDriver({
      machine,
      perform: (effect) => {
        this.#keepalive.progressed();
        if ("link" in effect) deps.performLinkEffect(effect);
        else this.#perform(effect);
      },
      onBug,
      timers: realTimers,
      clock: runClock,
      mainSilenceMs: deps.mainSilenceMs,
      confirm: (id) => network.post({ type: "confirm", id }),
      onGap: (gapMs) => this.#logStall(gapMs),
    });
    this.#keepalive = new MainThreadKeepalive(network, this.#driver, () => this.#tick());
  }

  start(): void {
    this.#keepPluginsReady();
    this.#driver.start();
    this.#deps.settings.start((input) => this.#driver.input(input));
    this.#deps.network.listen({
      message: (message) => this.#receive(message),
      died: (text) => this.bug(new BugError(`Bug in Systole: the network thread died: ${text}`)),
    });
    this.#keepalive.start();
    this.#powerMonitor.start();
  }

  get cib(): Element {
    return this.#deps.machine.cib;
  }

  get standing(): QuorumState | undefined {
    return this.#deps.machine.standing;
  }

  get stored(): LogSnapshot {
    return this.#deps.machine.stored;
  }

  /** For reading only: inputs go through the driver. */
  get machine(): Omit<NodeMachine, "step"> {
    return this.#deps.machine;
  }

  /** Fence device problems, as seen from this node. */
  get fencingProblems(): readonly string[] {
    return [...this.#deps.machine.fencingProblems, ...this.#powerMonitor.problems];
  }

  get stopping(): boolean {
    return this.#stopping;
  }

  /** Monotonic time since which all actions are held after a stall of the main thread, if they are. */
  get heldSinceMs(): number | undefined {
    return this.#driver.heldSinceMs;
  }

  get longestLagMs(): number {
    return this.#keepalive.longestLagMs;
  }

  /** Resolves when the cluster has decided. Retrying with the same id is safe. */
  change(request: ChangeRequest): Promise<ChangeOutcome> {
    const outcome = this.#changes.wait(request.id);
    this.#driver.input({ type: "change", request });
    return request.edits.some(editsTickets) ? outcome.then((decided) => this.#afterSavingTickets(decided)) : outcome;
  }

  async #afterSavingTickets(outcome: ChangeOutcome): Promise<ChangeOutcome> {
    const reason = outcome.outcome === "done" ? await this.#deps.ticketFile.flush() : undefined;
    return reason === undefined ? outcome : { outcome: "unknown", reason };
  }

  /** Resolves with the coordinator's response. */
  request(request: CoordinatorRequest): Promise<RequestOutcome> {
    const outcome = this.#requests.wait(request.id);
    this.#driver.input({ type: "request", request });
    return outcome;
  }

  /** Sets an attribute of this node. */
  attribute(name: string, value: string | null, dampeningMs = 0, increment?: number): void {
    this.#driver.input({ type: "attribute", name, value, dampeningMs, increment });
    this.#notify((listener) => listener.attribute?.(name, value));
  }

  /** A value that is not in the CIB yet; null for a pending removal. */
  pendingAttribute(name: string, remoteNode?: string): string | null | undefined {
    return this.#deps.machine.pendingAttribute(name, remoteNode);
  }

  /**
   * The operator accepts that acknowledged changes may be lost, so the cluster may start with the stores that are
   * present.
   */
  startOverride(who: string): void {
    this.#recorder.note(
      "start-override",
      `${who} has told this node to start without a majority of intact stores; acknowledged changes may be missing.`,
    );
    this.#driver.input({ type: "start-override" });
  }

  /** Moves resources away, leaves the view and exits. */
  shutdown(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    this.events.changed();
    this.#driver.input({ type: "shutdown" });
  }

  /** Ends without telling the peers. For a node that no peer has admitted. */
  abandon(end: NodeEnd): void {
    this.#ending.now(end);
  }

  /** Resolves when the arbiter has been asked again. Its call has a timeout. */
  async checkArbiter(): Promise<void> {
    this.#driver.input({ type: "check-arbiter" });
    await poll(() => this.stopping || this.machine.arbiter?.isChecking !== true, { intervalMs: 20 });
  }

  /** Passes an observer's finding to the alerts. */
  announce(finding: ForAlerts): void {
    this.#driver.input(finding);
  }

  linkInput(input: LinkInput): void {
    this.#driver.input(input);
  }

  /** Records an event of a plugin, an operator or an observer. */
  emit(event: UntimedEvent & { readonly epochMs?: number }): void {
    try {
      this.#recorder.add({ epochMs: epochMs(), ...event });
    } catch (error) {
      // An essential listener has failed. The caller's fault boundary must not hide that.
      this.bug(error);
    }
  }

  #notify(tell: (listener: ObserverListener) => void): void {
    this.#deps.observers.notify(tell);
  }

  #perform(effect: NodeEffect): void {
    const { network, plugins } = this.#deps;

    switch (effect.type) {
      case "chain":
      case "exclude":
      case "watch":
      case "watchdog":
        network.post(effect);
        break;
      case "send":
        this.#outbox.send(effect.to, effect.message);
        break;
      case "persist":
        this.#persist(effect);
        break;
      case "save-tickets":
        this.#deps.ticketFile.save(effect.snapshot);
        break;
      case "save-fencing-memory":
        this.#saveFencingMemory(effect);
        break;
      case "slot-write":
        this.#inputWhenDone(this.#writeSlot(effect));
        break;
      case "plugin-call":
        this.#inputWhenDone(this.#call(effect), effect.kind === "alert" ? "alerts" : undefined);
        break;
      case "plan":
      case "wake-agents":
        this.#inputWhenDone(this.#respond(effect));
        break;
      case "roster":
        this.#deps.settings.perform(effect);
        break;
      case "devices-in-use":
        plugins.devicesInUse(effect.uses);
        break;
      case "plugin-abort":
        plugins.abort(effect.kind, effect.id, effect.why);
        if (effect.kind === "fence-device") this.#slots.abort(effect.id);
        break;
      case "change-answer":
        this.#changes.resolve(effect.requestId, effect.outcome);
        break;
      case "request-answer":
        this.#requests.resolve(effect.requestId, effect.outcome);
        break;
      case "cib":
        this.#cibChanged(effect.cib);
        break;
      case "standing":
        this.#standingChanged();
        break;
      case "event":
        this.#recorder.add(effect.event);
        break;
      case "panic":
        this.#panic(effect.text);
        break;
      case "leave":
        this.#leave();
        break;
      case "exit":
        this.#outbox.flush();
        this.#ending.request(effect);
        break;
      default:
        this.#passToObservers(effect);
    }
  }

  #passToObservers(effect: NodeEffect): void {
    if (effect.type === "operation-result") this.#notify((listener) => listener.result?.(effect.result));
    if (effect.type === "disturbing-plan") this.#notify((listener) => listener.planned?.(effect));
    if (effect.type === "find-outages") this.#notify((listener) => listener.outagesWanted?.(effect));
    if (effect.type === "find-problems") this.#notify((listener) => listener.problemsWanted?.(effect.id));
    if (effect.type === "save-problems") this.#notify((listener) => listener.problemsChanged?.(effect.entries));
  }

  #cibChanged(cib: Element): void {
    this.#keepPluginsReady();
    this.#housekeeping.changed();
    this.#deps.plugins.trust.lockChanged(cib);
    this.events.changed();
  }

  #standingChanged(): void {
    this.#demand.changed(this.cib, this.standing);
    this.#unfencing.check();
    this.events.changed();
  }

  async #prepareMove(): Promise<void> {
    await Promise.all([this.#demand.prepare(this.cib, runClock.nowMs()), expectBurst()]);
  }

  #keepPluginsReady(): void {
    if (this.#demand.changed(this.cib, this.standing)) this.#unfencing.check();
  }

  #panic(text: string): void {
    this.#deps.log.write("error", text, { code: "panic" });
    rebootNow();
  }

  #leave(): void {
    this.#ending.leaving();
    this.#outbox.flush();
    this.#deps.network.post({ type: "leave" });
  }

  /**
   * Ends the node if a key on shared storage cannot be recorded: the next process would not know of it. A node that
   * knows that it is fenced goes on stopping its services.
   */
  #saveFencingMemory({ memory }: Extract<NodeEffect, { type: "save-fencing-memory" }>): void {
    const text = this.#deps.fencingMemory.save(memory);
    const isNeeded = memory.registrations.length > 0 && (memory.ending ?? memory.cutOff) === undefined;
    if (text !== undefined && isNeeded) this.#ending.now({ code: EXIT.io, text, withServices: false });
  }

  #persist({ id, records }: Extract<NodeEffect, { type: "persist" }>): void {
    const done = this.#keepalive.tickFaster();
    this.#deps.store.persist(records).then(
      () => {
        done();
        this.#driver.input({ type: "persisted", id });
      },
      (error: unknown) => {
        done();
        const code = systemCode(error) || "EIO";
        if (error instanceof SystoleError) this.#ending.diskFailed(error.exitCode);
        this.#driver.input({ type: "persist-failed", id, code, text: errorText(error) });
      },
    );
  }

  async #call(request: PluginCall): Promise<NodeInput> {
    const startedMs = runClock.nowMs();
    const outcome = await outcomeOf(this.#deps.plugins, request, this.#deps.redact);
    if (request.kind === "fence-device") this.#powerMonitor.called(request.call.device.id, outcome.outcome.outcome);
    if (request.kind === "resource-agent" && request.call.intervalMs > 0) {
      const tookMs = runClock.nowMs() - startedMs;
      this.#notify((listener) => listener.monitored?.(request.call.resource, outcome, tookMs));
    }
    return outcome;
  }

  async #writeSlot(order: Extract<NodeEffect, { type: "slot-write" }>): Promise<NodeInput> {
    const problem = await this.#slots.sendReset(order, this.#recorder.nameOf(this.#deps.self));
    return { type: "slot-written", callId: order.callId, ...given({ problem }) };
  }

  async #respond(request: Extract<NodeEffect, { type: "plan" | "wake-agents" }>): Promise<NodeInput> {
    if (request.type === "wake-agents") return await wakeAgents(this.rpc, request, this.standing?.view);

    const { id, cib, nowEpochSeconds } = request;
    return { type: "planned", id, plan: await this.#deps.planner.plan(cib, nowEpochSeconds) };
  }

  /**
   * Passes the result to the node machine. A rejection is a bug: it disables `observer`, if given, or ends the node.
   */
  #inputWhenDone(call: Promise<NodeInput>, observer?: string): void {
    call.then(
      (outcome) => this.#driver.input(outcome),
      (error: unknown) => (observer === undefined ? this.bug(error) : this.#deps.observers.fail(observer, error)),
    );
  }

  #receive(message: NetworkMessage): void {
    this.#keepalive.progressed();

    switch (message.type) {
      case "view":
        this.#driver.input({ type: "view", view: message.view, detectedAfterMs: message.detectedAfterMs });
        break;
      case "deliver":
        this.#inbox.deliver(message.from, message.incarnation, message.bytes);
        break;
      case "roster":
      case "crash-notice":
      case "watched":
      case "watchdog-word":
      case "watchdog-device":
        this.#driver.input(message);
        break;
      case "confirmed":
        this.#driver.confirmed(message.id);
        break;
      case "note":
        this.#recorder.note(message.code, message.text, message.node);
        break;
      case "late":
        // A peer's heartbeats are late, so idle agents are started in case it fails.
        void this.#prepareMove();
        // Or they go to a copy of this machine, which has taken its address. A member takes it back, and a copy is none.
        if ((this.standing?.view.members.length ?? 0) > 1) announceAddresses(message.addresses);
        break;
      case "hung":
        this.#recorder.note(
          "main-hung",
          `The main thread was blocked for ${Math.round(message.silenceMs)} ms, so this node stopped answering the others.`,
        );
        break;
      case "log":
        this.#deps.log.write(message.line.level, message.line.text, { plugin: message.line.plugin });
        break;
      case "gone":
        this.#ending.left();
        break;
    }
  }

  #logStall(gapMs: number): void {
    this.#deps.log.write(
      "warn",
      `The main thread was blocked for ${Math.round(gapMs)} ms. This node does nothing until it knows that it is still a member.`,
      { code: "gap" },
    );
  }

  /** Runs periodically, and first after a stall. */
  #tick(): void {
    const sleptMs = this.#suspends.sleptMs();
    if (sleptMs > 0) {
      const text = `This machine was suspended for ${Math.round(sleptMs)} ms, so the other nodes have replaced it. This node exits before it acts on stale data. Start it again.`;
      this.#ending.now({ code: EXIT.system, text, withServices: false });
      return;
    }
    this.#driver.turn(epochMs());
  }

  /** An invariant is broken: the process exits, and the peers fence this node. */
  bug(error: unknown): void {
    const message = `${stackOf(error)} The node exits now, and its peers fence it. Please report this with the log.`;
    this.#ending.now({ code: EXIT.bug, text: message, withServices: false });
  }

  #halt(end: NodeEnd): void {
    this.#driver.stop();
    this.#keepalive.stop();
    this.#powerMonitor.stop();
    this.#housekeeping.stop();
    this.#deps.onEnd(end);
  }
}
