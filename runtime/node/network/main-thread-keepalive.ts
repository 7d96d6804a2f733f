// The main thread's regular turn: it tells the pulse and the node's clock that it turns, and measures how late it was.

import { nowMs } from "../../os/clock.ts";
import { keepPrecedence, pause } from "../../os/scheduling-priority.ts";
import type { NodeDriver } from "../../services/node-driver.ts";
import type { PulseLink } from "./worker-link.ts";

/** While an operation of the disk is under way, the thread turns as often as this: see `attend`. */
const ATTENTIVE_TURN_MS = 50;

/** The longest delay is that of the last one to two of these. */
const LAG_WINDOW_MS = 30_000;

/** Keeps main thread and pulse in touch. */
export class PulseWatch {
  readonly #pulse: PulseLink;
  readonly #driver: NodeDriver;
  readonly #onTurn: () => void;
  #timer: NodeJS.Timeout | undefined;
  #attentive: NodeJS.Timeout | undefined;
  #attended = 0;
  #turnedMs = nowMs();
  #lag = { sinceMs: nowMs(), longestMs: 0, beforeMs: 0 };

  constructor(pulse: PulseLink, driver: NodeDriver, onTurn: () => void) {
    this.#pulse = pulse;
    this.#driver = driver;
    this.#onTurn = onTurn;
  }

  /** How late a turn was at most, in the last half to whole minute. */
  get longestLagMs(): number {
    return Math.max(this.#lag.longestMs, this.#lag.beforeMs);
  }

  start(): void {
    this.#turn();
    this.#timer = setInterval(() => this.#turn(), this.#driver.turnIntervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    clearInterval(this.#attentive);
  }

  /**
   * Something is under way that has to be quick, and of which only this thread hears: until the returned function is called, little
   * time passes for the node's deadlines while this thread cannot run.
   */
  attend(): () => void {
    this.#attended += 1;
    if (this.#attended === 1) {
      this.#tellClock();
      this.#attentive ??= setInterval(() => this.#attend(), ATTENTIVE_TURN_MS);
    }
    return () => {
      this.#attended -= 1;
    };
  }

  /** The timer outlives what it is for by a turn: most of what is attended to is over at once. */
  #attend(): void {
    if (this.#attended === 0) {
      clearInterval(this.#attentive);
      this.#attentive = undefined;
    }
    this.#tellClock();
  }

  #tellClock(): void {
    this.#driver.expectTurn(this.#attentive === undefined ? this.#driver.turnIntervalMs : ATTENTIVE_TURN_MS);
  }

  #turn(): void {
    pause();
    keepPrecedence();
    this.#tellClock();
    const atMs = nowMs();
    this.#measure(atMs);
    this.#turnedMs = atMs;
    this.#pulse.alive();
    this.#onTurn();
  }

  #measure(atMs: number): void {
    if (atMs - this.#lag.sinceMs > LAG_WINDOW_MS) {
      this.#lag = { sinceMs: atMs, longestMs: 0, beforeMs: this.#lag.longestMs };
    }
    this.#lag.longestMs = Math.max(this.#lag.longestMs, atMs - this.#turnedMs - this.#driver.turnIntervalMs);
  }
}
