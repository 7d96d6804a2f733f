// Event loop for a state machine: steps it with each input, performs its effects in order, and ticks it at its
// deadline. Any exception is a bug: the node terminates and its peers fence it.

import { BugError } from "./assert.ts";
import type { Machine, Tick } from "./machine.ts";

/** A longer queue means that the machine cannot keep up, which is fatal. */
const MAX_QUEUED_INPUTS = 1_000_000;

/** Inputs processed before yielding to sockets and timers. */
const INPUTS_PER_TURN = 256;

/** Livelock guard: consecutive ticks without the deadline advancing. */
const MAX_TICKS_IN_A_ROW = 1_000;

/** A timer this late means that the thread was blocked, and inputs may be waiting unread. */
const LATE_MS = 20;

/** Inputs that arrived before a missed deadline are backdated to this long before it. */
const BEFORE_MS = 1;

/** The longest delay that setTimeout accepts. For a later deadline, the timer is set again when it fires. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

const TICK: Tick = { type: "tick" };

export interface Timers {
  nowMs(): number;
  /** Returns a function that cancels the timer. */
  after(delayMs: number, call: () => void): () => void;
  /** Calls back after pending I/O. */
  soon(call: () => void): void;
}

/** Detects that the process was stopped or its thread blocked. */
export interface GapGuard<Input> {
  /** The threshold for a pause. The driver must be woken more often than this. */
  readonly longerThanMs: number;
  /** Called before the first step after a pause. The driver is held until `release`. */
  readonly onGap: (gapMs: number) => void;
  /** A clock that includes pauses, if the timers' clock does not. */
  readonly realMs?: () => number;
  /** Selects the inputs that go first after a pause because they describe the current state. */
  first?(input: Input): boolean;
}

export interface DriverOptions<Input, Effect> {
  readonly machine: Machine<Input | Tick, Effect>;
  /** Must not throw; failures return as inputs. */
  readonly perform: (effect: Effect, nowMs: number) => void;
  /** Called after an exception has stopped the driver. */
  readonly onBug: (error: unknown) => void;
  readonly timers: Timers;
  readonly gapGuard?: GapGuard<Input>;
  /**
   * The longest delay for which a missed deadline waits for earlier inputs. After a longer one, the tick goes first and
   * no input is backdated.
   */
  readonly longestExcuseMs?: number;
  /** Yields to sockets and timers after this much work, however few inputs that was. */
  readonly sliceMs?: number;
}

export class Driver<Input, Effect> {
  readonly #options: DriverOptions<Input, Effect>;
  #queue: Input[] = [];
  #next = 0;
  #running = false;
  #stopped = false;
  /** Set from a detected pause until `release`. Inputs are only queued meanwhile. */
  #held = false;
  /** The driver has yielded, and continues in a `soon` callback. */
  #continuing = false;
  /** The number of queued inputs that arrived before a missed deadline. */
  #inputsBeforeTick: number | undefined;
  #ticksInARow = 0;
  /** The time given to the last step. The machine's time never goes back, although inputs may be backdated. */
  #steppedMs = Number.NEGATIVE_INFINITY;
  /** When the driver last finished running, for detecting pauses. */
  #lastRunMs: number | undefined;
  /**
   * Time spent on steps since the last yield. Inputs often arrive one by one within the same turn of the event loop.
   */
  #workedMs = 0;
  /** The timer for the machine's deadline. It is kept after it fires, to measure how late it was. */
  #timer: { readonly atMs: number; fired: boolean; cancel: () => void } | undefined;

  constructor(options: DriverOptions<Input, Effect>) {
    this.#options = options;
  }

  /** Processes whatever is due or queued. Also starts the driver. */
  wake(): void {
    this.#run();
  }

