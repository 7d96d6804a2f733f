// A simulated Systole process: the network thread and the main thread, with a host that performs every effect and
// answers every call once.

import type { Element } from "../kernel/cib/element.ts";
import { Driver } from "../kernel/driver.ts";
import type { KernelInitial } from "../kernel/kernel.ts";
import type { Datagram } from "../kernel/membership/datagram.ts";
import type { BackendView } from "../kernel/membership/ring.ts";
import type { Incarnation, NodeId, View } from "../kernel/membership/view.ts";
import { createMembershipWorker, type WorkerEffect, type WorkerInput } from "../kernel/membership-worker.ts";
import type { QuorumState } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { FEATURE_LEVEL } from "../kernel/release.ts";
import { RunClock } from "../kernel/run-clock.ts";
import type { WatchdogOrder } from "../kernel/watchdog/types.ts";
import { runToCompletion } from "../model/steps.ts";
import { findOutages } from "../services/alerts/outages.ts";
import type { AgentCall, AlertCall, PluginCall, PluginCalls } from "../services/calls.ts";
import { committedVoters } from "../services/controller/voters.ts";
import type { Message, NodeEffect, NodeInput, PlanRequest } from "../services/messages.ts";
import { NodeDriver } from "../services/node-driver.ts";
import type { LinkEffect } from "../services/remote/contract.ts";
import { schedule } from "../services/scheduler/mod.ts";
import { baseName, type SimEnvironment, type SimMachine, type SimNode } from "./environment.ts";
import { md5Hex } from "./hashes.ts";
import type { Actor, ProcessFacts } from "./observations.ts";
import { OwnerLinks } from "./owner-links.ts";
import { describeBug, ProcessExited } from "./process-end.ts";
import { Thread } from "./thread.ts";
import { timersOf } from "./timers.ts";

/** Probability that the scheduler thread fails. */
const FAILED_PLANS = 0.02;

export class Process implements ProcessFacts {
  readonly incarnation: Incarnation;
  /** The node's state machine, which runs on the main thread. */
  readonly brain: SimNode;
  readonly networkThread: Thread;
  readonly mainThread: Thread;
  view: View | undefined;
  standing: QuorumState | undefined;
  cib: Element | undefined;
  /** Whether its last established view was primary. */
  wasPrimary = false;
  isAskedToStop = false;
  exitCode: number | undefined;
  /** Crashes the process after this many more effects. */
  effectsUntilCrash: number | undefined;
  readonly #environment: SimEnvironment;
  readonly #computer: SimMachine;
  readonly #actor: Actor;
  readonly #worker: Driver<WorkerInput, WorkerEffect>;
  readonly #main: NodeDriver;
  readonly #links: OwnerLinks;
  #stoppedAtMs: number | undefined;
  #runningSinceMs: number;
  #leaving = false;
  #isIdle = true;
  #readsSlot = false;
  #hasOpenedWatchdog = false;

