// Tells which resource has caused the running code, for log lines without a `ctx`: those of `console`, and uncaught
// errors. One process serves all resources of a plugin.

import type { AsyncLocalStorage } from "node:async_hooks";

export class Origins {
  #storage: AsyncLocalStorage<string> | undefined;
  /** The resource whose call has begun or continued last. */
  #latest: string | undefined;

  /**
   * Enables exact tracking with AsyncLocalStorage. That costs memory, so it is done only for a module that uses
   * `console` or has loaded async hooks anyway. Others get the latest resource as a guess. Call this before the
   * lockdown.
   */
  async prepare(source: string, hasFullTrust: boolean): Promise<void> {
    if (hasFullTrust || /\bconsole\b|node:async_hooks/.test(source))
      this.#storage = new (await import("node:async_hooks")).AsyncLocalStorage();
  }

  /** The resource that has caused the running code. Undefined before the first call. */
  get current(): string | undefined {
    return this.#storage?.getStore() ?? this.#latest;
  }

  run<Result>(resource: string, work: () => Result): Result {
    this.#latest = resource;
    return this.#storage === undefined ? work() : this.#storage.run(resource, work);
  }

  /** Notes that a call for this resource continues, because the host has answered its request. */
  resume(resource: string | undefined): void {
    this.#latest = resource ?? this.#latest;
  }
}
