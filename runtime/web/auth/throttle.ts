// Limits failed logins.

export const MAX_FAILURES = 10;
export const WINDOW_MS = 60_000;
/** Bounds the memory that strangers can occupy. */
const MAX_KEYS = 10_000;

/** Counts failures by key, in a window that begins with the first failure. */
export class Throttle {
  /** Oldest first. */
  readonly #windows = new Map<string, { readonly sinceMs: number; failures: number }>();

  isBlocked(key: string, nowMs: number): boolean {
    return (this.#current(key, nowMs)?.failures ?? 0) >= MAX_FAILURES;
  }

  recordFailure(key: string, nowMs: number): void {
    const window = this.#current(key, nowMs) ?? { sinceMs: nowMs, failures: 0 };
    window.failures += 1;
    this.#windows.set(key, window);
    const [oldest = ""] = this.#windows.keys();
    if (this.#windows.size > MAX_KEYS) this.#windows.delete(oldest);
  }

  #current(key: string, nowMs: number) {
    const window = this.#windows.get(key);
    if (window === undefined || nowMs - window.sinceMs < WINDOW_MS) return window;
    this.#windows.delete(key);
    return undefined;
  }
}
