// Tracks a call's open programs, connections and listeners. Each counts against the instance's limits, and is closed
// when the call ends.

import type { Lifetime } from "../lifetime.ts";
import type { Concurrent, InstanceLimits } from "./limits.ts";

export class CallScope {
  readonly lifetime: Lifetime;
  readonly #limits: InstanceLimits;
  /** A set of its own, since the lifetime keeps its listeners, and that of a transport lasts as long as the node. */
  readonly #open = new Set<(reason: unknown) => void>();

  constructor(lifetime: Lifetime, limits: InstanceLimits) {
    this.lifetime = lifetime;
    this.#limits = limits;
    lifetime.onEnd(() => {
      for (const close of this.#open) close(lifetime.reason);
    });
  }

  /**
   * Registers something before it is opened, and returns an idempotent release function. Throws if the call has ended,
   * and PluginError at the limit.
   */
  add(kind: Concurrent, close: (reason: unknown) => void): () => void {
    this.lifetime.throwIfOver();
    const release = this.#limits.acquire(kind);
    const entry = (reason: unknown): void => close(reason);
    this.#open.add(entry);
    return () => {
      if (this.#open.delete(entry)) release();
    };
  }
}
