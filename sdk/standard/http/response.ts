// `http.IncomingMessage` over a response of the host.

import { Buffer } from "node:buffer";
import { Readable } from "node:stream";
import type { HttpResponse } from "../../mod.ts";
import type { Call } from "../call.ts";
import { unsupported } from "../errors.ts";
import { restrictToOwner } from "../ownership.ts";
import { distinctHeaders, headerObject } from "./headers.ts";

export interface Exchange {
  readonly socket: unknown;
  setTimeout(timeoutMs: number, listener?: () => void): unknown;
  /** Resets the inactivity timeout. */
  touch(): void;
}

export class IncomingMessage extends Readable {
  readonly httpVersion: string;
  readonly httpVersionMajor: number;
  readonly httpVersionMinor: number;
  readonly method = null;
  statusCode: number;
  statusMessage: string;
  headers: Record<string, string | string[]>;
  rawHeaders: string[];
  headersDistinct: Record<string, string[]>;
  url = "";
  complete = false;
  aborted = false;
  req: Exchange;
  socket: unknown;
  readonly #call: Call;
  readonly #response: HttpResponse;

  constructor(call: Call, response: HttpResponse, request: Exchange, joinsDuplicateHeaders = false) {
    super();
    this.#call = call;
    restrictToOwner(this, () => call);
    this.#response = response;
    this.req = request;
    this.socket = request.socket;
    this.statusCode = response.status;
    this.statusMessage = response.statusText;

    const { headers, details } = response;
    this.headers = headerObject(headers, joinsDuplicateHeaders);
    this.headersDistinct = distinctHeaders(headers);
    this.rawHeaders = headers.flatMap(([name, value], at) => [details?.headerNames[at] ?? name, value]);
    this.httpVersion = details?.version ?? "1.1";
    [this.httpVersionMajor = 1, this.httpVersionMinor = 1] = this.httpVersion.split(".").map(Number);
  }

  get connection(): unknown {
    return this.socket;
  }

  get trailers(): object {
    return this.#withoutTrailers({});
  }

  get trailersDistinct(): object {
    return this.#withoutTrailers({});
  }

  get rawTrailers(): string[] {
    return this.#withoutTrailers([]);
  }

  /**
   * Returns no trailers, because the host drops them. If the server has announced some, reading them throws.
   */
  #withoutTrailers<Empty>(empty: Empty): Empty {
    if (this.complete && "trailer" in this.headersDistinct) throw unsupported("Reading HTTP trailers", "Use undici.");
    return empty;
  }

  setTimeout(timeoutMs: number, listener?: () => void): this {
    this.req.setTimeout(timeoutMs, listener);
    return this;
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    // As in Node, the error of a response that nobody listens to is not thrown.
    if (event === "error" && this.listenerCount("error") === 0) return false;
    return this.#call.emit(() => super.emit(event, ...args));
  }

  override _read(): void {
    this.#response.read().then(
      (bytes) => {
        this.req.touch();
        this.complete = bytes === undefined;
        this.push(bytes === undefined ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
      },
      (error: unknown) => this.destroy(this.#call.networkError(error)),
    );
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.complete) {
      this.aborted = true;
      this.emit("aborted");
      this.#response.close().catch(() => undefined);
    }
    done(error);
  }
}
