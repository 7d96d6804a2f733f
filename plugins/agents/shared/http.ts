// HTTP health and readiness checks, for agents that monitor a service by URL.

import { AgentError, backoff, type Daemon, type Fetch, isAgentError, type ResourceReport, Type } from "systole/sdk";

export interface ExpectedResponse {
  /** Such as `200` or `200-299,401`. Default: any below 400, and the statuses of a busy server are no failure. */
  readonly status?: string;
  /** Must occur in the body. */
  readonly text?: string;
  readonly timeoutMs?: number;
  /** SHA-256 of the server's certificate. */
  readonly pinSha256?: string;
}

/** `dropped`: the server closed the connection without a response. `silent`: the request timed out. */
export type Symptom = "dropped" | "silent";

interface Problem {
  readonly reason: string;
  /** `busy`: the server says so itself. */
  readonly symptom?: Symptom | "busy" | undefined;
}

export type Health = "running" | ResourceReport | { readonly failed: string };

const SHOWN_CHARACTERS = 60;
/**
 * Unauthorized and Too Many Requests. Health pages report a failure with 503, and web servers a lost directory with
 * 403.
 */
const BUSY_STATUSES = [401, 429];
const SYMPTOMS = new Map<string | undefined, Symptom>([
  ["ECONNRESET", "dropped"],
  ["EPIPE", "dropped"],
  ["UND_ERR_SOCKET", "dropped"],
  ["ETIMEDOUT", "silent"],
  ["UND_ERR_CONNECT_TIMEOUT", "silent"],
]);
/** A server that takes longer to respond is degraded. */
const SLOW_MS = 2_000;

/** Time reserved for diagnosing and reporting a problem: at most this long, and at most this share of the call. */
const REPORTING_MS = 1_500;
const REPORTING_SHARE = 0.1;
/** For a call without a deadline. */
const MAX_TIMEOUT_MS = 3_600_000;

export function ReadyUrl(subject: "service" | "guest") {
  const description = `Health check URL. The ${subject} counts as started and healthy while it responds with a status below 400`;
  return Type.Optional(Type.String({ description, pattern: "^https?://" }));
}

/** How long a check may take, so that its result is reported before the operation times out. */
export function checkTimeMs(remainingMs: number): number {
  const reserveMs = Math.min(REPORTING_MS, remainingMs * REPORTING_SHARE);
  return Math.max(1, Math.floor(Math.min(remainingMs - reserveMs, MAX_TIMEOUT_MS)));
}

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
): Promise<Problem | undefined> {
  const { status: allowed = "200-399", text: part, timeoutMs, pinSha256 } = wanted;
  try {
    const { status, text } = await fetch(url, {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(pinSha256 === undefined ? {} : { tls: { pinSha256 } }),
    });
    if (!matchesStatus(status, allowed)) {
      const isBusy = wanted.status === undefined && BUSY_STATUSES.includes(status);
      return { reason: `${url} answered with status ${status}`, symptom: isBusy ? "busy" : undefined };
    }
    if (part === undefined || text.includes(part)) return undefined;
    const shown = JSON.stringify(text.slice(0, SHOWN_CHARACTERS));
    return { reason: `the response of ${url} does not contain "${part}": ${shown}` };
  } catch (error) {
    const symptom = isAgentError(error) ? SYMPTOMS.get(error.systemCode) : undefined;
    return { reason: error instanceof Error ? error.message : String(error), symptom };
  }
}

/**
 * A busy server is degraded, because a restart would only interrupt its clients. `isFull`: whether the symptom means
 * that it is out of connections.
 */
export async function urlHealth(
  fetch: Fetch,
  url: string,
  wanted: ExpectedResponse,
  isFull: (symptom: Symptom) => Promise<boolean> = async () => false,
): Promise<Health> {
  const beganMs = performance.now();
  const problem = await urlProblem(fetch, url, wanted);
  const degraded = (why: string): ResourceReport => ({ state: "running", detail: "busy", degraded: why });
  if (problem === undefined)
    return performance.now() - beganMs < SLOW_MS
      ? "running"
      : degraded(`${url} takes over ${SLOW_MS / 1_000} s to answer.`);

  const { reason, symptom } = problem;
  if (symptom === "busy") return degraded(`${reason}, so its health is unknown.`);
  if (symptom !== undefined && (await isFull(symptom)))
    return degraded(`It is out of connections: ${reason} Raise its limit, or lower the load.`);
  return { failed: reason };
}

/** Short, because this wait is part of every failover. */
const FAST_BACKOFF = backoff(2, 8);
/** A program that takes longer to start is polled less often. */
const FAST_POLL_PERIOD_MS = 1_000;
const SLOW_POLL_MS = 100;
/**
 * The first requests that time out, since a starting program may never serve an early connection. Later ones get all
 * the time that is left.
 */
const EARLY_TIMEOUTS_MS = [1_000, 4_000];

export interface ReadinessDeps {
  readonly daemon: Daemon;
  readonly fetch: Fetch;
  readonly sleep: (ms: number) => Promise<void>;
  readonly remainingMs: () => number;
}

/**
 * Polls until the URL responds. Rejects when the program exits, or with the last problem shortly before the deadline.
 */
export async function untilReady(url: string, { daemon, fetch, sleep, remainingMs }: ReadinessDeps): Promise<void> {
  const reserveMs = Math.min(REPORTING_MS, remainingMs() * REPORTING_SHARE);
  let timeouts = 0;
  let waitedMs = 0;
  let lastProblem: string | undefined;
  for (;;) {
    const delayMs = waitedMs < FAST_POLL_PERIOD_MS ? FAST_BACKOFF(waitedMs) : SLOW_POLL_MS;
    if (remainingMs() <= reserveMs + delayMs) break;
    await sleep(delayMs);
    waitedMs += delayMs;
    const { identity, ended } = await daemon.adopt();
    if (identity === undefined) throw new AgentError("generic", `${ended ?? "It exited"}, before ${url} answered.`);

    const limitMs = EARLY_TIMEOUTS_MS[timeouts] ?? MAX_TIMEOUT_MS;
    const timeoutMs = Math.max(1, Math.min(limitMs, Math.ceil(remainingMs() - reserveMs)));
    const problem = await urlProblem(fetch, url, { timeoutMs });
    if (problem === undefined) return;
    if (problem.symptom === "silent") timeouts += 1;
    // A request that the deadline cut short is less informative than the previous one.
    if (lastProblem === undefined || remainingMs() > reserveMs + 1) lastProblem = problem.reason;
  }
  throw new AgentError("generic", `It did not become ready in time. Last result: ${lastProblem ?? "none"}`);
}
