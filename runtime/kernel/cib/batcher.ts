// Batches log entries: while one batch is being replicated, the next accumulates. Concurrent writers share datagrams
// and fsyncs; a single writer never waits.

import type { KernelMessage } from "../messages.ts";

export type Append = Extract<KernelMessage, { type: "append" }>;

/**
 * The longest wait for the previous batch to commit. It is bounded because a member that has missed an entry notices
 * that only when the next one arrives.
 */
export const BATCH_WAIT_MS = 100;

export class AppendBatcher {
  readonly #queued: Omit<Append, "committed">[] = [];
  /** Uncommitted batches, each with the sequence of its last entry. */
  #open: { readonly last: number; readonly beganMs: number }[] = [];

  /** When the oldest uncommitted batch was sent. */
  get oldestSinceMs(): number | undefined {
    return this.#open[0]?.beganMs;
  }

  get deadlineMs(): number | undefined {
    const newest = this.#queued.length === 0 ? undefined : this.#open.at(-1);
    return newest && newest.beganMs + BATCH_WAIT_MS;
  }

  add(message: Omit<Append, "committed">): void {
    this.#queued.push(message);
  }

  /** The next batch, if one is due. */
  next(committed: number, nowMs: number): readonly Append[] {
    this.#open = this.#open.filter(({ last }) => last > committed);
    const last = this.#queued.at(-1);
    if (last === undefined || nowMs < (this.deadlineMs ?? nowMs)) return [];
    if (last.sequence > committed) this.#open.push({ last: last.sequence, beganMs: nowMs });
    return this.#queued
      .splice(0)
      .map((entry) => (entry === last ? { ...entry, committed } : { ...entry, committed, more: true }));
  }
}
