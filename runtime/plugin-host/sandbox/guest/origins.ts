// Tells which resource has caused the running code, for log lines without a `ctx`: those of `console`, and uncaught
// errors. One process serves all resources of a plugin.

import type { AsyncLocalStorage } from "node:async_hooks";

export class Origins {
  #storage: AsyncLocalStorage<string> | undefined;
  /** The resource whose call has begun or continued last. */
  #latest: string | undefined;

  /** Exact tracking costs memory, so only a module that prints, or pays for it anyway, gets it. Call it before the lockdown. */
  async prepare(source: string, hasFullTrust: boolean): Promise<void> {
    if (hasFullTrust || /\bconsole\b|node:async_hooks/.test(source))
      this.#storage = new (await import("node:async_hooks")).AsyncLocalStorage();
  }

  /** Undefined before the first call. */
  get current(): string | undefined {
    return this.#storage?.getStore() ?? this.#latest;
  }

  run<Result>(resource: string, work: () => Result): Result {
    this.#latest = resource;
    return this.#storage === undefined ? work() : this.#storage.run(resource, work);
  }

  /** A call has got a response from the host. */
  resume(resource: string | undefined): void {
    this.#latest = resource ?? this.#latest;
  }
}
