// The plugin host of one machine. It drives the product's dispatcher, with the product's start records, and runs the
// simulated agents.

import { given } from "../../../runtime/kernel/objects.ts";
import type { AgentCall, AgentOutcome, ResourceIdentity } from "../../../runtime/services/calls.ts";
import { isNative } from "../../../runtime/services/executor/ocf.ts";
import { type Dispatch, Dispatcher } from "../../../runtime/services/start-records/dispatcher.ts";
import {
  type Attempt,
  type Invocation,
  OMITTED,
  type SecretQuery,
  type SecretReading,
} from "../../../runtime/services/start-records/invocation.ts";
import {
  type RecordStorage,
  type StartRecord,
  StartRecords,
  secretKey,
} from "../../../runtime/services/start-records/records.ts";
import { type AgentHost, baseName } from "../../../runtime/sim/environment.ts";
import type { EventQueue } from "../../../runtime/sim/queue.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import type { Agents } from "./agents.ts";
import { serviceOf } from "./definitions.ts";
import type { Services } from "./services.ts";

/** Time from the abort of a hanging call to its end: the host's kill after the grace period. */
const KILL_GRACE_MS = 50;
/** No secret is rotated here. */
const REVISION = "1";

interface RunningCall {
  readonly call: AgentCall;
  readonly dispatch: Dispatch;
  readonly respond: (outcome: AgentOutcome) => void;
  /** `abandoned`: Systole has ended, and its agent runs on. */
  phase: "running" | "abandoned" | "ended";
}

/** What ends with Systole's process. */
interface Memory {
  readonly records: StartRecords;
  readonly dispatcher: Dispatcher;
  /** The resources whose secret has a last value. */
  readonly secrets: Set<string>;
  /** The resources with a stop since their last start. */
  readonly stopping: Set<string>;
  /** The resources that an earlier process has recorded, until a monitor of this one has answered. */
  readonly unprobed: Set<string>;
}

export interface HostParts {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly services: Services;
  readonly agents: Agents;
  /** `others`: the unfinished calls for the same resource. */
  onCall(call: AgentCall, others: readonly AgentCall[]): void;
  /** An agent has failed to stop a service, to show that it is stopped, or to tell its state after a restart. */
  onFailedStop(why: string): void;
}

export class SimulatedHost implements AgentHost {
  readonly #parts: HostParts;
  readonly #storage = memoryStorage();
  readonly #calls = new Map<number, RunningCall>();
  readonly #abandoned = new Set<RunningCall>();
  #memory: Memory;
  /** The services whose secret cannot be read here. */
  readonly missingSecrets = new Set<string>();
  /** The services for which no agent is installed here. */
  readonly missingAgents = new Set<string>();
  /** That of the release on this machine. */
  code = { Dispatcher, StartRecords };
  /** If set, every agent runs on after Systole's end, and takes effect this much later. */
  lateEffectMs: number | undefined;
  /** No signal ends an agent that runs on, until the next boot. */
  hasHungPrograms = false;
  /** Monitors never return, until the next boot. */
  hasHungMonitors = false;

  constructor(parts: HostParts) {
    this.#parts = parts;
    this.#memory = this.#newMemory("");
  }

  /** Begins a process in that boot of the machine, and returns the start records that it finds. */
  open(boot: string): ResourceIdentity[] {
    this.#memory = this.#newMemory(boot);
    return this.recorded();
  }

  recorded(): ResourceIdentity[] {
    return this.#memory.records.resources();
  }

  startRecords(): [string, StartRecord][] {
    return this.#memory.records.all();
  }

  #newMemory(boot: string): Memory {
    const records = new this.code.StartRecords(this.#storage, boot);
    const dispatcher = new this.code.Dispatcher(records, () => undefined);
    const unprobed = new Set(records.resources().map(({ id }) => id));
    return { records, dispatcher, secrets: new Set(), stopping: new Set(), unprobed };
  }

  killed(): void {
    for (const running of [...this.#calls.values(), ...this.#abandoned]) running.phase = "ended";
    this.#calls.clear();
    this.#abandoned.clear();
    this.hasHungPrograms = false;
    this.hasHungMonitors = false;
    this.#parts.services.killAll();
  }

  /**
   * Kills the agents that run on, and returns whether that has worked. Some have already handed their work to systemd
   * or to the service, where only a stop ends it.
   */
  endPrograms(): boolean {
    if (this.hasHungPrograms) return false;

    for (const running of this.#abandoned) if (this.#parts.random.chance(0.5)) this.#cancel(running);
    return true;
  }

  #cancel(running: RunningCall): void {
    running.phase = "ended";
    this.#abandoned.delete(running);
  }

  /** The outcomes of the calls are lost. Services keep their state. Some agents end with Systole, and others run on. */
  processEnded(): void {
    for (const running of this.#calls.values()) {
      running.phase = this.#parts.random.chance(0.5) || this.lateEffectMs !== undefined ? "abandoned" : "ended";
      if (running.phase === "abandoned") this.#abandoned.add(running);
    }
    this.#calls.clear();
  }

  perform(call: AgentCall, respond: (outcome: AgentOutcome) => void): void {
    const name = baseName(call.resource.id);
    const others = [...this.#calls.values()].map((other) => other.call);
    const running: RunningCall = { call, dispatch: this.#memory.dispatcher.dispatch(call), respond, phase: "running" };
    this.#calls.set(call.id, running);
    this.#parts.onCall(
      call,
      others.filter(({ resource }) => baseName(resource.id) === name),
    );

    const reason = `${call.verb} of ${call.resource.id} was aborted at its deadline of ${call.timeoutMs} ms`;
    this.#interruptAfter(running, call.timeoutMs, { outcome: "timeout", reason });
    this.#parts.queue.after(0, () => this.#resume(running, undefined));
  }

  abort(id: number): void {
    const running = this.#calls.get(id);
    if (running !== undefined) this.#interruptAfter(running, 0, { outcome: "unknown", reason: "aborted" });
  }

  #interruptAfter(running: RunningCall, delayMs: number, outcome: AgentOutcome & { readonly reason: string }): void {
    this.#parts.queue.after(delayMs + KILL_GRACE_MS, () => {
      if (running.phase === "running") this.#end(running, running.dispatch.interrupted(outcome));
      this.#cancel(running);
    });
  }

