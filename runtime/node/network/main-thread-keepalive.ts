// Periodic tick of the main thread: sends a keepalive to the network thread, advances the node's clock, and measures event loop lag.

import { nowMs } from "../../os/clock.ts";
import { keepPrecedence, pause } from "../../os/scheduling-priority.ts";
import type { NodeDriver } from "../../services/node-driver.ts";
import type { PulseLink } from "./worker-link.ts";

/** Tick interval while a disk operation is pending; see `tickFaster`. */
const ATTENTIVE_TURN_MS = 50;

/** The reported lag is the maximum of the last one to two windows. */
const LAG_WINDOW_MS = 30_000;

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

  /** The longest delay of a tick in the last 30 to 60 seconds. */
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
   * For an urgent operation whose completion only this thread can observe. Until the returned function is called, time in which this thread cannot run
   * barely counts toward the node's deadlines.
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

  /** The timer outlives the operation by one tick, because most operations finish at once. */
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
