// The running node on the main thread: drives the node machine, and performs its effects on the network thread, the store, plugins and the log.
// Every expected failure returns to the machine as an input. A bug exits the process.

import { BugError } from "../kernel/assert.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { NodeId } from "../kernel/membership/view.ts";
import type { ChangeOutcome, ChangeRequest, LogSnapshot, Standing } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { epochMs, runClock, SuspendDetector } from "../os/clock.ts";
import { EXIT, errorText, SystoleError, systemCode } from "../os/errors.ts";
import { logFailedRequest } from "../os/log.ts";
import { rebootNow } from "../os/panic.ts";
import { realTimers } from "../os/timers.ts";
import { Waiters } from "../os/waiters.ts";
import { resourcesOf, usedPlugins } from "../plugin-host/catalogue/used.ts";
import { outcomeOf } from "../plugin-host/outcome.ts";
import type { PluginHost } from "../plugin-host/types.ts";
import { createMessageCodec } from "../protocol/codec-message.ts";
import type { ArbiterStatus } from "../services/arbiter/arbiter-watch.ts";
import type { PluginCall } from "../services/calls.ts";
import type { FenceRecord } from "../services/fencer/fencer.ts";
import type {
  ClusterEvent,
  CoordinatorRequest,
  NodeEffect,
  NodeInput,
  PlanWish,
  RequestOutcome,
} from "../services/messages.ts";
import type { NodeMachine, OperationInFlight } from "../services/node.ts";
import { NodeDriver } from "../services/node-driver.ts";
import { AgentLink } from "./agent-link.ts";
import type { NodeSettings } from "./config/node-settings.ts";
import { EventLog } from "./events/event-log.ts";
import { NodeEvents, type NodeEventsParts } from "./events/node-events.ts";
import { powerReader } from "./fencing/power-check.ts";
import { type PowerWatch, powerWatchOf } from "./fencing/power-monitor.ts";
import { sendReset } from "./fencing/sbd-disk.ts";
import { UnfencingDevices } from "./fencing/unfencing-devices.ts";
import { Inbox } from "./network/inbox.ts";
import { PulseWatch } from "./network/main-thread-keepalive.ts";
import { Outbox, type OutboxOptions } from "./network/outbox.ts";
import { tellPulse } from "./network/worker-effects.ts";
import type { PulseLink, PulseMessage } from "./network/worker-link.ts";
import { PlanCauses } from "./planner/causes.ts";
import type { Planner } from "./planner/planner.ts";
import { Readiness } from "./planner/readiness.ts";
import { bundleFetcher } from "./rpc/bundles.ts";
import { PeerRpc } from "./rpc/peer-rpc.ts";
import { type RpcServiceDeps, serveAll } from "./rpc/services.ts";
import { Statistics } from "./statistics.ts";
import type { Store } from "./store/store.ts";

export interface NodeParts extends NodeEventsParts, Pick<RpcServiceDeps, "nodeReport" | "checkHealth"> {
  readonly machine: NodeMachine;
  readonly pulse: PulseLink;
  readonly store: Store;
  readonly plugins: PluginHost;
  readonly planner: Planner;
  readonly version: string;
  readonly settings: Pick<NodeSettings, "start" | "perform" | "take">;
  readonly self: NodeId;
  readonly mainSilenceMs: number;
  /** Called once everything here has stopped. The process must exit with this code. */
  readonly onEnd: (end: NodeEnd) => void;
}

export interface NodeEnd {
  readonly code: number;
  readonly text: string;
  /** Also kill the processes that the node has started. */
  readonly withServices: boolean;
}

