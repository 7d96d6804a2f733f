// A simulated hardware watchdog, which resets its machine unless it is fed in time.

import type { EventQueue } from "./queue.ts";

export class Watchdog {
  readonly #queue: EventQueue;
  /** The drift of the device's clock. */
  readonly #rate: number;
  readonly #reset: () => void;
  #timeoutMs: number | undefined;
  #fedMs = 0;
  resets = 0;

  constructor(queue: EventQueue, rate: number, reset: () => void) {
    this.#queue = queue;
    this.#rate = rate;
    this.#reset = reset;
  }

  get isArmed(): boolean {
    return this.#timeoutMs !== undefined;
  }

  arm(timeoutMs: number): void {
    const isNew = this.#timeoutMs === undefined;
    this.#timeoutMs = timeoutMs;
    this.#fedMs = this.#queue.nowMs;
    if (isNew) this.#watch();
  }

  feed(): void {
    this.#fedMs = this.#queue.nowMs;
  }

  disarm(): void {
    this.#timeoutMs = undefined;
  }

  #watch(): void {
    const timeoutMs = this.#timeoutMs;
    if (timeoutMs === undefined) return;
    const atMs = this.#fedMs + timeoutMs * this.#rate;
    if (atMs > this.#queue.nowMs) {
      this.#queue.at(atMs, () => this.#watch());
      return;
    }
    this.resets += 1;
    this.#timeoutMs = undefined;
    this.#reset();
  }
}
