// Sends the requests of a remote node's daemon to its owner, the member that holds its connection. Requests wait while
// the link is broken or the owner changes, and the deadlines of the agents' calls are postponed by that time
// (`linkWait`).

import { type Link, MAX_REQUESTS_IN_FLIGHT, UnansweredError } from "../node/remote/link.ts";
import { linkWait, nowMs } from "../os/clock.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import type { FromDaemon, FromOwner } from "../protocol/remote/messages.ts";
import type { LinkMethod, LinkParams, LinkResult } from "../protocol/remote/methods.ts";

/** The default timeout of a request: longer than any useful detection time, and than the fence of a lost owner. */
const OWNER_TIMEOUT_MS = 600_000;
/** While a request is open: the pause between pings, and the wait for a pong after which the link counts as broken. */
export const PING_MS = 100;

export type OwnerLink = Pick<Link<FromOwner, FromDaemon>, "request" | "send">;

export interface RequestOptions {
  readonly timeoutMs?: number;
  /** Do not send the request to the next owner if its link breaks. */
  readonly isUnrepeatable?: true;
}

export class Owner {
  #link: OwnerLink | undefined;
  readonly #waiting = new Set<() => void>();
  /** Uses half of the owner's limit, because a request that has timed out here may still count there. */
  readonly #slots = concurrencyLimit(MAX_REQUESTS_IN_FLIGHT / 2);
  #openRequests = 0;
  #pingTimer: NodeJS.Timeout | undefined;

  /** Sets the link on which requests are sent, or undefined while there is no owner. */
  use(link: OwnerLink | undefined): void {
    if (link === this.#link) return;
    this.#link = link;
    for (const wake of [...this.#waiting]) wake();
    if (link !== undefined) this.confirmLink();
  }

  /**
   * Call for each pong. Deadlines are postponed only while pings go unanswered. The wait for an owner that is merely
   * slow counts towards a deadline, because the owner counts it too.
   */
  confirmLink(): void {
    linkWait.stop();
    clearTimeout(this.#pingTimer);
    if (this.#openRequests === 0) return;

    this.#pingTimer = setTimeout(() => {
      this.#pingTimer = setTimeout(() => linkWait.start(), PING_MS).unref();
      this.tell({ type: "ping" });
    }, PING_MS).unref();
  }

  /** Sends a message that needs no response. It is dropped if there is no owner. */
  tell(message: FromDaemon): void {
    this.#link?.send(message);
  }

  /** Rejects with UnansweredError, or with the owner's reason. */
  async request<Method extends LinkMethod>(
    method: Method,
    params: LinkParams<Method>,
    options: RequestOptions = {},
  ): Promise<LinkResult<Method>> {
    this.#openRequests += 1;
    if (this.#openRequests === 1) this.confirmLink();

    try {
      return await this.#send(method, params, options);
    } finally {
      this.#openRequests -= 1;
      if (this.#openRequests === 0) this.confirmLink();
    }
  }

  async #send<Method extends LinkMethod>(
    method: Method,
    params: LinkParams<Method>,
    { timeoutMs = OWNER_TIMEOUT_MS, isUnrepeatable }: RequestOptions,
  ): Promise<LinkResult<Method>> {
    const endMs = nowMs() + timeoutMs;
    for (let tried: OwnerLink | undefined; ; ) {
      const link = await this.#linkAfter(tried, endMs);
      try {
        return await this.#slots(() => link.request(method, params, Math.max(0, endMs - nowMs())));
      } catch (error) {
        if (!(error instanceof UnansweredError) || isUnrepeatable === true) throw error;
        tried = link;
      }
    }
  }

  async #linkAfter(tried: OwnerLink | undefined, endMs: number): Promise<OwnerLink> {
    while (nowMs() < endMs) {
      if (this.#link !== undefined && this.#link !== tried) return this.#link;

      await new Promise<void>((resolve) => {
        const wake = (): void => {
          clearTimeout(timer);
          this.#waiting.delete(wake);
          resolve();
        };
        const timer = setTimeout(wake, Math.max(0, endMs - nowMs())).unref();
        this.#waiting.add(wake);
      });
    }
    throw new UnansweredError("No member of the cluster has answered in time.");
  }
}
