// Whether a service answers over HTTP as it should: for every agent that watches a service by a URL.

import { AgentError, backoff, type Daemon, type Fetch } from "systole/sdk";

/** What an answer has to be. */
export interface WantedAnswer {
  /** `200`, `200-299,401`; any below 400 if not given. */
  readonly status?: string;
  /** Stands somewhere in the answer. */
  readonly text?: string;
  readonly timeoutMs?: number;
  /** SHA-256 of the server's certificate. */
  readonly pinSha256?: string;
}

/** Of an answer that is wrong, so much is shown. */
const SHOWN_CHARACTERS = 60;

function isWanted(status: number, wanted: string): boolean {
  return wanted.split(",").some((range) => {
    const [first = "", last = first] = range.split("-");
    return status >= Number(first) && status <= Number(last);
  });
}

/** Why the URL does not count as healthy; undefined if it does. */
export async function urlProblem(fetch: Fetch, url: string, wanted: WantedAnswer = {}): Promise<string | undefined> {
  const { status: allowed = "200-399", text: part, timeoutMs, pinSha256 } = wanted;
  try {
    const { status, text } = await fetch(url, {
      ...(timeoutMs === undefined ? {} : { timeoutMs }),
      ...(pinSha256 === undefined ? {} : { tls: { pinSha256 } }),
    });
    if (!isWanted(status, allowed)) return `${url} answered with status ${status}`;
    if (part === undefined || text.includes(part)) return undefined;
    return `the answer of ${url} does not have "${part}" in it: ${JSON.stringify(text.slice(0, SHOWN_CHARACTERS))}`;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Pauses between the first questions to a starting program double from 2 ms to 8 ms: this wait is a part of every failover. */
const FAST_BACKOFF = backoff(2, 8);
/** A program that takes longer than this to start is asked less often. */
const IMPATIENCE_MS = 1_000;
const LONG_PAUSE_MS = 100;
/** One question; a program that accepts and does not answer is asked again. */
const QUESTION_TIMEOUT_MS = 1_000;

/** The end of a call's time that is kept for saying what was wrong: at most this, and this share of it. */
const REPORTING_MS = 500;
const REPORTING_SHARE = 0.1;

interface Starting {
  readonly daemon: Daemon;
  readonly fetch: Fetch;
  readonly sleep: (ms: number) => Promise<void>;
  readonly remainingMs: () => number;
}

/** Waits until the URL answers. Fails when the program has ended, or with the last answer shortly before the call's deadline. */
export async function untilReady(url: string, { daemon, fetch, sleep, remainingMs }: Starting): Promise<void> {
  const reserveMs = Math.min(REPORTING_MS, remainingMs() * REPORTING_SHARE);
  let waitedMs = 0;
  let lastProblem: string | undefined;
  for (;;) {
    const pauseMs = waitedMs < IMPATIENCE_MS ? FAST_BACKOFF(waitedMs) : LONG_PAUSE_MS;
    if (remainingMs() <= reserveMs + pauseMs) break;
    await sleep(pauseMs);
    waitedMs += pauseMs;
    const { identity, ended } = await daemon.adopt();
    if (identity === undefined) throw new AgentError("generic", `${ended ?? "It ended"}, before ${url} answered.`);
    const timeoutMs = Math.max(1, Math.min(QUESTION_TIMEOUT_MS, Math.ceil(remainingMs() - reserveMs)));
    const problem = await urlProblem(fetch, url, { timeoutMs });
    if (problem === undefined) return;
    // A request that the deadline has cut short says less than the one before.
    if (lastProblem === undefined || remainingMs() > reserveMs + 1) lastProblem = problem;
  }
  throw new AgentError("generic", `It did not become ready in time. Last answer: ${lastProblem ?? "none"}`);
}
