// An HTTP client that polls the demo's web server every 2 ms, on a new connection each time, and records which node
// responded. It is independent of Systole.

import { EventEmitter } from "node:events";
import { request } from "node:http";
import { isRecord } from "../../kernel/objects.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { untilEvent, type WaitTimeout } from "./idle-timeout.ts";

export const POLL_INTERVAL_MS = 2;
/** This timeout matters only if the server hangs: requests to a killed server fail at once. */
const REQUEST_TIMEOUT_MS = 10_000;
/** Bounds the requests that pile up at a frozen (SIGSTOP) server. */
const MAX_IN_FLIGHT = 64;

/** A response with status 200. */
export interface WebResponse {
  readonly node: string;
  /** The start time of the responding process, by its own clock. */
  readonly startedEpochMs: number;
  readonly pid: number;
  readonly answeredEpochMs: number;
}

/** Polls until it is closed. */
export class WebProbe {
  last: WebResponse | undefined;
  #inFlight = 0;
  readonly #address: string;
  readonly #port: number;
  readonly #timer: NodeJS.Timeout;
  readonly #emitter = new EventEmitter();

  constructor(address: string, port: number, intervalMs = POLL_INTERVAL_MS) {
    this.#address = address;
    this.#port = port;
    this.#timer = setInterval(() => this.#send(), intervalMs);
  }

  /** The next response that `wanted` accepts; undefined on timeout. */
  waitFor(wanted: (webResponse: WebResponse) => boolean, timeout: WaitTimeout): Promise<WebResponse | undefined> {
    const earlier = this.last;
    const check = () => (this.last !== undefined && this.last !== earlier && wanted(this.last) ? this.last : undefined);
    return untilEvent(this.#emitter, "response", check, timeout);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #send(): void {
    if (this.#inFlight >= MAX_IN_FLIGHT) return;

    this.#inFlight += 1;
    const outgoing = request({
      host: this.#address,
      port: this.#port,
      path: "/",
      agent: false,
      timeout: REQUEST_TIMEOUT_MS,
    });

    outgoing.on("close", () => {
      this.#inFlight -= 1;
    });
    outgoing.on("timeout", () => outgoing.destroy());
    outgoing.on("error", () => {});
    outgoing.on("response", (response) => {
      let text = "";
      response.setEncoding("utf8");
      response.on("data", (chunk: string) => {
        text += chunk;
      });
      response.on("end", () => this.#onResponse(response.statusCode, text));
      response.on("error", () => {});
    });

    outgoing.end();
  }

  #onResponse(status: number | undefined, text: string): void {
    const answeredEpochMs = Date.now();
    const body = status === 200 ? parseBody(text) : undefined;
    if (body === undefined) return;
    this.last = { ...body, answeredEpochMs };
    this.#emitter.emit("response");
  }
}

function parseBody(text: string): Omit<WebResponse, "answeredEpochMs"> | undefined {
  const body = tryParseJson(text);
  const { node, startedEpochMs, pid } = isRecord(body) ? body : {};
  if (typeof node !== "string" || typeof startedEpochMs !== "number" || typeof pid !== "number") return undefined;
  return { node, startedEpochMs, pid };
}