  /** Queues an input, and steps at once unless the driver is running or held. */
  input(input: Input): void {
    if (this.#stopped) return;
    if (this.#queue.length - this.#next >= MAX_QUEUED_INPUTS) {
      this.#fail(new BugError(`Bug in Systole: ${MAX_QUEUED_INPUTS} inputs wait for one machine`));
      return;
    }
    this.#queue.push(input);
    this.#run();
  }

  /** Resumes after a pause. */
  release(): void {
    if (!this.#held) return;
    this.#held = false;
    this.#lastRunMs = undefined;
    const waiting = this.#queue.slice(this.#next);
    const isFirst = (input: Input): boolean => this.#options.gapGuard?.first?.(input) ?? true;
    this.#queue = [...waiting.filter(isFirst), ...waiting.filter((input) => !isFirst(input))];
    this.#next = 0;
    this.#run();
  }

  get held(): boolean {
    return this.#held;
  }

  /** Stops for good, and drops the queued inputs. Idempotent. */
  stop(): void {
    this.#stopped = true;
    this.#queue = [];
    this.#next = 0;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #run(): void {
    if (this.#running || this.#stopped || this.#held || this.#detectGap() || this.#continuing) return;
    this.#running = true;
    try {
      this.#work();
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#running = false;
      this.#lastRunMs = this.#realMs();
    }
  }

  #realMs(): number {
    const { gapGuard, timers } = this.#options;
    return gapGuard?.realMs?.() ?? timers.nowMs();
  }

  /** Holds the driver and returns true if the thread has been paused since the last run. */
  #detectGap(): boolean {
    const { gapGuard } = this.#options;
    if (gapGuard === undefined || this.#lastRunMs === undefined) return false;
    const gapMs = this.#realMs() - this.#lastRunMs;
    if (gapMs <= gapGuard.longerThanMs) return false;
    this.#held = true;
    gapGuard.onGap(gapMs);
    return true;
  }

  /** Steps the machine with due ticks and queued inputs, until none is left or it is time to yield. */
  #work(): void {
    const { machine, timers, sliceMs = Number.POSITIVE_INFINITY } = this.#options;
    const beganMs = timers.nowMs();
    for (let taken = 0; !this.#stopped && !this.#held; taken += 1) {
      if (taken >= INPUTS_PER_TURN || this.#workedMs > sliceMs) {
        this.#continueSoon();
        return;
      }

      const deadlineMs = machine.deadlineMs();
      const nowMs = timers.nowMs();
      const due = deadlineMs !== undefined && deadlineMs <= nowMs;
      if (!due) this.#inputsBeforeTick = undefined;
      else if (this.#inputsBeforeTick === undefined && this.#firedLate(deadlineMs, nowMs)) {
        // The thread was blocked, so the response that this deadline waits for may lie unread in a socket. Let the I/O
        // run, and handle those inputs before the tick.
        this.#continueSoon(() => {
          this.#inputsBeforeTick = this.#queue.length - this.#next;
        });
        return;
      }

      if (due && (this.#inputsBeforeTick ?? 0) === 0) {
        // A deadline set in this turn waits for the next, so that outgoing messages are sent first.
        if (taken > 0 && deadlineMs >= beganMs) {
          this.#continueSoon();
          return;
        }
        this.#ticksInARow += 1;
        if (this.#ticksInARow > MAX_TICKS_IN_A_ROW) throw new BugError("Bug in Systole: a deadline does not move");
        this.#step(TICK, nowMs);
        continue;
      }

      this.#ticksInARow = 0;
      const input = this.#queue[this.#next];
      if (input === undefined) {
        this.#arm(deadlineMs);
        return;
      }

      this.#next += 1;
      this.#compactQueue();
      if (this.#inputsBeforeTick !== undefined) this.#inputsBeforeTick -= 1;
      this.#step(input, due ? deadlineMs - BEFORE_MS : nowMs);
    }
  }

  /** True if the timer for this deadline fired late, so earlier inputs may still be unread. */
  #firedLate(deadlineMs: number, nowMs: number): boolean {
    const lateMs = this.#timer === undefined ? 0 : nowMs - Math.max(deadlineMs, this.#timer.atMs);
    return lateMs > LATE_MS && lateMs <= (this.#options.longestExcuseMs ?? Number.POSITIVE_INFINITY);
  }

  /** Compacts the queue only occasionally, because that copies it. */
  #compactQueue(): void {
    if (this.#next < INPUTS_PER_TURN && this.#next < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#next);
    this.#next = 0;
  }

  #step(input: Input | Tick, atMs: number): void {
    this.#steppedMs = Math.max(this.#steppedMs, atMs);
    const nowMs = this.#steppedMs;
    const beganMs = this.#realMs();
    for (const effect of this.#options.machine.step(input, nowMs)) this.#options.perform(effect, nowMs);
    this.#workedMs += this.#realMs() - beganMs;
  }

  #continueSoon(first?: () => void): void {
    this.#continuing = true;
    this.#options.timers.soon(() => {
      this.#continuing = false;
      this.#workedMs = 0;
      first?.();
      this.#run();
    });
  }

  /** Sets the timer for the deadline. An earlier timer is kept instead; the next one is set when it fires. */
  #arm(deadlineMs: number | undefined): void {
    const { timers } = this.#options;
    const before = this.#timer;
    if (before !== undefined && !before.fired && (deadlineMs === undefined || before.atMs <= deadlineMs)) return;
    if (before?.fired === false) before.cancel();
    this.#timer = undefined;
    if (deadlineMs === undefined) return;
    const delayMs = Math.min(Math.ceil(deadlineMs - timers.nowMs()), LONGEST_TIMER_MS);
    const timer = { atMs: deadlineMs, fired: false, cancel: () => {} };
    timer.cancel = timers.after(delayMs, () => {
      timer.fired = true;
      this.#run();
    });
    this.#timer = timer;
  }

  #fail(error: unknown): void {
    this.stop();
    this.#options.onBug(error);
  }
}
