// Runs plugin functions in virtual time. Each capability call (a call of `ctx`, such as running a command) has a seeded
// latency. While the function computes between such calls, the simulated cluster is paused.

import { accessState, interceptContext, SYNCHRONOUS } from "../../sdk/testing/intercept.ts";
import type { EventQueue } from "../sim/queue.ts";
import type { Random } from "../sim/random.ts";

/** Mean latency of a capability call. */
const CAPABILITY_LATENCY_MS = 8;
/** A function with no pending capability call counts as hung after this many turns of the real event loop. */
const MAX_IDLE_TURNS = 50;

/** The result of a call. `late`: it timed out. */
export type CallResult = { readonly answer: unknown } | { readonly error: unknown; readonly late: boolean };

export interface CallPlan<Context extends object> {
  readonly context: Context;
  readonly invoke: (context: Context) => unknown;
  readonly timeoutMs: number;
  readonly state: Map<string, string>;
  readonly onCapabilityCall?: (name: string, args: readonly unknown[]) => void;
  /** Called once, unless the call is dropped first. */
  readonly ended: (result: CallResult) => void;
}

export type RunningCall = Pick<VirtualCall<object>, "abort" | "drop">;

/** All running plugin calls of a cluster. */
export class VirtualCalls {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #running = new Set<Pick<VirtualCall<object>, "waits" | "isStuck">>();

  constructor(queue: EventQueue, random: Random) {
    this.#queue = queue;
    this.#random = random;
  }

  begin<Context extends object>(plan: CallPlan<Context>): RunningCall {
    const call = new VirtualCall(this.#queue, this.#random, plan, () => this.#running.delete(call));
    this.#running.add(call);
    call.begin();
    return call;
  }

  /** Resolves when every function is waiting for virtual time. */
  async settled(): Promise<void> {
    let turns = 0;
    do {
      await new Promise((resolve) => void setImmediate(resolve));
      turns += 1;
    } while (turns < MAX_IDLE_TURNS && [...this.#running].some((call) => !call.waits));
    // A hung function is not waited for again.
    for (const call of this.#running) call.isStuck ||= !call.waits;
  }
}

class VirtualCall<Context extends object> {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #plan: CallPlan<Context>;
  readonly #unregister: () => void;
  readonly #controller = new AbortController();
  readonly #deadlineMs: number;
  #pending = 0;
  /** Waits for something outside the simulation, perhaps forever. */
  isStuck = false;
  #dropped = false;

  constructor(queue: EventQueue, random: Random, plan: CallPlan<Context>, unregister: () => void) {
    this.#queue = queue;
    this.#random = random;
    this.#plan = plan;
    this.#unregister = unregister;
    this.#deadlineMs = queue.nowMs + plan.timeoutMs;
  }

  get waits(): boolean {
    return this.#pending > 0 || this.isStuck;
  }

  begin(): void {
    const { invoke, context, ended, timeoutMs } = this.#plan;
    const finish = (result: CallResult): void => {
      this.#unregister();
      if (this.#dropped) return;
      this.#dropped = true;
      // The cluster handles the result as an ordinary event.
      this.#queue.after(0, () => ended(result));
    };
    const run = async (): Promise<unknown> => await invoke(this.#intercept(context));
    this.#queue.yield();
    run().then(
      (answer) => finish({ answer }),
      (error: unknown) => finish({ error, late: this.#controller.signal.aborted }),
    );
    this.#queue.after(timeoutMs, () => this.abort("The deadline has passed."));
    // A function that ignores the signal times out too.
    this.#queue.after(timeoutMs + 1, () => finish({ error: new Error("It did not end at its deadline."), late: true }));
  }

  abort(why = "The call was cancelled."): void {
    if (this.#dropped) return;
    this.#queue.yield();
    this.#controller.abort(new Error(why));
  }

  /** Discards the call without a result, after a process exit or a power loss. */
  drop(): void {
    this.#dropped = true;
    this.#unregister();
  }

  #intercept(context: Context): Context {
    const overrides = { signal: this.#controller.signal, params: Reflect.get(context, "params") };
    return interceptContext(context, overrides, (name, args, send) => {
      if (name === "remainingMs") return Math.max(0, this.#deadlineMs - this.#queue.nowMs);
      if (SYNCHRONOUS.test(name)) return send(args);
      if (name === "sleep") return this.#later(Number(args[0]), () => undefined);
      return this.#later(this.#random.exponential(CAPABILITY_LATENCY_MS), async () => {
        const result = name.startsWith("state.") ? accessState(this.#plan.state, name, args) : await send(args);
        this.#plan.onCapabilityCall?.(name, args);
        return result;
      });
    });
  }

  /** Runs `work` after a delay, unless the signal fires first. */
  async #later(afterMs: number, work: () => unknown): Promise<unknown> {
    this.#controller.signal.throwIfAborted();
    this.#pending += 1;
    try {
      return await new Promise((resolve, reject) => {
        const onAbort = (): void => reject(this.#controller.signal.reason);
        this.#controller.signal.addEventListener("abort", onAbort, { once: true });
        this.#queue.after(Math.max(0, afterMs), () => {
          if (this.#dropped || this.#controller.signal.aborted) return;
          this.#controller.signal.removeEventListener("abort", onAbort);
          this.#queue.yield();
          new Promise((done) => done(work())).then(resolve, reject);
        });
      });
    } finally {
      this.#pending -= 1;
    }
  }
}
