// A cheap cancellation token for calls and attempts. It creates an AbortSignal only on demand, because those are slow
// to create and abort in Node.js 20.

import { setMaxListeners } from "node:events";

export class Lifetime {
  #isOver = false;
  #reason: unknown;
  #controller: AbortController | undefined;
  #listeners: (() => void)[] = [];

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

  /** Calls the listener at once if it has already ended. */
  onEnd(listener: () => void): void {
    if (this.#isOver) listener();
    else this.#listeners.push(listener);
  }

  /** A child that ends no later than this one. */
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
