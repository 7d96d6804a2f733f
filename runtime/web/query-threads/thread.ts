// The server's side of a query thread, which starts on first use and ends when it is idle.

import { SystoleError } from "../../os/errors.ts";
import { ThreadChannel } from "../../os/thread-channel.ts";
import { startOrdinaryWorker } from "../../os/threads.ts";
import type { ApiFailure } from "../contract.ts";
import type { Audience } from "../feed/node-connection.ts";

/** An idle thread holds tens of megabytes, and a new one costs a fraction of a second. */
const IDLE_TIMEOUT_MS = 300_000;
/** The longest query, a what-if of the largest cluster, takes a fraction of this. */
const REPLY_TIMEOUT_MS = 300_000;

export interface QueryRequest extends Audience {
  /** The control socket of the node to ask. */
  readonly socket: string;
  readonly name: string;
  readonly input: unknown;
}

/** The result is JSON, because parsing is faster than a structured clone. */
export type QueryReply = { readonly json: string } | { readonly failure: ApiFailure };

export class QueryThread {
  #channel: ThreadChannel<QueryRequest, QueryReply> | undefined;
  #idleTimer: NodeJS.Timeout | undefined;

  async answer(request: QueryRequest): Promise<unknown> {
    if (this.#channel?.hasEnded !== false) this.#channel = new ThreadChannel(startOrdinaryWorker("web-query", {}));

    const late = `A query did not end within ${REPLY_TIMEOUT_MS / 1_000} s and was cancelled.`;
    const timeout = { afterMs: REPLY_TIMEOUT_MS, error: new SystoleError("no-answer", late) };
    const reply = await this.#channel.request(request, timeout).finally(() => this.#restartIdleTimer());
    if ("json" in reply) return JSON.parse(reply.json);

    const { code, message, details } = reply.failure;
    throw new SystoleError({ relayed: code }, message, { details });
  }

  async stop(): Promise<void> {
    await this.#channel?.end(new SystoleError("stopping", "The console's server is stopping."));
  }

  #restartIdleTimer(): void {
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => this.#channel?.isIdle && this.stop(), IDLE_TIMEOUT_MS).unref();
  }
}
