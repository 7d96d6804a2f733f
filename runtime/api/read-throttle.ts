// Throttles all read-only callers together, so that they can neither stall a node nor exhaust its memory.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { concurrencyLimit } from "../os/concurrency.ts";
import { SystoleError } from "../os/errors.ts";
import { API_LIMITS, type ApiMethod } from "../protocol/control/schema.ts";

/**
 * How many requests of one method run at a time. The limit is per method, so that requests that wait for a device or a
 * peer do not hold up `status`.
 */
const RUNNING_PER_METHOD = 2;
/** Requests below this size are bounded well enough by their number. */
const SMALL_REQUEST_BYTES = 4 * 1024;
/** The most requests that may be pending, including the queued ones of clients that have disconnected. */
const MAX_HELD = (API_LIMITS.readers * API_LIMITS.requestsInFlight) / 2;
/** A shorter step is followed by the next turn of the event loop, without a pause. */
const SHORT_STEP_MS = 5;
const LONGEST_PAUSE_MS = 1_000;

export class ReadThrottle {
  readonly #steps = concurrencyLimit(1);
  readonly #methods = new Map<ApiMethod, ReturnType<typeof concurrencyLimit>>();
  #heldBytes = 0;
  #held = 0;

  /** Runs one synchronous step in a turn of its own. A long step is followed by an equally long pause. */
  step<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    return new Promise((resolve) => {
      void this.#steps(async () => {
        const beganMs = performance.now();
        resolve((async () => work())());
        await nextTurn();
        const tookMs = performance.now() - beganMs;
        if (tookMs > SHORT_STEP_MS) await sleep(Math.min(tookMs, LONGEST_PAUSE_MS));
      });
    });
  }

  /** Starts a handler within the concurrency limit of its method. */
  run<Result>(method: ApiMethod, handler: () => Result | Promise<Result>): Promise<Result> {
    const limiter = this.#methods.get(method) ?? concurrencyLimit(RUNNING_PER_METHOD);
    this.#methods.set(method, limiter);
    return limiter(() => this.step(handler));
  }

  /**
   * Accounts for a request until the returned function is called.
   * @throws SystoleError `too-many-requests`
   */
  hold(line: string): () => void {
    const bytes = line.length > SMALL_REQUEST_BYTES ? line.length : 0;
    if (this.#held >= MAX_HELD || this.#heldBytes + bytes > API_LIMITS.requestBytes) {
      const text = "Too many requests of read-only users are waiting. Nothing was done; try again.";
      throw new SystoleError("too-many-requests", text);
    }
    this.#held += 1;
    this.#heldBytes += bytes;
    return () => {
      this.#held -= 1;
      this.#heldBytes -= bytes;
    };
  }
}

/**
 * The most distinct JSON keys in a request. A new key costs far more to parse than a value. A configuration has a few
 * hundred.
 */
const MAX_NAMES = 10_000;

/**
 * Refuses a line with too many JSON values or keys. Parsing cannot be interrupted, and its time and memory follow their
 * number, not the number of bytes.
 * @throws SystoleError `request-too-large`
 */
export function checkValueLimit(line: string): void {
  if (line.length <= MAX_NAMES) return;

  const names = new Set<string>();
  let values = 0;
  let stringStart = 0;
  let stringEnd = 0;

  for (let at = 0; at < line.length; at += 1) {
    const character = line[at];
    if (character === '"') {
      stringStart = at;
      for (at += 1; at < line.length && line[at] !== '"'; at += 1) if (line[at] === "\\") at += 1;
      stringEnd = at;
    } else if (character === ":") {
      names.add(line.slice(stringStart, stringEnd));
      stringStart = stringEnd;
    } else if (character === "," || character === "[" || character === "{") values += 1;
    if (values > API_LIMITS.readerValues || names.size > MAX_NAMES) {
      const text =
        "This request has more values than a read-only user may send, so nothing was done. Run the command as root.";
      throw new SystoleError("request-too-large", text);
    }
  }
}
