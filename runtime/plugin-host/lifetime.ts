// The time in which a call, or one attempt at it, is wanted. An AbortSignal says the same, but in Node.js 20 it is slow to make and to fire. So a signal is
// only made for who waits with it.

import { setMaxListeners } from "node:events";

/** It ends once. */
export class Lifetime {
  #isOver = false;
  #reason: unknown;
  #controller: AbortController | undefined;
  #listeners: (() => void)[] = [];

  /** Until the signal fires. */
  static until(signal: AbortSignal): Lifetime {
    const lifetime = new Lifetime();
    if (signal.aborted) lifetime.end(signal.reason);
    else signal.addEventListener("abort", () => lifetime.end(signal.reason), { once: true });
    return lifetime;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get reason(): unknown {
    return this.#reason;
  }

  /** Fires at the end. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      const controller = new AbortController();
      // A plugin may wait for many things at once.
      setMaxListeners(0, controller.signal);
      this.#controller = controller;
      this.onEnd(() => controller.abort(this.#reason));
    }
    return this.#controller.signal;
  }

  throwIfOver(): void {
    if (this.#isOver) throw this.#reason;
  }

  /** At once, if it is over. */
  onEnd(listener: () => void): void {
    if (this.#isOver) listener();
    else this.#listeners.push(listener);
  }

  /** One that ends with this one at the latest. */
  part(): Lifetime {
    const part = new Lifetime();
    this.onEnd(() => part.end(this.#reason));
    return part;
  }

  end(reason: unknown): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reason = reason;
    for (const listener of this.#listeners) listener();
    this.#listeners = [];
  }
}
