// Runs a function of a plugin in virtual time: each thing that it does through `ctx` takes a while, drawn from the seed, and nothing else happens in the
// cluster before the function has gone on.

import { accessState, interceptContext, SYNCHRONOUS } from "../../sdk/testing/intercept.ts";
import type { EventQueue } from "../sim/queue.ts";
import type { Random } from "../sim/random.ts";

/** What a capability takes, in the mean. */
const DEED_MS = 8;
/** A function that waits for nothing of `ctx` gets so many turns of the real event loop before it counts as hanging. */
const PATIENT_TURNS = 50;

/** Hears of what a plugin has done. */
export type OnDeed = (name: string, args: readonly unknown[]) => void;

/** How a call has ended. `late`: its deadline passed. */
export type CallEnd = { readonly answer: unknown } | { readonly error: unknown; readonly late: boolean };

/** How a call is made. */
export interface CallPlan<Context extends object> {
  readonly context: Context;
  readonly invoke: (context: Context) => unknown;
  readonly timeoutMs: number;
  readonly state: Map<string, string>;
  readonly onDeed: OnDeed;
  /** Comes once, unless the call is dropped before. */
  readonly ended: (how: CallEnd) => void;
}

/** All calls that are under way in a cluster. */
export class VirtualCalls {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #running = new Set<Pick<VirtualCall<object>, "waits" | "isStuck">>();

  constructor(queue: EventQueue, random: Random) {
    this.#queue = queue;
    this.#random = random;
  }

  begin<Context extends object>(plan: CallPlan<Context>): { readonly abort: () => void; readonly drop: () => void } {
    const call = new VirtualCall(this.#queue, this.#random, plan, () => this.#running.delete(call));
    this.#running.add(call);
    call.begin();
    return { abort: () => call.abort("The call is no longer wanted."), drop: () => call.drop() };
  }

  /** Resolves when every function waits for something that is still to happen in the cluster. */
  async settled(): Promise<void> {
    let turns = 0;
    do {
      await new Promise((resolve) => void setImmediate(resolve));
      turns += 1;
    } while (turns < PATIENT_TURNS && [...this.#running].some((call) => !call.waits));
    // Who waits for nothing in the cluster is not waited for again.
    for (const call of this.#running) call.isStuck ||= !call.waits;
  }
}

class VirtualCall<Context extends object> {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #plan: CallPlan<Context>;
  readonly #over: () => void;
  readonly #end = new AbortController();
  readonly #deadlineMs: number;
  #underWay = 0;
  /** It waits for something that this cluster knows nothing of, perhaps for ever. */
  isStuck = false;
  #dropped = false;

  constructor(queue: EventQueue, random: Random, plan: CallPlan<Context>, over: () => void) {
    this.#queue = queue;
    this.#random = random;
    this.#plan = plan;
    this.#over = over;
    this.#deadlineMs = queue.nowMs + plan.timeoutMs;
  }

  /** It has asked for something that takes time. */
  get waits(): boolean {
    return this.#underWay > 0 || this.isStuck;
  }

  begin(): void {
    const { invoke, context, ended, timeoutMs } = this.#plan;
    const finish = (how: CallEnd): void => {
      this.#over();
      if (this.#dropped) return;
      this.#dropped = true;
      // What the cluster makes of it is an event like others.
      this.#queue.after(0, () => ended(how));
    };
    const run = async (): Promise<unknown> => await invoke(this.#intercept(context));
    this.#queue.yield();
    run().then(
      (answer) => finish({ answer }),
      (error: unknown) => finish({ error, late: this.#end.signal.aborted }),
    );
    this.#queue.after(timeoutMs, () => this.abort("The deadline has passed."));
    // A function that does not hear the signal is late all the same.
    this.#queue.after(timeoutMs + 1, () => finish({ error: new Error("It did not end at its deadline."), late: true }));
  }

  abort(why: string): void {
    if (this.#dropped) return;
    this.#queue.yield();
    this.#end.abort(new Error(why));
  }

  /** The process or the power is gone: nobody hears of it any more. */
  drop(): void {
    this.#dropped = true;
    this.#over();
  }

  #intercept(context: Context): Context {
    const overrides = { signal: this.#end.signal, params: Reflect.get(context, "params") };
    return interceptContext(context, overrides, (name, args, send) => {
      if (name === "remainingMs") return Math.max(0, this.#deadlineMs - this.#queue.nowMs);
      if (SYNCHRONOUS.test(name)) return send(args);
      if (name === "sleep") return this.#later(Number(args[0]), () => undefined);
      return this.#later(this.#random.exponential(DEED_MS), async () => {
        const result = name.startsWith("state.") ? accessState(this.#plan.state, name, args) : await send(args);
        this.#plan.onDeed(name, args);
        return result;
      });
    });
  }

  /** Does it after that time, unless the signal fires before. */
  async #later(afterMs: number, work: () => unknown): Promise<unknown> {
    this.#end.signal.throwIfAborted();
    this.#underWay += 1;
    try {
      return await new Promise((resolve, reject) => {
        const giveUp = (): void => reject(this.#end.signal.reason);
        this.#end.signal.addEventListener("abort", giveUp, { once: true });
        this.#queue.after(Math.max(0, afterMs), () => {
          // The computer is gone, and nothing is done on it any more.
          if (this.#dropped || this.#end.signal.aborted) return;
          this.#end.signal.removeEventListener("abort", giveUp);
          this.#queue.yield();
          new Promise((done) => done(work())).then(resolve, reject);
        });
      });
    } finally {
      this.#underWay -= 1;
    }
  }
}
