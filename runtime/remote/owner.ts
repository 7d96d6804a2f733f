// The daemon's requests to whichever member owns the node. They wait while the owner changes, so that no agent fails
// because of that.

import { type Link, MAX_REQUESTS_IN_FLIGHT, UnansweredError } from "../node/remote/link.ts";
import { nowMs } from "../os/clock.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import type { FromDaemon, FromOwner } from "../protocol/remote/messages.ts";
import type { LinkMethod, LinkParams, LinkResult } from "../protocol/remote/methods.ts";

/** Covers the fence of a lost owner. The timeout of the agent's call is usually shorter. */
const OWNER_TIMEOUT_MS = 60_000;

export type OwnerLink = Pick<Link<FromOwner, FromDaemon>, "request" | "send">;

export interface RequestOptions {
  readonly timeoutMs?: number;
  /** It is not sent to the next owner if its link breaks. */
  readonly isUnrepeatable?: true;
}

export class Owner {
  #link: OwnerLink | undefined;
  readonly #waiting = new Set<() => void>();
  /** Half of the limit: a request that has timed out here may still count there. */
  readonly #slots = concurrencyLimit(MAX_REQUESTS_IN_FLIGHT / 2);

  /** The link on which requests are served. */
  use(link: OwnerLink | undefined): void {
    if (link === this.#link) return;
    this.#link = link;
    for (const wake of [...this.#waiting]) wake();
  }

  /** Dropped if there is no owner. */
  tell(message: FromDaemon): void {
    this.#link?.send(message);
  }

  /** Rejects with UnansweredError, or with the owner's reason. */
  async request<Method extends LinkMethod>(
    method: Method,
    params: LinkParams<Method>,
    { timeoutMs = OWNER_TIMEOUT_MS, isUnrepeatable }: RequestOptions = {},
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
