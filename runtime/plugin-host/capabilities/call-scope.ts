// Tracks a call's open programs, connections and listeners. Each counts against the instance's limits, and is closed
// when the call ends.

import { whenAborted } from "../../os/deadline.ts";
import type { Concurrent, InstanceLimits } from "./limits.ts";

export class CallScope {
  readonly signal: AbortSignal;
  readonly #limits: InstanceLimits;
  readonly #open = new Set<(reason: unknown) => void>();

  constructor(signal: AbortSignal, limits: InstanceLimits) {
    this.signal = signal;
    this.#limits = limits;
    whenAborted(signal, () => {
      for (const close of this.#open) close(signal.reason);
    });
  }

  /**
   * Registers something before it is opened, and returns an idempotent release function. Throws if the call has ended,
   * and PluginError at the limit.
   */
  add(kind: Concurrent, close: (reason: unknown) => void): () => void {
    this.signal.throwIfAborted();
    const release = this.#limits.acquire(kind);
    const entry = (reason: unknown): void => close(reason);
    this.#open.add(entry);
    return () => {
      if (this.#open.delete(entry)) release();
    };
  }
}
