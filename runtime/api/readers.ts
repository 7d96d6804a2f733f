// Throttles the work for read-only callers, all of them together, so that they can neither stall a node nor use up its memory.

import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { SystoleError } from "../host/errors.ts";
import { turns } from "../host/turns.ts";
import { API_LIMITS, type ApiMethod } from "./schema.ts";

/** By method, so that requests that wait for a device or a peer do not hold up `status`. */
const RUNNING_PER_METHOD = 2;
/** Requests below this size are bounded well enough by their number. */
const SMALL_REQUEST_BYTES = 4 * 1024;
/** A shorter step is followed by the next turn of the event loop, without a pause. */
const SHORT_STEP_MS = 5;
const LONGEST_PAUSE_MS = 1_000;

export class Readers {
  readonly #steps = turns(1);
  readonly #methods = new Map<ApiMethod, ReturnType<typeof turns>>();
  #heldBytes = 0;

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

  /** Starts a handler when few enough of its method are running. */
  run<Result>(method: ApiMethod, handler: () => Result | Promise<Result>): Promise<Result> {
    const inTurn = this.#methods.get(method) ?? turns(RUNNING_PER_METHOD);
    this.#methods.set(method, inTurn);
    return inTurn(() => this.step(handler));
  }

  /**
   * Accounts for a request until the returned function is called.
   * @throws SystoleError `too-many-requests`
   */
  hold(line: string): () => void {
    const bytes = line.length > SMALL_REQUEST_BYTES ? line.length : 0;
    if (this.#heldBytes + bytes > API_LIMITS.requestBytes) {
      const text = "Too many large requests of read-only users are waiting. Nothing was done; try again.";
      throw new SystoleError("too-many-requests", text);
    }
    this.#heldBytes += bytes;
    return () => {
      this.#heldBytes -= bytes;
    };
  }
}

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = [...'"\\,[{'].map((character) => character.charCodeAt(0));

/**
 * Parsing cannot be interrupted, and its time and memory follow the number of values, not the number of bytes.
 * @throws SystoleError `request-too-large`
 */
export function refuseManyValues(line: string): void {
  if (line.length <= API_LIMITS.readerValues) return;
  let values = 0;
  let isInString = false;
  for (let at = 0; at < line.length && values <= API_LIMITS.readerValues; at += 1) {
    const code = line.charCodeAt(at);
    if (code === BACKSLASH) at += 1;
    else if (code === QUOTE) isInString = !isInString;
    else if (!isInString && (code === COMMA || code === BRACKET || code === BRACE)) values += 1;
  }
  if (values <= API_LIMITS.readerValues) return;
  const text = `A request of a read-only user may have ${API_LIMITS.readerValues} values; this one has more, so nothing was done. Run the command as root.`;
  throw new SystoleError("request-too-large", text);
}
