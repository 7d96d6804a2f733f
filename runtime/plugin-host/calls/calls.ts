// One call of a plugin from beginning to answer. The answer never waits for the plugin: at the deadline, or when the call is
// no longer wanted, it is given at once, and what the plugin does afterwards changes nothing, since its `ctx` is dead.
// A plugin that does not come back even so hangs, and its call is shown by name until it does.

import { KINDS } from "../../model/plugin-kinds.ts";
import { runClock } from "../../os/clock.ts";
import type { CalledKind, CallId, PluginCalls } from "../../services/calls.ts";
import { Lifetime } from "../lifetime.ts";
import type { CallInFlight } from "../types.ts";

/** A plugin that has not come back this long after its call was answered is reported. */
const HANG_REPORT_MS = 2_000;
/**
 * With so many hung calls of one resource, the next one waits until one of them has come back. It is not refused: it may be a stop, whose
 * failure costs a node, and a process in which calls hang is ended (sandbox/session.ts), which brings them back.
 */
const MAXIMUM_HUNG_CALLS = 8;
/** A timer holds no more. */
const LONGEST_TIMER_MS = 2_147_483_647;
const CLOSE_LOOK_MS = 5;
/** Made once: an error takes a trace of the stack, and every call ends. */
const ENDED = new Error("The call has ended.");

/** How a call is made, and how each of its ends reads as an outcome. */
export interface CallPlan<Outcome> {
  readonly subject: string;
  readonly plugin: string;
  /** Does the work, as long as it is wanted. */
  perform(lifetime: Lifetime): Promise<Outcome>;
  /** It threw. */
  failed(error: unknown): Outcome;
  /** Its deadline has passed. `reason`: a sentence. */
  late(reason: string): Outcome;
  /** It was aborted, or could not be made. `reason`: a sentence. */
  givenUp(reason: string): Outcome;
}

/** Who plans the calls of each kind of plugin. */
export type Planners = {
  readonly [Kind in CalledKind]: (call: PluginCalls[Kind]["call"]) => CallPlan<PluginCalls[Kind]["outcome"]>;
};

/** The calls under way. */
export interface Calls {
  /** Never rejects, and resolves no later than the deadline. */
  make<Kind extends CalledKind>(
    kind: Kind,
    call: PluginCalls[Kind]["call"],
    plan: CallPlan<PluginCalls[Kind]["outcome"]>,
  ): Promise<PluginCalls[Kind]["outcome"]>;
  readonly abort: (kind: CalledKind, id: CallId, why: string) => void;
  inFlight(): readonly CallInFlight[];
  /** Aborts everything, and waits for the plugins at most this long. */
  close(graceMs: number): Promise<void>;
}

/** What all calls have. */
interface Asked {
  /** Of the calls that were made on this node. */
  readonly number: number;
  readonly kind: CalledKind;
  readonly id: CallId;
  readonly verb: string;
  readonly timeoutMs: number;
}

/** A call as it is kept: it is answered once, and it is over when the plugin has come back. */
class Call<Outcome> {
  readonly asked: Asked;
  readonly plan: CallPlan<Outcome>;
  readonly startedMs = performance.now();
  /** What the caller waits for. */
  readonly outcome: Promise<Outcome>;
  answered = false;
  readonly #lifetime = new Lifetime();
  readonly #hung: HungCalls;
  readonly #caller: { resolve(outcome: Outcome): void };
  #deadlineTimer: NodeJS.Timeout | undefined;
  #hangTimer: NodeJS.Timeout | undefined;

  constructor(asked: Asked, plan: CallPlan<Outcome>, hung: HungCalls) {
    this.asked = asked;
    this.plan = plan;
    this.#hung = hung;
    const caller: { resolve(outcome: Outcome): void } = { resolve: () => undefined };
    this.outcome = new Promise((resolve) => {
      caller.resolve = resolve;
    });
    this.#caller = caller;
  }