  constructor(environment: SimEnvironment, computer: SimMachine, incarnation: Incarnation, initial: KernelInitial) {
    this.#environment = environment;
    this.#computer = computer;
    this.#actor = { node: computer, incarnation };
    this.incarnation = incarnation;
    this.#runningSinceMs = environment.queue.nowMs;

    const { dials, queue } = environment;
    this.networkThread = new Thread(queue, dials.threadDelayMs);
    this.mainThread = new Thread(queue, dials.threadDelayMs);
    this.#links = new OwnerLinks(environment.links, computer, (input) => this.input(input));
    const brain = environment.createNode(computer, incarnation, initial);
    this.brain = brain;

    const random = computer.random.fork(`timers-${incarnation}`);
    this.#worker = new Driver({
      machine: createMembershipWorker({
        self: computer.id,
        incarnation,
        featureLevel: FEATURE_LEVEL,
        peers:
          computer.settings?.peers ??
          environment.nodes.filter((node) => node.id !== computer.id).map((node) => node.id),
        links: dials.network.links,
        heartbeatIntervalMs: dials.heartbeatIntervalMs,
        detectionTimeoutMs: dials.detectionTimeoutMs,
        mainSilenceMs: dials.mainSilenceMs,
        fragmentBytes: environment.wire?.fragmentBytes ?? dials.fragmentBytes,
        chain: brain.chain,
        votes: committedVoters(initial.cib),
        backendViews: dials.rings !== undefined,
      }),
      perform: (effect, atMs) => {
        this.#countEffect();
        this.#performWorkerEffect(effect, atMs);
      },
      onBug: (error) => this.#failed(error),
      timers: timersOf(queue, computer.clock, random, this.networkThread),
      longestExcuseMs: dials.heartbeatIntervalMs,
    });

    const timers = timersOf(queue, computer.clock, random, this.mainThread);
    this.#main = new NodeDriver({
      machine: brain,
      perform: (effect) => {
        this.#countEffect();
        this.#perform(effect);
      },
      onBug: (error) => this.#failed(error),
      timers,
      clock: new RunClock(timers.nowMs),
      mainSilenceMs: dials.mainSilenceMs,
      confirm: (id) => this.networkThread.post(() => this.#worker.input({ type: "confirm", id })),
      onGap: (gapMs) => environment.note(computer.name, `held after a gap of ${Math.round(gapMs)} ms`),
    });
  }

  get ended(): boolean {
    return this.mainThread.ended;
  }

  get runningSinceMs(): number | undefined {
    return this.#stoppedAtMs === undefined ? this.#runningSinceMs : undefined;
  }

  start(): void {
    this.#main.start();
    this.#turn();
    this.#worker.wake();
  }

  receive(from: NodeId, link: number, datagram: Datagram): void {
    const input: WorkerInput = { type: "datagram", from, link, datagram };
    if (this.networkThread.isFree) this.#worker.input(input);
    else this.networkThread.receive(() => this.#worker.input(input));
  }

  setPeers(peers: readonly NodeId[]): void {
    this.networkThread.post(() => this.#worker.input({ type: "peers", peers }));
  }

  setBackendView(view: BackendView): void {
    this.networkThread.run(() => this.#worker.input({ type: "backend-view", view }));
  }

  /** Delivers an external input to the main thread. */
  input(input: NodeInput): void {
    this.isAskedToStop ||= input.type === "shutdown";
    if (this.mainThread.isFree) this.#main.input(input);
    else this.mainThread.run(() => this.#main.input(input));
  }

  /** Simulates SIGSTOP or a hung main thread. Returns a function that resumes. */
  stop(threads: "all" | "main"): () => void {
    const stopped = threads === "all" ? [this.networkThread, this.mainThread] : [this.mainThread];
    for (const thread of stopped) thread.stop();
    this.#stoppedAtMs = this.#environment.queue.nowMs;
    return () => {
      for (const thread of stopped) thread.resume();
      if (this.mainThread.stopped || this.networkThread.stopped) return;
      this.#stoppedAtMs = undefined;
      this.#runningSinceMs = this.#environment.queue.nowMs;
    };
  }

  end(): void {
    this.#main.stop();
    this.#worker.stop();
    this.networkThread.end();
    this.mainThread.end();
    this.#links.closeAll();
  }

  /** The main thread's regular sign of life (node-driver.ts). After a pause of any length, it runs only once. */
  #turn(): void {
    this.mainThread.run(() => {
      this.#main.expectTurn(this.#main.turnIntervalMs);
      this.networkThread.post(() => this.#worker.input({ type: "alive" }));
      this.#main.turn(this.#computer.clock.epochMs(this.#environment.queue.nowMs));
      this.#environment.queue.after(this.#main.turnIntervalMs, () => this.#turn());
    });
  }

  /** An exception is a bug in Systole: it is reported, and the process dies. */
  #failed(error: unknown): void {
    if (error instanceof ProcessExited) return;
    this.#environment.violation("assertion", `${this.#computer.name}: ${describeBug(error)}`);
    this.#computer.processEnds(false, "a bug");
  }

  #countEffect(): void {
    if (this.ended) throw new ProcessExited();
    if (this.effectsUntilCrash === undefined) return;
    this.effectsUntilCrash -= 1;
    if (this.effectsUntilCrash >= 0) return;
    this.#computer.processEnds(false, "killed between two effects");
    throw new ProcessExited();
  }

  #performWorkerEffect(effect: WorkerEffect, atMs: number): void {
    const { network, codec, wire } = this.#environment;
    switch (effect.type) {
      case "send":
        network.send(this.#computer.id, effect.to, effect.link, wire?.datagram(effect.datagram) ?? effect.datagram);
        return;
      case "view":
        this.#newView(effect.view, effect.lastHeardMs, atMs);
        return;
      case "deliver": {
        const { from, incarnation } = effect;
        const message = codec.unwrap(effect.bytes);
        this.mainThread.post(() => this.#main.input({ type: "message", from, incarnation, message }));
        return;
      }
      case "note":
        this.#environment.note(this.#computer.name, `pulse ${effect.code}: ${effect.text}`);
        return;
      case "watched":
        this.mainThread.post(() => this.#main.input(effect));
        return;
      case "late":
        return;
      case "hung":
        this.#environment.note(
          this.#computer.name,
          `pulse: the main thread has been silent for ${effect.silenceMs} ms`,
        );
        return;
      case "confirmed":
        this.mainThread.post(() => this.#main.confirmed(effect.id));
        return;
      case "feed":
        this.#computer.watchdog?.feed();
        return;
      case "watchdog":
        this.mainThread.post(() => this.#main.input({ ...effect, type: "watchdog-word" }));
        return;
      case "gone":
        this.#disarm();
        this.#computer.processEnds(true, "left the cluster");
        return;
    }
  }

  #newView(view: View, lastHeardMs: Readonly<Record<string, number>>, atMs: number): void {
    this.view = view;
    const detectedAfterMs: Record<string, number> = {};
    for (const [id, seenMs] of Object.entries(lastHeardMs)) detectedAfterMs[id] = Math.max(0, atMs - seenMs);
    this.#environment.observe({ seen: "view", ...this.#actor, view });
    this.mainThread.post(() => this.#main.input({ type: "view", view, detectedAfterMs }));
  }

  #perform(effect: NodeEffect): void {
    switch (effect.type) {
      case "send":
        this.#submit(effect.to, effect.message);
        return;
      case "persist":
        this.#persist(effect.id, effect.records);
        return;
      case "chain":
      case "exclude":
      case "watch":
        this.networkThread.post(() => this.#worker.input(effect));
        return;
      case "watchdog":
      case "slot-write":
      case "panic":
      case "save-fencing-memory":
        this.#actOnMachine(effect);
        return;
      case "plugin-call":
        this.#callPlugin(effect);
        return;
      case "plugin-abort":
        // A fence device call cannot be aborted; its outcome still arrives.
        if (effect.kind === "resource-agent") this.#computer.agents.abort(effect.id);
        else if (effect.kind === "alert") this.#computer.sinks?.abort(effect.id, effect.why);
        return;
      case "link-dial":
      case "link-attached":
      case "link-send":
      case "link-close":
        this.#useLink(effect);
        return;
      case "change-answer":
      case "request-answer":
      case "cib":
      case "standing":
      case "event":
        this.#publish(effect);
        return;
      case "plan":
        this.#plan(effect);
        return;
      case "roster":
        if (effect.order !== "use-votes") this.#computer.settings?.perform(effect);
        else this.networkThread.post(() => this.#worker.input({ type: "votes", votes: effect.votes }));
        return;
      case "save-tickets":
        this.#computer.saveTickets?.(effect.snapshot);
        return;
      case "find-outages":
        this.input({ type: "outages", cib: effect.cib, outages: runToCompletion(findOutages(effect)) });
        return;
      case "save-problems":
        this.#computer.saveProblems?.(effect.entries);
        return;
      case "find-problems":
        this.#computer.findProblems?.((findings) => this.input({ type: "problems", id: effect.id, ...findings }));
        return;
      case "disturbing-plan":
        return;
      case "leave":
        this.#leaving = true;
        this.networkThread.post(() => this.#worker.input({ type: "leave" }));
        return;
      case "exit":
        this.#exit(effect);
        return;
    }
  }

  #publish(
    effect: Extract<NodeEffect, { type: "change-answer" | "request-answer" | "cib" | "standing" | "event" }>,
  ): void {
    const environment = this.#environment;
    switch (effect.type) {
      case "change-answer":
        environment.operators.answered(effect.requestId, effect.outcome);
        return;
      case "request-answer":
        environment.note(this.#computer.name, `request ${effect.requestId}: ${JSON.stringify(effect.outcome)}`);
        environment.operators.requestAnswered?.(effect.requestId, effect.outcome);
        return;
      case "cib":
        this.cib = effect.cib;
        environment.observe({ seen: "cib", ...this.#actor, cib: effect.cib });
        this.#observeCommitted();
        return;
      case "standing":
        this.standing = effect.standing;
        if (effect.standing.established) this.wasPrimary = effect.standing.primary;
        environment.observe({ seen: "standing", ...this.#actor, standing: effect.standing });
        this.#observeCommitted();
        return;
      case "event":
        environment.note(this.#computer.name, `${effect.event.kind} ${effect.event.code}: ${effect.event.text}`);
        environment.observe({ seen: "event", ...this.#actor, event: effect.event });
        return;
    }
  }

  #useLink(effect: LinkEffect): void {
    if (effect.type === "link-send" && effect.message.type === "call") {
      this.#environment.observe({ seen: "link-call", ...this.#actor, call: effect.message.call });
    }
    this.#links.perform(effect);
  }

  #actOnMachine(
    effect: Extract<NodeEffect, { type: "watchdog" | "slot-write" | "panic" | "save-fencing-memory" }>,
  ): void {
    const { name } = this.#computer;
    switch (effect.type) {
      case "watchdog":
        // The network thread gets this order before any later one to stop.
        this.#isIdle = effect.terms?.idle !== false;
        this.networkThread.post(() => this.#applyWatchdogOrder(effect));
        return;
      case "slot-write":
        this.#environment.slots?.write(name, effect, (problem) =>
          this.input({ type: "slot-written", callId: effect.callId, ...given({ problem }) }),
        );
        return;
      case "save-fencing-memory":
        this.#computer.saveFencingMemory?.(effect.memory);
        return;
      case "panic":
        this.#environment.note(name, effect.text);
        this.#computer.switchPower("off", "by itself");
        this.#computer.switchPower("on", "again");
        return;
    }
  }

  #exit({ code, text, withServices }: Extract<NodeEffect, { type: "exit" }>): void {
    this.#environment.note(this.#computer.name, `exit ${code}: ${text}`);
    this.exitCode = code;
    if (withServices === true) this.#computer.agents.killed();
    if (code === 0 && this.#isIdle) this.#disarm();
    // During a leave, the network thread ends the process.
    if (!this.#leaving) this.#computer.processEnds(false, text);
  }

  #plan({ id, cib, nowEpochSeconds }: PlanRequest): void {
    const { random } = this.#computer;
    const tookMs = random.exponential(this.#environment.dials.planAsideMs ?? 0);
    const plan = random.chance(FAILED_PLANS) ? undefined : { ...schedule(cib, { nowEpochSeconds, md5Hex }), tookMs };
    this.#environment.queue.after(tookMs, () => this.input({ type: "planned", id, plan }));
  }

  /** Reads this node's slot on the shared SBD disk once a second, as in production. */
  #readSlot(): void {
    const beganMs = this.#computer.clock.monotonicMs(this.#environment.queue.nowMs);
    this.#environment.slots?.read(this.#computer.name, (isResetRequested) => {
      this.networkThread.run(() => this.#worker.input({ type: "slot", beganMs, isResetRequested }));
    });
    this.#environment.queue.after(1_000, () => {
      if (!this.ended) this.#readSlot();
    });
  }

  #applyWatchdogOrder({ terms, timeoutMs }: WatchdogOrder): void {
    const { watchdog } = this.#computer;
    if (watchdog === undefined) return;
    if (terms === undefined) {
      this.#disarm();
      return;
    }
    if (terms.disk !== undefined && !this.#readsSlot) {
      this.#readsSlot = true;
      if (terms.isInherited !== true) this.#environment.slots?.clear(this.#computer.name, this.incarnation);
      this.#readSlot();
    }
    // To open the device feeds it, also if an earlier process has armed it.
    if (!watchdog.isArmed || !this.#hasOpenedWatchdog) watchdog.arm(timeoutMs);
    this.#hasOpenedWatchdog = true;
    this.mainThread.post(() => this.#main.input({ type: "watchdog-device", device: { timeoutMs } }));
    this.#worker.input({ type: "watchdog", terms, timeoutMs });
  }

  #disarm(): void {
    if (this.#hasOpenedWatchdog) this.#computer.watchdog?.disarm();
  }

  #callPlugin(effect: PluginCall): void {
    switch (effect.kind) {
      case "resource-agent":
        this.#callAgent(effect.call);
        return;
      case "fence-device":
        this.#environment.callDevice(this.#computer, effect.call, (outcome) =>
          this.input({ type: "plugin-outcome", kind: effect.kind, id: effect.call.id, outcome }),
        );
        return;
      case "alert":
        this.#callSink(effect.call);
        return;
      case "arbiter":
        this.#callArbiter(effect.call);
        return;
    }
  }

  #callAgent(call: AgentCall): void {
    const resource = baseName(call.resource.id);
    this.#computer.agents.perform(call, (outcome) => {
      this.#environment.observe({ seen: "agent-answer", ...this.#actor, resource, call, outcome });
      this.input({ type: "plugin-outcome", kind: "resource-agent", id: call.id, outcome });
    });
  }

  #callSink(call: AlertCall): void {
    const { sinks } = this.#computer;
    this.#environment.observe({
      seen: "alert-call",
      ...this.#actor,
      call,
      others: sinks?.underWay(call.sink.id) ?? [],
    });
    sinks?.perform(call, (outcome) => {
      this.#environment.observe({ seen: "alert-answer", ...this.#actor, call, outcome });
      this.input({ type: "plugin-outcome", kind: "alert", id: call.id, outcome });
    });
  }

  #callArbiter(call: PluginCalls["arbiter"]["call"]): void {
    const { id, timeoutMs } = call;
    const { arbiter } = this.#environment;
    const { name } = this.#computer;
    const detail = call.verb === "read" ? "" : ` ${call.text.trim()}`;
    this.#environment.note(name, `arbiter ${id}: ${call.verb}${detail}`);
    arbiter?.perform(this.#computer.id, call, timeoutMs, (outcome) => {
      this.#environment.note(name, `arbiter ${id}: ${JSON.stringify(outcome)}`);
      this.input({ type: "plugin-outcome", kind: "arbiter", id, outcome });
    });
  }

  #observeCommitted(): void {
    const { cib, standing, incarnation } = this;
    if (cib === undefined || !standing?.established || !standing.primary) return;
    this.#environment.observe({ seen: "committed", node: this.#computer, incarnation, cib });
  }

  #submit(to: NodeId, message: Message): void {
    this.#environment.observe({ seen: "send", ...this.#actor, to, message });
    const bytes = this.#environment.codec.wrap(message);
    this.networkThread.post(() => this.#worker.input({ type: "submit", to, bytes }));
  }

  #persist(id: number, records: Parameters<SimMachine["disk"]["persist"]>[0]): void {
    this.#environment.observe({ seen: "persisting", ...this.#actor, records });
    this.#computer.disk.persist(records, (result) => {
      if (this.ended) return;
      if (!result.ok) {
        this.input({ type: "persist-failed", id, code: result.code, text: result.text });
        return;
      }
      this.#environment.observe({ seen: "persisted", ...this.#actor, records });
      this.input({ type: "persisted", id });
    });
  }
}
