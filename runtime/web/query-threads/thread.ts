// The server's side of a query thread, which starts on first use and ends when it is idle.

import type { Worker } from "node:worker_threads";
import { SystoleError } from "../../os/errors.ts";
import { startOrdinaryWorker } from "../../os/threads.ts";
import type { FromQueryThread, QueryRequest, ToQueryThread } from "./protocol.ts";

/** An idle thread holds tens of megabytes, and a new one costs a fraction of a second. */
const IDLE_TIMEOUT_MS = 300_000;
/**
 * A computation can be ended only with its thread. The longest, a what-if of the largest cluster, takes a fraction of
 * this.
 */
const REPLY_TIMEOUT_MS = 300_000;

export class QueryThread {
  readonly #pending = new Map<number, { resolve(result: unknown): void; reject(error: Error): void }>();
  #worker: Worker | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #nextId = 0;

  async answer(request: QueryRequest): Promise<unknown> {
    clearTimeout(this.#idleTimer);
    this.#worker ??= this.#start();
    const message: ToQueryThread = { ...request, id: this.#nextId++ };
    this.#worker.postMessage(message);
    const late = `A query did not end within ${REPLY_TIMEOUT_MS / 1_000} s and was cancelled.`;
    const timer = setTimeout(() => void this.#end(new SystoleError("no-answer", late)), REPLY_TIMEOUT_MS);
    try {
      return await new Promise((resolve, reject) => this.#pending.set(message.id, { resolve, reject }));
    } finally {
      clearTimeout(timer);
      this.#pending.delete(message.id);
      clearTimeout(this.#idleTimer);
      if (this.#pending.size === 0) this.#idleTimer = setTimeout(() => void this.stop(), IDLE_TIMEOUT_MS).unref();
    }
  }

  stop(): Promise<void> {
    return this.#end(new SystoleError("stopping", "The console's server is stopping."));
  }

  #start(): Worker {
    const worker = startOrdinaryWorker("web-query", {});
    const fail = (error: Error): void => {
      if (this.#worker === worker) void this.#end(error);
    };
    worker.on("message", (reply: FromQueryThread) => this.#receive(reply));
    worker.on("error", fail);
    worker.on("exit", (code) => fail(new Error(`The query thread ended with code ${code}.`)));
    return worker;
  }

  #receive(reply: FromQueryThread): void {
    const waiting = this.#pending.get(reply.id);
    if ("json" in reply) waiting?.resolve(JSON.parse(reply.json));
    else if ("bug" in reply) waiting?.reject(reply.bug);
    else {
      const { code, message, details } = reply.failure;
      waiting?.reject(new SystoleError({ relayed: code }, message, { details }));
    }
  }

  async #end(reason: Error): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    for (const { reject } of this.#pending.values()) reject(reason);
    await worker?.terminate();
  }
}
