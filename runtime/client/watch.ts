// Waits for cluster changes: wakes on the node's push notifications, and polls as a fallback.

import { setTimeout as sleep } from "node:timers/promises";
import type { Connection } from "./connection.ts";

export interface WatchOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** Minimum pause between two iterations. Pushes during it are coalesced. */
  readonly throttleMs?: number;
  /** Maximum pause: no push announces the passing of time, which can expire a rule or a failure. */
  readonly recheckMs?: number;
  /** An earlier moment, by `performance.now()`, at which the caller has to check again without a push. */
  readonly dueAtMs?: () => number | undefined;
}

/**
 * Yields at once, and again whenever the cluster may have changed or the connection has closed. Ends on timeout or
 * abort.
 */
export async function* watch(connection: Connection, options: WatchOptions): AsyncGenerator<void> {
  const { timeoutMs, signal, throttleMs = 0, recheckMs = 2_000, dueAtMs } = options;
  const untilMs = performance.now() + timeoutMs;
  const subscription = new AbortController();
  let pushed = new AbortController();
  const wake = (): void => pushed.abort();

  signal?.addEventListener("abort", wake);
  void connection.closed.then(wake);
  // A node that hangs must not block the caller here: the caller's own request reports the failure.
  connection.subscribe(0, wake, subscription.signal).catch(wake);

  try {
    for (;;) {
      const startedMs = performance.now();
      yield;
      if (signal?.aborted || performance.now() > untilMs) return;

      // Reading a large CIB costs the node CPU time, so pause at least as long as the last iteration took.
      await sleep(Math.max(throttleMs, performance.now() - startedMs));
      const delayMs = Math.min(untilMs, startedMs + recheckMs, dueAtMs?.() ?? untilMs) - performance.now();
      await sleep(Math.max(0, delayMs), undefined, { signal: pushed.signal }).catch(() => {});
      pushed = new AbortController();
    }
  } finally {
    subscription.abort();
    signal?.removeEventListener("abort", wake);
  }
}