  /** `web start (ocf:systole:process)` */
  get #name(): string {
    return `${this.plan.subject} ${this.asked.verb} (${this.plan.plugin})`;
  }

  /** Resolves when the plugin has come back, which may be long after the answer. */
  async run(): Promise<void> {
    const { plan } = this;
    this.#watchDeadline(runClock.nowMs() + this.asked.timeoutMs);
    let outcome: Outcome;
    try {
      // Also without a wait, the work begins after the step that has asked for it.
      await this.#hung.roomFor(plan.subject, this.#lifetime);
      this.#lifetime.throwIfOver();
      outcome = await plan.perform(this.#lifetime);
    } catch (error) {
      outcome = plan.failed(error);
    }
    if (this.answered) this.#hung.cameBack(plan.subject);
    this.forget();
    this.#answer(outcome, ENDED);
  }

  /** Counts the time in which this node could run: what it did not notice is not the plugin's fault. */
  #watchDeadline(deadlineMs: number): void {
    const leftMs = deadlineMs - runClock.nowMs();
    if (leftMs <= 0) {
      const reason = `${this.#name} did not end within ${Math.round(this.asked.timeoutMs)} ms.`;
      this.#giveUp(this.plan.late(reason), reason);
      return;
    }
    const pauseMs = Math.min(Math.ceil(leftMs), LONGEST_TIMER_MS);
    this.#deadlineTimer = setTimeout(() => this.#watchDeadline(deadlineMs), pauseMs);
  }

  abort(why: string): void {
    if (!this.answered) this.#giveUp(this.plan.givenUp(`${this.#name} was aborted: ${why}.`), why);
  }

  /** No longer asks whether the plugin hangs. */
  forget(): void {
    clearTimeout(this.#hangTimer);
  }

  #giveUp(outcome: Outcome, why: string): void {
    this.#hung.add(this.plan.subject);
    this.#answer(outcome, new Error(why));
    const text = `${this.#name} was aborted and answered, but the plugin has not come back: it does not obey ctx.signal.`;
    this.#hangTimer = setTimeout(() => this.#hung.onHang(this.plan.subject, text), HANG_REPORT_MS).unref();
  }

  #answer(outcome: Outcome, why: Error): void {
    if (this.answered) return;
    this.answered = true;
    clearTimeout(this.#deadlineTimer);
    this.#lifetime.end(why);
    this.#caller.resolve(outcome);
  }
}

type HangListener = (subject: string, text: string) => void;

/** Counts the calls of each resource that were answered and have not come back. */
class HungCalls {
  readonly onHang: HangListener;
  readonly #counts = new Map<string, number>();
  readonly #waiting: (() => void)[] = [];

  constructor(onHang: HangListener) {
    this.onHang = onHang;
  }

  add(subject: string): void {
    this.#counts.set(subject, this.#countOf(subject) + 1);
  }

  cameBack(subject: string): void {
    if (this.#countOf(subject) === 1) this.#counts.delete(subject);
    else this.#counts.set(subject, this.#countOf(subject) - 1);
    for (const look of this.#waiting.splice(0)) look();
  }

  /** Resolves when another call may begin, or is no longer wanted. */
  async roomFor(subject: string, lifetime: Lifetime): Promise<void> {
    while (this.#countOf(subject) >= MAXIMUM_HUNG_CALLS && !lifetime.isOver) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        lifetime.onEnd(resolve);
      });
    }
  }

  #countOf(subject: string): number {
    return this.#counts.get(subject) ?? 0;
  }
}

/** Keeps the calls of a node. `onHang` is told of a plugin that does not come back. */
export function createCalls(onHang: HangListener): Calls {
  const calls = new Set<Call<unknown>>();
  const hung = new HungCalls(onHang);
  let made = 0;
  return {
    make(kind, { id, verb, timeoutMs }, plan) {
      made += 1;
      const call = new Call({ number: made, kind, id, verb, timeoutMs }, plan, hung);
      calls.add(call);
      void call.run().then(() => calls.delete(call));
      return call.outcome;
    },
    abort: (kind, id, why) => {
      for (const call of calls) if (call.asked.kind === kind && call.asked.id === id) call.abort(why);
    },
    inFlight: () =>
      [...calls].map(({ asked, plan, startedMs, answered }) => ({
        kind: KINDS[asked.kind].call,
        id: asked.number,
        subject: plan.subject,
        plugin: plan.plugin,
        verb: asked.verb,
        ageMs: Math.round(performance.now() - startedMs),
        timeoutMs: asked.timeoutMs,
        overdue: answered,
      })),
    async close(graceMs) {
      for (const call of calls) call.abort("this node is closing");
      for (const deadlineMs = performance.now() + graceMs; calls.size > 0 && performance.now() < deadlineMs; ) {
        await new Promise((resolve) => setTimeout(resolve, CLOSE_LOOK_MS));
      }
      for (const call of calls) call.forget();
    },
  };
}
