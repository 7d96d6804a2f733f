// Appends the host's own lines to the output files of instances, in the background. One write is under way at a time,
// so a disk that hangs holds one thread. What cannot be written is dropped.

import { withResolvers } from "../../os/concurrency.ts";
import { resultWithin, unlessAborted } from "../../os/deadline.ts";
import { appendOutput, claimOutput } from "./output-directory.ts";

/** The most text that may wait to be written, for all instances together. */
const MAX_PENDING_CHARACTERS = 1024 * 1024;
/** How long `flush` waits at most. A healthy disk takes a millisecond. */
const MAX_WAIT_MS = 50;

interface Batch {
  /** Each part may begin with a claim of the file. */
  readonly parts: { readonly createdEpochMs: number | undefined; text: string }[];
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

  /** With `createdEpochMs`, the file is first claimed for the resource that was created then. */
  append(instance: string, text: string, createdEpochMs?: number): void {
    if (this.#pendingCharacters + text.length > MAX_PENDING_CHARACTERS) return;
    this.#pendingCharacters += text.length;

    const batch = this.#queued.get(instance) ?? { parts: [], queuedMs: performance.now(), written: withResolvers() };
    const last = batch.parts.at(-1);
    if (last !== undefined && last.createdEpochMs === createdEpochMs) last.text += text;
    else batch.parts.push({ createdEpochMs, text });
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

  /** Like `flush`, but waits for a pending claim of the instance's file until the signal aborts. */
  async settle(instance: string, signal: AbortSignal): Promise<void> {
    const batches = [
      this.#queued.get(instance),
      this.#writing?.instance === instance ? this.#writing.batch : undefined,
    ];
    const last = batches.find((batch) => batch?.parts.some(({ createdEpochMs }) => createdEpochMs !== undefined));
    if (last !== undefined) await unlessAborted(last.written.promise, signal);
    await this.flush(instance);
  }

  async #drain(): Promise<void> {
    for (const [instance, batch] of this.#queued) {
      this.#queued.delete(instance);
      this.#writing = { instance, batch };
      for (const { createdEpochMs, text } of batch.parts) {
        if (createdEpochMs !== undefined)
          await claimOutput(this.#directory, instance, createdEpochMs).catch(() => undefined);
        if (text !== "") await appendOutput(this.#directory, instance, text).catch(() => undefined);
        this.#pendingCharacters -= text.length;
      }
      batch.written.resolve();
    }
    this.#writing = undefined;
  }
}
