// The true state of the resources on one machine, and their simulated agents. Calls take time; some fail, some hang until they are aborted, and some falsely
// report success. A call takes effect at some point before it returns, so a crash in between leaves unreported changes.

import type { AgentCall, AgentOutcome } from "../../runtime/services/calls.ts";
import { baseName } from "../../runtime/sim/environment.ts";
import type { ResourceState } from "../../runtime/sim/observations.ts";
import type { EventQueue } from "../../runtime/sim/queue.ts";
import type { Random } from "../../runtime/sim/random.ts";
import type { AgentDials } from "./dials.ts";

/** Time from the abort of a hanging call to its end: the host's kill after the grace period. */
const KILL_GRACE_MS = 50;

interface RunningCall {
  readonly call: AgentCall;
  readonly answer: (outcome: AgentOutcome) => void;
  ended: boolean;
}

/** Observer of every change of the true state, and of every call that begins. */
export interface AgentWatch {
  changed(resource: string, state: ResourceState): void;
  began(resource: string, call: AgentCall, others: readonly AgentCall[]): void;
}

/** The agents of one computer. */
export class Agents {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #dials: AgentDials;
  readonly #watch: AgentWatch;
  readonly #states = new Map<string, ResourceState>();
  readonly #calls = new Map<number, RunningCall>();
  /** Calls of an incarnation that has ended. */
  readonly #orphans = new Set<RunningCall>();
  /** Running resources that the buggy agent reports as stopped. */
  readonly #denied = new Set<string>();
  /** A fault makes every change fail here. */
  failing = false;
  /** Set after the faults: no failures, hangs or false reports. */
  honest = false;
  calls = 0;

  constructor(queue: EventQueue, random: Random, dials: AgentDials, watch: AgentWatch) {
    this.#queue = queue;
    this.#random = random;
    this.#dials = dials;
    this.#watch = watch;
  }

  state(resource: string): ResourceState {
    return this.#states.get(resource) ?? "stopped";
  }

  /** Sorted names of the active resources, healthy or failed. */
  active(): string[] {
    return [...this.#states]
      .filter(([, state]) => state !== "stopped")
      .map(([name]) => name)
      .sort();
  }

  set(resource: string, state: ResourceState): void {
    if (this.state(resource) === state) return;
    this.#states.set(resource, state);
    this.#watch.changed(resource, state);
  }

  /** Stops all resources, after a power loss or a kill. */
  killed(): void {
    this.#endCalls(() => false);
    for (const orphan of this.#orphans) orphan.ended = true;
    this.#orphans.clear();
    for (const name of this.active()) this.set(name, "stopped");
  }

  /** Systole has exited, and the outcomes of its calls are lost. Resources keep their state. Some calls end with it, and others continue as orphans. */
  processEnded(): void {
    this.#endCalls(() => this.#random.chance(0.5));
  }

  #endCalls(goesOn: () => boolean): void {
    for (const running of this.#calls.values()) {
      if (goesOn()) this.#orphans.add(running);
      else running.ended = true;
    }
    this.#calls.clear();
  }

  /** Performs one call; exactly one answer follows, unless Systole ends before. */
  perform(call: AgentCall, answer: (outcome: AgentOutcome) => void): void {
    this.calls += 1;
    const name = baseName(call.resource.id);
    const others = [...this.#calls.values()]
      .map((other) => other.call)
      .filter((other) => baseName(other.resource.id) === name);
    const running: RunningCall = { call, answer, ended: false };
    this.#calls.set(call.id, running);
    this.#watch.began(name, call, others);
    const duration = this.#random.exponential(this.#dials.durationMs);
    const hangs = !this.honest && this.#random.chance(this.#dials.hangRate);
    const acts = this.#random.fraction() * duration;
    const change = this.#change(call);
    if (change !== undefined) {
      this.#queue.after(acts, () => {
        if (!running.ended) this.set(name, change.state);
      });
    }
    const late = hangs || duration >= call.timeoutMs;
    this.#queue.after(late ? call.timeoutMs + KILL_GRACE_MS : duration, () => {
      const text = `${call.verb} of ${call.resource.id} was aborted at its deadline of ${call.timeoutMs} ms`;
      this.#end(running, late ? { outcome: "timeout", reason: text } : (change?.outcome ?? this.#observe(name)));
    });
  }

  /** Ends a call at once; its outcome still comes. */
  abort(id: number): void {
    const running = this.#calls.get(id);
    if (running === undefined) return;
    this.#queue.after(KILL_GRACE_MS, () => this.#end(running, { outcome: "timeout", reason: "aborted" }));
  }

  #end(running: RunningCall, outcome: AgentOutcome): void {
    if (running.ended) return;
    running.ended = true;
    if (this.#orphans.delete(running)) return;
    this.#calls.delete(running.call.id);
    running.answer(outcome);
  }

  /** The resulting state and the reported outcome of a call; undefined for a read-only call. */
  #change(call: AgentCall): { state: ResourceState; outcome: AgentOutcome } | undefined {
    const wanted = WANTED[call.verb];
    if (wanted === undefined) return call.verb === "monitor" ? undefined : this.#noChange(call);
    const name = baseName(call.resource.id);
    const before = this.state(name);
    if (!this.honest) {
      if (this.failing || this.#random.chance(this.#dials.failRate)) {
        const state = this.#random.chance(0.5) ? before : call.verb === "start" ? "failed" : before;
        return { state, outcome: { outcome: "error", code: "generic", reason: `${call.verb} failed, as it was to` } };
      }
      // A false stop corrupts data whatever the cluster does; a false start must be detected.
      if (call.verb !== "stop" && call.verb !== "demote" && this.#random.chance(this.#dials.lieRate)) {
        return { state: before, outcome: { outcome: "done" } };
      }
    }
    if (before === "stopped" && (call.verb === "promote" || call.verb === "demote")) {
      return { state: before, outcome: { outcome: "error", code: "generic", reason: "it is not running" } };
    }
    if (this.#dials.deniesRunning && call.verb === "stop") {
      this.#denied.add(name);
      return { state: before, outcome: { outcome: "done" } };
    }
    this.#denied.delete(name);
    const state = call.verb === "start" && before === "promoted" ? before : wanted;
    return { state, outcome: { outcome: "done" } };
  }

  #noChange(call: AgentCall): { state: ResourceState; outcome: AgentOutcome } {
    return { state: this.state(baseName(call.resource.id)), outcome: { outcome: "done" } };
  }

  #observe(name: string): AgentOutcome {
    const state = this.state(name);
    if (this.#denied.has(name)) return { outcome: "state", state: "stopped" };
    if (!this.honest && this.#random.chance(this.#dials.failRate * 0.1)) {
      return { outcome: "unknown", reason: "the plugin died" };
    }
    return { outcome: "state", state };
  }
}

/** The state after each verb has succeeded. */
const WANTED: Readonly<Record<string, ResourceState>> = {
  start: "running",
  stop: "stopped",
  promote: "promoted",
  demote: "running",
  migrateFrom: "running",
  migrateTo: "stopped",
};
