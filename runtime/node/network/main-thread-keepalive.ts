// Periodic tick of the main thread: sends a keepalive to the network thread, advances the node's clock, and measures
// event loop lag.

import { nowMs } from "../../os/clock.ts";
import { maintainPriority, yieldCpu } from "../../os/scheduling-priority.ts";
import { alignedDelayMs } from "../../os/timers.ts";
import type { NodeDriver } from "../../services/node-driver.ts";
import type { NetworkLink } from "./worker-link.ts";

/** Tick interval while a disk operation is pending; see `tickFaster`. */
const FAST_TICK_MS = 50;

/** The reported lag is the maximum of the last one to two windows. */
const LAG_WINDOW_MS = 30_000;

export class MainThreadKeepalive {
  readonly #network: NetworkLink;
  readonly #driver: NodeDriver;
  readonly #onTick: () => void;
  #timer: NodeJS.Timeout | undefined;
  #fastTimer: NodeJS.Timeout | undefined;
  #urgentOperations = 0;
  #lastTickMs = nowMs();
  /** The time from which a keepalive is overdue. Infinity while the tick is stopped. */
  #overdueMs = Number.POSITIVE_INFINITY;
  #lag = { sinceMs: nowMs(), longestMs: 0, beforeMs: 0 };

  constructor(network: NetworkLink, driver: NodeDriver, onTick: () => void) {
    this.#network = network;
    this.#driver = driver;
    this.#onTick = onTick;
  }

  /** The longest delay of a tick in the last 30 to 60 seconds. */
  get longestLagMs(): number {
    return Math.max(this.#lag.longestMs, this.#lag.beforeMs);
  }

  start(): void {
    this.#tick();
  }

  stop(): void {
    clearTimeout(this.#timer);
    clearInterval(this.#fastTimer);
    this.#overdueMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Sends a keepalive if a long turn of the event loop delays the tick. Call only for work of which a turn has a
   * bounded amount: a call in an endless loop would hide the hang.
   */
  progressed(): void {
    if (nowMs() > this.#overdueMs) this.#sendKeepalive();
  }

  #sendKeepalive(): void {
    this.#overdueMs = nowMs() + this.#driver.turnIntervalMs;
    this.#network.post({ type: "alive" });
  }

  /**
   * Ticks every `FAST_TICK_MS` until the returned function is called. Use it for an urgent operation whose end only
   * this thread can observe, such as a disk write. A stall of this thread then barely counts toward the node's
   * deadlines.
   */
  tickFaster(): () => void {
    this.#urgentOperations += 1;
    if (this.#urgentOperations === 1) {
      this.#updateClock();
      this.#fastTimer ??= setInterval(() => this.#fastTick(), FAST_TICK_MS);
    }
    return () => {
      this.#urgentOperations -= 1;
    };
  }

  /** The timer outlives the operation by one tick, because most operations finish at once. */
  #fastTick(): void {
    if (this.#urgentOperations === 0) {
      clearInterval(this.#fastTimer);
      this.#fastTimer = undefined;
    }
    this.#updateClock();
  }

  #updateClock(): void {
    this.#driver.expectTurn(this.#fastTimer === undefined ? this.#driver.turnIntervalMs : FAST_TICK_MS);
  }

  #tick(): void {
    this.#timer = setTimeout(() => this.#tick(), alignedDelayMs(this.#driver.turnIntervalMs));
    yieldCpu();
    maintainPriority();
    this.#updateClock();
    const atMs = nowMs();
    this.#measure(atMs);
    this.#lastTickMs = atMs;
    this.#sendKeepalive();
    this.#onTick();
  }

  #measure(atMs: number): void {
    if (atMs - this.#lag.sinceMs > LAG_WINDOW_MS) {
      this.#lag = { sinceMs: atMs, longestMs: 0, beforeMs: this.#lag.longestMs };
    }
    this.#lag.longestMs = Math.max(this.#lag.longestMs, atMs - this.#lastTickMs - this.#driver.turnIntervalMs);
  }
}
