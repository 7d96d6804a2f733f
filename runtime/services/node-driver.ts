// Drives the node state machine on the main thread.
//
// The host calls `turn` at a regular interval. If turns are missed, the thread has paused, and the other members may
// have evicted this node meanwhile. The machine is then held: it gets no input until the network thread has confirmed
// the view.

import { Driver, type Timers } from "../kernel/driver.ts";
import type { Machine } from "../kernel/machine.ts";
import type { RunClock } from "../kernel/run-clock.ts";
import type { NodeEffect, NodeInput } from "./messages.ts";

/** Turns per `mainSilenceMs`. */
const TURNS_IN_SILENCE = 6;

const LONGEST_TURN_MS = 500;

/** The machine yields after this much work. */
const SLICE_MS = 15;

/** A larger drift of the wall clock is reported to the machine. */
const WALL_CLOCK_STEP_MS = 20;

/** Inputs from the network thread. After a pause they go first, in their original order. */
const FROM_NETWORK_THREAD: ReadonlySet<NodeInput["type"]> = new Set<NodeInput["type"]>(["view", "message", "watched"]);

export interface NodeDriverOptions {
  readonly machine: Machine<NodeInput, NodeEffect>;
  readonly perform: (effect: NodeEffect) => void;
  /** Called after an exception has stopped the node. */
  readonly onBug: (error: unknown) => void;
  /** Real time. */
  readonly timers: Timers;
  /** A clock that stops while this thread is paused. All deadlines of the machine use it. */
  readonly clock: RunClock;
  /** After this silence, the network thread considers this thread hung. */
  readonly mainSilenceMs: number;
  /** Asks the network thread to confirm the view; the response goes to `confirmed`. */
  readonly confirm: (id: number) => void;
  /** Called after a pause, when the node is held. */
  readonly onGap: (gapMs: number) => void;
}

export class NodeDriver {
  /** How often `turn` must be called. */
  readonly turnIntervalMs: number;
  readonly #options: NodeDriverOptions;
  readonly #driver: Driver<NodeInput, NodeEffect>;
  #confirmId = 0;
  #heldSinceMs: number | undefined;
  #wallAheadMs = Number.NEGATIVE_INFINITY;
  #stalledMs = 0;

  constructor(options: NodeDriverOptions) {
    const { machine, perform, onBug, timers, clock, mainSilenceMs } = options;
    this.#options = options;
    this.turnIntervalMs = Math.min(Math.floor(mainSilenceMs / TURNS_IN_SILENCE), LONGEST_TURN_MS);
    this.#driver = new Driver({
      machine,
      perform,
      onBug,
      timers: { ...timers, nowMs: () => clock.nowMs() },
      sliceMs: SLICE_MS,
      gapGuard: {
        // Two turns were missed.
        longerThanMs: 2 * this.turnIntervalMs,
        onGap: (gapMs) => this.#hold(gapMs),
        realMs: timers.nowMs,
        first: ({ type }) => FROM_NETWORK_THREAD.has(type),
      },
    });
  }

  /** The real time since which the node is held after a pause. Undefined if it is not held. */
  get heldSinceMs(): number | undefined {
    return this.#heldSinceMs;
  }

  start(): void {
    this.#driver.wake();
  }

  input(input: NodeInput): void {
    this.#driver.input(input);
  }

  /** Tells the run clock when the next turn is due. While the node is held, that clock does not advance. */
  expectTurn(withinMs: number): void {
    if (this.#heldSinceMs === undefined) this.#options.clock.turn(withinMs);
  }

  /**
   * Wakes the machine, and reports a step of the wall clock. Call it regularly, and before anything else after a pause.
   */
  turn(epochMs: number): void {
    const { clock, timers } = this.#options;
    const nowMs = clock.nowMs();
    const wallAheadMs = epochMs - nowMs;
    const stalledMs = timers.nowMs() - nowMs;
    if (Math.max(Math.abs(wallAheadMs - this.#wallAheadMs), stalledMs - this.#stalledMs) > WALL_CLOCK_STEP_MS) {
      this.#wallAheadMs = wallAheadMs;
      this.#stalledMs = stalledMs;
      this.#driver.input({ type: "wall-clock", epochMs, stalledMs });
    } else this.#driver.wake();
  }

  /** Releases the node if this answers the latest request. */
  confirmed(id: number): void {
    if (this.#heldSinceMs === undefined || id !== this.#confirmId) return;
    this.#heldSinceMs = undefined;
    this.expectTurn(this.turnIntervalMs);
    this.#driver.release();
  }

  /** Idempotent. */
  stop(): void {
    this.#driver.stop();
  }

  #hold(gapMs: number): void {
    this.#confirmId += 1;
    this.#heldSinceMs = this.#options.timers.nowMs();
    this.#options.confirm(this.#confirmId);
    this.#options.onGap(gapMs);
  }
}
