// Both ends of a worker thread that keeps a copy of the CIB: the planner's, and that of the observers.

import { setImmediate as nextTurn } from "node:timers/promises";
import { type Worker, workerData } from "node:worker_threads";
import { assert } from "../../kernel/assert.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { serveRequests, ThreadChannel } from "../../os/thread-channel.ts";
import { Copy, type CopyStep, copyPieces } from "./copy.ts";
import { BUILD } from "./plans.ts";

/** The main thread's end. Once the thread has ended, every request rejects. */
export class CibThread<Request extends object, Reply> {
  /** A string is a piece of the copy. */
  readonly channel: ThreadChannel<string | Request, Reply>;
  readonly #timeoutMs: number;
  readonly #serialize = concurrencyLimit(1);
  #copied: Element | undefined;

  constructor(worker: Worker, timeoutMs: number) {
    this.channel = new ThreadChannel(worker);
    this.#timeoutMs = timeoutMs;
  }

  /** Requests arrive in order. Without `cib`, the copy stays as it is. */
  async request(request: Request, cib?: Element): Promise<Reply> {
    const timeout = { afterMs: this.#timeoutMs, error: new Error(`no reply within ${this.#timeoutMs} ms`) };
    const { reply } = await this.#serialize(async () => {
      if (cib !== undefined) await this.#copy(cib);
      return { reply: this.channel.request(request, timeout) };
    });
    // Yield to the event loop, or Node.js would deliver the next reply in the same turn.
    return await reply.finally(nextTurn);
  }

  async #copy(cib: Element): Promise<void> {
    let isFirst = true;
    for (const piece of copyPieces(this.#copied, cib)) {
      if (!isFirst) await nextTurn();
      isFirst = false;
      this.channel.request(piece).catch((error: Error) => this.channel.end(error));
    }
    this.#copied = cib;
  }
}

/** The thread's end. Its `workerData` is the `BUILD` of the main thread. */
export function serveWithCib<Request extends object>(answer: (request: Request, cib: Element) => unknown): void {
  // The thread's modules are loaded long after the node's start, so an upgrade may have replaced them.
  if (workerData !== BUILD) throw new Error("another release was installed while this node runs");
  const copy = new Copy();

  serveRequests((request: string | Request) => {
    if (typeof request === "string") {
      const steps: readonly CopyStep[] = JSON.parse(request);
      for (const step of steps) copy.apply(step);
      return undefined;
    }
    assert(copy.root !== undefined, "a request without a CIB");
    return answer(request, copy.root);
  });
}