  #resume(running: RunningCall, attempt: Attempt | SecretReading[] | undefined): void {
    if (running.phase !== "running") return;

    const { steps } = running.dispatch;
    const step = attempt === undefined ? steps.next() : steps.next(attempt);
    if (step.done === true) this.#end(running, step.value.outcome);
    else if ("call" in step.value) this.#invoke(running, step.value);
    else this.#resume(running, this.#readSecrets(running.call, step.value));
  }

  #end(running: RunningCall, outcome: AgentOutcome): void {
    const { id, resource } = running.call;
    const { records, secrets } = this.#memory;
    if (!records.mayRun(resource.id)) secrets.delete(resource.id);

    if (outcome.outcome === "state" || outcome.outcome === "exit") this.#memory.unprobed.delete(resource.id);

    running.phase = "ended";
    this.#calls.delete(id);
    running.respond(outcome);
  }

  #invoke(running: RunningCall, invocation: Invocation): void {
    const { call, secrets } = invocation;
    const { queue, agents } = this.#parts;
    const { id } = call.resource;
    this.#noteFault(running.call, false);

    if (this.missingAgents.has(serviceOf(id))) {
      if (this.#memory.records.mayRun(id)) this.#noteFault(call, "its agent is not installed");
      const outcome = { outcome: "error", code: "not-installed", reason: `${id} cannot be run here` } as const;
      this.#resume(running, { outcome, obstacle: "agent" });
      return;
    }

    invocation.begin({ permissions: {} });
    const run = agents.run(call, !Object.values(secrets).includes(OMITTED));
    const isHung = this.hasHungMonitors && call.verb === "monitor";
    this.#noteFault(call, (run.isFaulty || isHung) && `its ${call.verb} fails or is slow`);
    const mayMissIt = run.isBlind || invocation.mayBeBlind === true;
    this.#noteFault(call, mayMissIt && "its agent cannot see it without the secret");

    if (call.verb === "stop")
      for (const other of this.#abandoned) if (baseName(other.call.resource.id) === baseName(id)) this.#cancel(other);

    const act = () => running.phase !== "ended" && run.act();
    queue.after(run.actsAfterMs, () => {
      if (running.phase === "abandoned" && this.lateEffectMs !== undefined) queue.after(this.lateEffectMs, act);
      else act();
    });
    if (!Number.isFinite(run.durationMs) || isHung) return;

    const ofPlugin = isNative(call.resource) && { isHarmless: run.isHarmless, ...changedIn(invocation) };
    queue.after(run.durationMs, () => this.#resume(running, { outcome: run.outcome(), ...ofPlugin }));
  }

  #readSecrets({ resource: { id } }: AgentCall, { parameters: { password }, pins }: SecretQuery): SecretReading[] {
    const { secrets } = this.#memory;
    if (password === undefined) return [];

    const isMissing = this.missingSecrets.has(serviceOf(id));
    if (!isMissing) secrets.add(id);

    const key = secretKey("password", password);
    const pinned = pins?.[key] === OMITTED || secrets.has(id) ? pins?.[key] : undefined;
    return [
      { key, ...given({ pinned }), ...(isMissing ? { problem: "its secret is missing." } : { current: REVISION }) },
    ];
  }

  /** A monitor after a stop is its read-back. */
  #noteFault({ verb, resource: { id } }: AgentCall, fault: string | false): void {
    const { stopping, unprobed } = this.#memory;
    if (fault !== false && unprobed.has(id)) this.#parts.onFailedStop(`${id} is probed after a restart, and ${fault}`);
    if (verb === "stop") stopping.add(id);
    else if (verb === "start") stopping.delete(id);

    if (fault !== false && stopping.has(id)) this.#parts.onFailedStop(`${id} is being stopped, and ${fault}`);
  }
}

function changedIn({ call: { parameters }, configured }: Invocation): Pick<Attempt, "changed"> {
  const names = configured && Object.keys({ ...parameters, ...configured });
  return given({ changed: names?.filter((name) => parameters[name] !== configured?.[name]) });
}

/** The state files, which outlive the process and the boot. */
function memoryStorage(): RecordStorage {
  const files = new Map<string, Map<string, string>>();
  return {
    instances: () => [...files.keys()].sort(),
    of: (resource) => ({
      get: (key) => files.get(resource)?.get(key),
      set(key, value, more = {}) {
        files.set(resource, new Map([...(files.get(resource) ?? []), ...Object.entries(more), [key, value]]));
      },
      remove(...keys) {
        for (const key of keys) files.get(resource)?.delete(key);
      },
    }),
  };
}
