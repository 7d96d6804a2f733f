// Requests to a worker thread, and their replies. Both ends are the same build, so nothing is validated.

import { parentPort, type Worker } from "node:worker_threads";
import { assert } from "../kernel/assert.ts";
import { errorText } from "./errors.ts";

type Outcome<Reply> = { readonly reply: Reply } | { readonly error: Error };

/**
 * The deadline of a reply. A late reply fails all requests with `error`, because a computation can be ended only with
 * its thread.
 */
interface ReplyTimeout {
  readonly afterMs: number;
  readonly error: Error;
}

/** The requesting end. Once the thread has ended, every request rejects with the reason. */
export class ThreadChannel<Request, Reply> {
  readonly #worker: Worker;
  readonly #pending = new Map<number, (outcome: Outcome<Reply>) => void>();
  #endReason: Error | undefined;
  #nextId = 0;

  constructor(worker: Worker) {
    this.#worker = worker;
    worker.on("message", (message: { id: number } & Outcome<Reply>) => this.#pending.get(message.id)?.(message));
    worker.on("error", (error: Error) => void this.end(error));
    worker.on("exit", (code) => void this.end(new Error(`the thread ended with code ${code}`)));
  }

  get hasEnded(): boolean {
    return this.#endReason !== undefined;
  }

  get isIdle(): boolean {
    return this.#pending.size === 0;
  }

  async request(request: Request, timeout?: ReplyTimeout): Promise<Reply> {
    if (this.#endReason !== undefined) throw this.#endReason;
    const id = this.#nextId++;
    this.#worker.postMessage({ id, request });

    const timer = timeout && setTimeout(() => void this.end(timeout.error), timeout.afterMs);
    const outcome = await new Promise<Outcome<Reply>>((resolve) => this.#pending.set(id, resolve));
    clearTimeout(timer);
    this.#pending.delete(id);

    if ("error" in outcome) throw outcome.error;
    return outcome.reply;
  }

  async end(reason = new Error("the thread was stopped")): Promise<void> {
    this.#endReason ??= reason;
    for (const settle of this.#pending.values()) settle({ error: this.#endReason });
    await this.#worker.terminate();
  }
}

/** The thread's end. An exception rejects only its request, and arrives as a plain `Error`. */
export function serveRequests<Request, Reply>(answer: (request: Request) => Reply | Promise<Reply>): void {
  const port = parentPort;
  assert(port !== null, "requests are served in a worker thread");

  port.on("message", async ({ id, request }: { id: number; request: Request }) => {
    try {
      port.postMessage({ id, reply: await answer(request) });
    } catch (error) {
      port.postMessage({ id, error: error instanceof Error ? error : new Error(errorText(error)) });
    }
  });
}
