// Helpers for the clients of HTTP APIs: basic authentication, and retries for a server that throttles.

import type { BaseContext, FetchResult } from "./context.ts";
import { backoff } from "./poll.ts";

const DELAYS = backoff(250, 4_000);
/** The time that must remain after a delay, so that one more request fits before the call's deadline. */
const RESERVE_MS = 1_000;

/**
 * The value of the header Authorization for HTTP Basic, in UTF-8. `btoa` alone fails for most characters beyond ASCII.
 */
export function basicAuthorization(username: string, password: string): string {
  return `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${username}:${password}`)))}`;
}

/**
 * Repeats a request while the server is busy: by default, for the statuses 429 and 503. It waits with exponential
 * backoff and jitter, and at least for the seconds in Retry-After. Shortly before the call's deadline it resolves with
 * the last response, so that the caller can report the reason.
 */
export async function retryWhileBusy(
  { sleep, remainingMs }: Pick<BaseContext<unknown>, "sleep" | "remainingMs">,
  send: () => Promise<FetchResult>,
  isBusy: (response: FetchResult) => boolean = ({ status }) => status === 429 || status === 503,
): Promise<FetchResult> {
  for (let waitedMs = 0; ; ) {
    const response = await send();
    if (!isBusy(response)) return response;

    // The jitter keeps the nodes from retrying in step.
    const ownMs = Math.round(DELAYS(waitedMs) * (1 + Math.random() / 2));
    const delayMs = Math.max(ownMs, 1_000 * (Number(response.headers["retry-after"]) || 0));
    if (delayMs + RESERVE_MS > remainingMs()) return response;
    await sleep(delayMs);
    waitedMs += delayMs;
  }
}
