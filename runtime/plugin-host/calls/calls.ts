// Tracks plugin calls and enforces their deadlines. At the deadline or on abort, the outcome is reported at once; the
// plugin's `ctx` is revoked, so it can have no further effect. A call whose plugin still does not return is listed as
// hung.

import { KINDS } from "../../model/plugin-kinds.ts";
import { linkWait, runClock } from "../../os/clock.ts";
import { withResolvers } from "../../os/concurrency.ts";
import { createController, LONGEST_TIMER_MS, whenAborted } from "../../os/deadline.ts";
import { poll } from "../../os/poll.ts";
import type { CalledKind, CallId, PluginCalls } from "../../services/calls.ts";
import type { CallInFlight } from "../types.ts";

/** A plugin that has not returned this long after the outcome of its call is reported as hung. */
const HANG_REPORT_MS = 2_000;
/**
 * When a resource has this many hung calls, its next call waits for one of them to return. The call is not refused,
 * because a failed stop gets the node fenced. The wait ends, because sandbox/session.ts kills a process with hung
 * calls.
 */
const MAXIMUM_HUNG_CALLS = 8;
const CLOSE_POLL_MS = 5;
/** The abort reason of every finished call. It is shared, because creating an error captures a stack trace. */
const ENDED = new Error("The call has ended.");

/** The work of a call, and the outcome for each way in which it can end. */
export interface CallPlan<Outcome> {
  /** The id of the resource, device or alert recipient. */
  readonly subject: string;
  readonly plugin: string;
  perform(signal: AbortSignal): Promise<Outcome>;
  failed(error: unknown): Outcome;
  timedOut(reason: string): Outcome;
  /** The call was aborted, or could not be made. */
  aborted(reason: string): Outcome;
}

export type Planners = {
  readonly [Kind in CalledKind]: (call: PluginCalls[Kind]["call"]) => CallPlan<PluginCalls[Kind]["outcome"]>;
};

/** The calls in flight. */
export interface Calls {
  /**
   * Performs a call by its plan, and never rejects. The outcome comes by the deadline, except that it waits for a
   * process that the aborted call was still starting.
   */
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

interface CallHeader {
  /** Sequence number on this node. */
  readonly number: number;
  readonly kind: CalledKind;
  readonly id: CallId;
  readonly verb: string;
  readonly timeoutMs: number;
}

/** One call. It resolves its outcome once, and stays listed until the plugin has returned. */
class Call<Outcome> {
  readonly header: CallHeader;
  readonly plan: CallPlan<Outcome>;
  readonly startedMs = performance.now();
  readonly outcome = withResolvers<Outcome>();
  hasOutcome = false;
  readonly #controller = createController();
  readonly #hung: HungCalls;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #hangTimer: NodeJS.Timeout | undefined;

  constructor(header: CallHeader, plan: CallPlan<Outcome>, hung: HungCalls) {
    this.header = header;
    this.plan = plan;
    this.#hung = hung;
  }

  /** `web start (ocf:systole:process)` */
  get #name(): string {
    return `${this.plan.subject} ${this.header.verb} (${this.plan.plugin})`;
  }

  /** Resolves when the plugin has returned, which may be long after the outcome. */
  async run(): Promise<void> {
    const { plan } = this;
    this.#watchDeadline(linkWait.postpone(runClock.nowMs() + this.header.timeoutMs));

    let outcome: Outcome;
    try {
      // Always yields, so that the work begins after the step that requested it.
      await this.#hung.waitForRoom(plan.subject, this.#controller.signal);
      this.#controller.signal.throwIfAborted();
      outcome = await plan.perform(this.#controller.signal);
    } catch (error) {
      outcome = plan.failed(error);
    }

    if (this.hasOutcome) this.#hung.remove(plan.subject);
    this.forget();
    this.#resolve(outcome, ENDED);
  }

  /**
   * Times the call out at its deadline. Only time in which this node could run counts (`runClock`): a stall is not the
   * plugin's fault. The deadline is a function, because it moves while the link of a remote node is broken
   * (`linkWait`).
   */
  #watchDeadline(deadlineMs: () => number): void {
    const leftMs = deadlineMs() - runClock.nowMs();
    if (leftMs <= 0) {
      const reason = `${this.#name} did not end within ${Math.round(this.header.timeoutMs)} ms.`;
      this.#abandon(this.plan.timedOut(reason), reason);
      return;
    }
    const pauseMs = Math.min(Math.ceil(leftMs), LONGEST_TIMER_MS);
    this.#deadlineTimer = setTimeout(() => this.#watchDeadline(deadlineMs), pauseMs);
  }

  abort(why: string): void {
    if (!this.hasOutcome) this.#abandon(this.plan.aborted(`${this.#name} was aborted: ${why}.`), why);
  }

  forget(): void {
    clearTimeout(this.#hangTimer);
  }

  #abandon(outcome: Outcome, why: string): void {
    this.#hung.add(this.plan.subject);
    this.#resolve(outcome, new Error(why));
    const text = `${this.#name} was aborted, but the plugin has not returned: it ignores ctx.signal.`;
    this.#hangTimer = setTimeout(() => this.#hung.onHang(this.plan.subject, text), HANG_REPORT_MS).unref();
  }

  #resolve(outcome: Outcome, why: Error): void {
    if (this.hasOutcome) return;
    this.hasOutcome = true;
    clearTimeout(this.#deadlineTimer);
    this.#controller.abort(why);
    this.outcome.resolve(outcome);
  }
}

type HangListener = (subject: string, text: string) => void;

/** Counts, per resource, the calls that have an outcome but have not returned. */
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

  remove(subject: string): void {
    if (this.#countOf(subject) === 1) this.#counts.delete(subject);
    else this.#counts.set(subject, this.#countOf(subject) - 1);
    for (const wake of this.#waiting.splice(0)) wake();
  }

  /** Resolves when another call may begin, or the signal has fired. */
  async waitForRoom(subject: string, signal: AbortSignal): Promise<void> {
    while (this.#countOf(subject) >= MAXIMUM_HUNG_CALLS && !signal.aborted) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
        whenAborted(signal, () => resolve());
      });
    }
  }

  #countOf(subject: string): number {
    return this.#counts.get(subject) ?? 0;
  }
}

/** `onHang` is notified of a plugin that does not return. */
export function createCalls(onHang: HangListener): Calls {
  const calls = new Set<Call<unknown>>();
  const hung = new HungCalls(onHang);
  let lastNumber = 0;

  return {
    make(kind, { id, verb, timeoutMs }, plan) {
      lastNumber += 1;
      const call = new Call({ number: lastNumber, kind, id, verb, timeoutMs }, plan, hung);
      calls.add(call);
      void call.run().then(() => calls.delete(call));
      return call.outcome.promise;
    },
    abort: (kind, id, why) => {
      for (const call of calls) if (call.header.kind === kind && call.header.id === id) call.abort(why);
    },
    inFlight: () =>
      [...calls].map(({ header, plan, startedMs, hasOutcome: answered }) => ({
        kind: KINDS[header.kind].call,
        id: header.number,
        subject: plan.subject,
        plugin: plan.plugin,
        verb: header.verb,
        ageMs: Math.round(performance.now() - startedMs),
        timeoutMs: header.timeoutMs,
        overdue: answered,
      })),
    async close(graceMs) {
      for (const call of calls) call.abort("this node is shutting down");
      await poll(() => calls.size === 0, { intervalMs: CLOSE_POLL_MS, timeoutMs: graceMs });
      for (const call of calls) call.forget();
    },
  };
}
