// Appends the host's own lines to the output files of instances, in the background. One write is under way at a time,
// so a disk that hangs holds one thread. What cannot be written is dropped.

import { withResolvers } from "../../os/concurrency.ts";
import { resultWithin } from "../../os/deadline.ts";
import { appendOutput } from "./output-directory.ts";

/** The most text that may wait to be written, for all instances together. */
const MAX_PENDING_CHARACTERS = 1024 * 1024;
/** How long `flush` waits at most. A healthy disk takes a millisecond. */
const MAX_WAIT_MS = 50;

interface Batch {
  text: string;
  readonly queuedMs: number;
  readonly written: ReturnType<typeof withResolvers<void>>;
}

export class OutputAppender {
  readonly #directory: string;
  /** By instance, in the order of their first lines. */
  readonly #queued = new Map<string, Batch>();
  #writing: { readonly instance: string; readonly batch: Batch } | undefined;
  #pendingCharacters = 0;

  constructor(directory: string) {
    this.#directory = directory;
  }

  append(instance: string, text: string): void {
    if (this.#pendingCharacters + text.length > MAX_PENDING_CHARACTERS) return;
    this.#pendingCharacters += text.length;

    const batch = this.#queued.get(instance) ?? { text: "", queuedMs: performance.now(), written: withResolvers() };
    batch.text += text;
    this.#queued.set(instance, batch);
    if (this.#writing === undefined) void this.#drain();
  }

  /**
   * Resolves when the pending lines of the instance, or of all, are written, so that later output follows them. Waits
   * only briefly, and not at all once the disk has fallen behind.
   */
  async flush(instance?: string): Promise<void> {
    if (this.#writing === undefined) return;
    const { instance: current, batch: oldest } = this.#writing;
    const pending = [[current, oldest] as const, ...this.#queued];
    const [, last] = pending.findLast(([name]) => name === (instance ?? name)) ?? [];

    const leftMs = oldest.queuedMs + MAX_WAIT_MS - performance.now();
    if (last !== undefined && leftMs > 0) await resultWithin(leftMs, last.written.promise);
  }

  async #drain(): Promise<void> {
    for (const [instance, batch] of this.#queued) {
      this.#queued.delete(instance);
      this.#writing = { instance, batch };
      await appendOutput(this.#directory, instance, batch.text).catch(() => undefined);
      this.#pendingCharacters -= batch.text.length;
      batch.written.resolve();
    }
    this.#writing = undefined;
  }
}