export class NodeHost {
  readonly events = new EventLog();
  readonly statistics = new Statistics();
  readonly #parts: NodeParts;
  readonly #driver: NodeDriver;
  readonly #inbox: Inbox;
  readonly #outbox: Outbox;
  readonly rpc: PeerRpc;
  readonly fetchBundle: ReturnType<typeof bundleFetcher>;
  readonly #powerWatch: PowerWatch;
  readonly #unfencing: UnfencingDevices;
  readonly #causes: PlanCauses;
  readonly #readiness: Readiness;
  readonly #told: NodeEvents;
  readonly #watch: PulseWatch;
  readonly #changes = new Waiters<ChangeOutcome>();
  readonly #requests = new Waiters<RequestOutcome>();
  readonly agents = new AgentLink((input) => this.#driver.input(input), this.#requests);
  readonly #suspends = new SuspendDetector();
  #stopping = false;
  #leaving = false;
  #last: NodeEnd | undefined;
  #ended = false;
  /** The resources section whose plugins are kept running. */
  #resources: Element | undefined;
  /** The exit code to use after a disk failure. */
  #diskExit: number | undefined;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    const { machine, pulse, planner, self } = parts;
    const onBug = (error: unknown) => this.bug(error);
    this.#told = new NodeEvents(parts, this.events);
    const submit: OutboxOptions["submit"] = (messages) => pulse.submit(messages);
    const codec = createMessageCodec();
    this.#outbox = new Outbox({ codec, submit, timers: realTimers, machine });
    this.rpc = new PeerRpc({
      self,
      send: (to, message) => this.#outbox.send(to, message),
      members: () => this.standing?.view.members ?? [],
      onError: (request, error) => logFailedRequest(parts.log, request, error),
    });
    const input = (received: NodeInput) => this.#driver.input(received);
    this.#inbox = new Inbox({ codec, rpc: this.rpc, events: this.#told, input, onBug });
    this.fetchBundle = bundleFetcher(this.rpc);
    const readPowers = powerReader(parts, () => this.cib);
    serveAll(this.rpc, {
      ...parts,
      readPowers,
      cib: () => this.cib,
      recentPlans: () => this.#causes.latest,
      requestAgent: (request) => this.agents.ask(request),
    });
    this.#powerWatch = powerWatchOf(self, machine, this.#told, readPowers);
    this.#unfencing = new UnfencingDevices({
      plugins: parts.plugins,
      cib: () => this.cib,
      isMine: () => this.standing?.primary === true && this.standing.coordinator === parts.self,
      change: (request) => this.change(request),
    });
    this.#causes = new PlanCauses({ planner, tell: (event) => this.#told.add(event), onBug });
    this.#readiness = new Readiness({ self, machine, planner, timers: realTimers, onBug });
    this.#driver = new NodeDriver({
      machine,
      perform: (effect) => this.#perform(effect),
      onBug,
      timers: realTimers,
      clock: runClock,
      mainSilenceMs: parts.mainSilenceMs,
      confirm: (id) => pulse.confirm(id),
      onGap: (gapMs) => this.#gap(gapMs),
    });
    this.#watch = new PulseWatch(pulse, this.#driver, () => this.#turn());
  }

  start(): void {
    this.#keepPluginsReady();
    this.#driver.start();
    this.#parts.settings.start((input) => this.#driver.input(input));
    this.#parts.pulse.listen({
      message: (message) => this.#hear(message),
      died: (text) => this.bug(new BugError(`Bug in Systole: the pulse died: ${text}`)),
    });
    this.#watch.start();
    this.#powerWatch.start();
  }

  get cib(): Element {
    return this.#parts.machine.cib;
  }

  get standing(): Standing | undefined {
    return this.#parts.machine.standing;
  }

  get stored(): LogSnapshot {
    return this.#parts.machine.stored;
  }

  /** The running transition, on the coordinator. */
  get transition(): NodeMachine["transition"] {
    return this.#parts.machine.transition;
  }

  get operations(): readonly OperationInFlight[] {
    return this.#parts.machine.inFlight;
  }

  get arbiter(): ArbiterStatus | undefined {
    return this.#parts.machine.arbiter;
  }

  get alertProblems(): readonly string[] {
    return this.#parts.machine.alertProblems;
  }

  /** Fence device problems, as seen from this node. */
  get fencingProblems(): readonly string[] {
    return [...this.#parts.machine.fencingProblems, ...this.#powerWatch.problems];
  }

  get fencingHistory(): readonly FenceRecord[] {
    return this.#parts.machine.fencingHistory;
  }

  get stopping(): boolean {
    return this.#stopping;
  }

  /** Monotonic time since which all actions are held after a stall of the main thread, if they are. */
  get heldSinceMs(): number | undefined {
    return this.#driver.heldSinceMs;
  }

  get longestLagMs(): number {
    return this.#watch.longestLagMs;
  }

  /** Resolves when the cluster has decided. Retrying with the same id is safe. */
  change(request: ChangeRequest): Promise<ChangeOutcome> {
    const answer = this.#changes.wait(request.id);
    this.#driver.input({ type: "change", request });
    return answer;
  }

  /** Resolves with the coordinator's response. */
  request(request: CoordinatorRequest): Promise<RequestOutcome> {
    const answer = this.#requests.wait(request.id);
    this.#driver.input({ type: "request", request });
    return answer;
  }

  /** Sets an attribute of this node. */
  attribute(name: string, value: string | null, dampeningMs = 0): void {
    this.#driver.input({ type: "attribute", name, value, dampeningMs });
  }

  /** A value that is not in the CIB yet; null for a pending removal. */
  pendingAttribute(name: string): string | null | undefined {
    return this.#parts.machine.pendingAttribute(name);
  }

  /** The operator accepts that acknowledged changes may be lost, so the cluster may start with the stores that are present. */
  startOverride(who: string): void {
    this.#told.note(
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

  /** Records an event of a plugin or an operator. */
  tell(event: Omit<ClusterEvent, "epochMs">): void {
    this.#told.add({ ...event, epochMs: epochMs() });
  }

  #perform(effect: NodeEffect): void {
    const { pulse, plugins } = this.#parts;
    if (tellPulse(pulse, effect)) return;
    switch (effect.type) {
      case "send":
        this.#outbox.send(effect.to, effect.message);
        break;
      case "persist":
        this.#persist(effect);
        break;
      case "slot-write":
        void sendReset(effect, this.#told.nameOf(this.#parts.self)).then((problem) =>
          this.#driver.input({ type: "slot-written", callId: effect.callId, ...given({ problem }) }),
        );
        break;
      case "plugin-call":
        this.#report(this.#call(effect));
        break;
      case "operation-result":
        this.statistics.addResult(effect.result);
        break;
      case "plan":
        this.#report(this.#planned(effect));
        break;
      case "roster":
        this.#parts.settings.perform(effect);
        break;
      case "devices-in-use":
        plugins.devicesInUse(effect.uses);
        break;
      case "plugin-abort":
        plugins.abort(effect.kind, effect.id, effect.why);
        break;
      case "change-answer":
        this.#changes.answer(effect.requestId, effect.outcome);
        break;
      case "request-answer":
        this.#requests.answer(effect.requestId, effect.outcome);
        break;
      case "cib":
        this.#keepPluginsReady();
        this.#readiness.changed();
        plugins.trust.lockChanged(effect.cib);
        this.events.changed();
        break;
      case "standing":
        this.#unfencing.look();
        this.events.changed();
        break;
      case "event":
        this.#told.add(effect.event);
        break;
      case "disturbing-plan":
        this.#causes.add(effect);
        break;
      case "panic":
        this.#parts.log.write("error", effect.text, { code: "panic" });
        rebootNow();
        break;
      case "leave":
        this.#leaving = true;
        this.#outbox.flush();
        pulse.leave();
        break;
      case "exit":
        this.#outbox.flush();
        this.#exit(effect);
        break;
    }
  }

  #keepPluginsReady(): void {
    const resources = resourcesOf(this.cib);
    if (resources === undefined || resources === this.#resources) return;
    this.#resources = resources;
    this.#parts.plugins.keepReady(usedPlugins(resources));
    this.#unfencing.look();
  }

  #persist({ id, records }: Extract<NodeEffect, { type: "persist" }>): void {
    const done = this.#watch.attend();
    this.#parts.store.persist(records).then(
      () => {
        done();
        this.#driver.input({ type: "persisted", id });
      },
      (error: unknown) => {
        done();
        const code = systemCode(error) || "EIO";
        if (error instanceof SystoleError) this.#diskExit = error.exitCode;
        this.#driver.input({ type: "persist-failed", id, code, text: errorText(error) });
      },
    );
  }

  async #call(asked: PluginCall): Promise<NodeInput> {
    const startedMs = runClock.nowMs();
    const answer = await outcomeOf(this.#parts.plugins, asked, this.#parts.redact);
    if (asked.kind === "fence-device") this.#powerWatch.called(asked.call.device.id, answer.outcome.outcome);
    if (asked.kind === "resource-agent" && asked.call.intervalMs > 0)
      this.statistics.add(asked.call.resource, "monitor", runClock.nowMs() - startedMs);
    return answer;
  }

  async #planned({ id, cib, nowEpochSeconds }: PlanWish): Promise<NodeInput> {
    return { type: "planned", id, plan: await this.#parts.planner.plan(cib, nowEpochSeconds) };
  }

  /** A rejection is a bug: the plugin host and the planner always resolve. */
  #report(call: Promise<NodeInput>): void {
    call.then(
      (outcome) => this.#driver.input(outcome),
      (error: unknown) => this.bug(error),
    );
  }

  #hear(message: PulseMessage): void {
    switch (message.type) {
      case "view":
        this.#driver.input({ type: "view", view: message.view, detectedAfterMs: message.detectedAfterMs });
        break;
      case "deliver":
        this.#inbox.deliver(message.from, message.incarnation, message.bytes);
        break;
      case "roster":
      case "watched":
      case "watchdog-word":
      case "watchdog-device":
        this.#driver.input(message);
        break;
      case "confirmed":
        this.#driver.confirmed(message.id);
        break;
      case "note":
        this.#told.note(message.code, message.text, message.node);
        break;
      case "hung":
        this.#told.note(
          "main-hung",
          `The main thread was blocked for ${Math.round(message.silenceMs)} ms, so this node stopped answering the others.`,
        );
        break;
      case "log":
        this.#parts.log.write(message.line.level, message.line.text, { plugin: message.line.plugin });
        break;
      case "gone":
        this.#end(this.#last ?? { code: EXIT.ok, text: "This node has left the cluster.", withServices: false });
        break;
    }
  }

  #gap(gapMs: number): void {
    this.#parts.log.write(
      "warn",
      `The main thread was blocked for ${Math.round(gapMs)} ms. This node does nothing until it knows that it is still a member.`,
      { code: "gap" },
    );
  }

  /** Runs periodically, and first after a stall. */
  #turn(): void {
    const sleptMs = this.#suspends.sleptMs();
    if (sleptMs > 0) {
      const text = `This machine was suspended for ${Math.round(sleptMs)} ms, so the other nodes have replaced it. This node ends before it does anything with old data. Start it again.`;
      this.#end({ code: EXIT.system, text, withServices: false });
      return;
    }
    this.#driver.turn(epochMs());
  }

  /** An invariant is broken: the process exits, and the peers fence this node. */
  bug(error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    const said = `${text} The node ends now, and its peers fence it. Please report this with the log.`;
    this.#end({ code: EXIT.bug, text: said, withServices: false });
  }

  /** Gives the peers time to receive a leave message. Without it they would wait for the detection timeout, and fence this node. */
  #exit({ code, text, withServices = false, lingerMs = 0 }: Extract<NodeEffect, { type: "exit" }>): void {
    const end = { code: code === EXIT.ok ? EXIT.ok : (this.#diskExit ?? code), text, withServices };
    this.#last = end;
    const waitMs = this.#leaving ? FAREWELL_TIMEOUT_MS : lingerMs;
    if (waitMs > 0) setTimeout(() => this.#end(end), waitMs);
    else this.#end(end);
  }

  #end(end: NodeEnd): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#driver.stop();
    this.#watch.stop();
    this.#powerWatch.stop();
    this.#causes.stop();
    this.#readiness.stop();
    this.#parts.onEnd(end);
  }
}

/** The network thread stops waiting for acknowledgements of its leave message long before. */
const FAREWELL_TIMEOUT_MS = 5_000;
