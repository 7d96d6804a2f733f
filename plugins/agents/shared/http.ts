// HTTP health and readiness checks, for agents that monitor a service by URL.

import { AgentError, backoff, type Daemon, type Fetch } from "systole/sdk";

export interface ExpectedResponse {
  /** Such as `200` or `200-299,401`. Default: any below 400. */
  readonly status?: string;
  /** Must occur in the body. */
  readonly text?: string;
  readonly timeoutMs?: number;
  /** SHA-256 of the server's certificate. */
  readonly pinSha256?: string;
}

const SHOWN_CHARACTERS = 60;

function matchesStatus(status: number, wanted: string): boolean {
  return wanted.split(",").some((range) => {
    const [first = "", last = first] = range.split("-");
    return status >= Number(first) && status <= Number(last);
  });
}

/** Returns why the URL is unhealthy, or undefined. */
export async function urlProblem(
  fetch: Fetch,
  url: string,
  wanted: ExpectedResponse = {},
): Promise<string | undefined> {
  const { status: allowed = "200-399", text: part, timeoutMs, pinSha256 } = wanted;
  try {
    const { status, text } = await fetch(url, {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(pinSha256 === undefined ? {} : { tls: { pinSha256 } }),
    });
    if (!matchesStatus(status, allowed)) return `${url} answered with status ${status}`;
    if (part === undefined || text.includes(part)) return undefined;
    return `the answer of ${url} does not have "${part}" in it: ${JSON.stringify(text.slice(0, SHOWN_CHARACTERS))}`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Short, because this wait is part of every failover. */
const FAST_BACKOFF = backoff(2, 8);
/** A program that takes longer to start is polled less often. */
const FAST_POLL_PERIOD_MS = 1_000;
const SLOW_POLL_MS = 100;
/** Per request. A program that accepts connections without responding is polled again. */
const REQUEST_TIMEOUT_MS = 1_000;

/** Time reserved for reporting the last problem: at most this long, and at most this share of the call. */
const REPORTING_MS = 500;
const REPORTING_SHARE = 0.1;

interface ReadinessDeps {
  readonly daemon: Daemon;
  readonly fetch: Fetch;
  readonly sleep: (ms: number) => Promise<void>;
  readonly remainingMs: () => number;
}

/** Polls until the URL responds. Rejects when the program exits, or with the last problem shortly before the deadline. */
export async function untilReady(url: string, { daemon, fetch, sleep, remainingMs }: ReadinessDeps): Promise<void> {
  const reserveMs = Math.min(REPORTING_MS, remainingMs() * REPORTING_SHARE);
  let waitedMs = 0;
  let lastProblem: string | undefined;
  for (;;) {
    const delayMs = waitedMs < FAST_POLL_PERIOD_MS ? FAST_BACKOFF(waitedMs) : SLOW_POLL_MS;
    if (remainingMs() <= reserveMs + delayMs) break;
    await sleep(delayMs);
    waitedMs += delayMs;
    const { identity, ended } = await daemon.adopt();
    if (identity === undefined) throw new AgentError("generic", `${ended ?? "It ended"}, before ${url} answered.`);
    const timeoutMs = Math.max(1, Math.min(REQUEST_TIMEOUT_MS, Math.ceil(remainingMs() - reserveMs)));
    const problem = await urlProblem(fetch, url, { timeoutMs });
    if (problem === undefined) return;
    // A request that the deadline cut short is less informative than the previous one.
    if (lastProblem === undefined || remainingMs() > reserveMs + 1) lastProblem = problem;
  }
  throw new AgentError("generic", `It did not become ready in time. Last answer: ${lastProblem ?? "none"}`);
}
