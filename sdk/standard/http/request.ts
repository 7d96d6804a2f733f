// `http.ClientRequest` over `ctx.http`, so that a grant for a URL is enough.

import { Buffer } from "node:buffer";
import { PassThrough, Writable } from "node:stream";
import type { Connection, HeaderPairs, HttpRequestOptions, HttpResponse } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { abortError, systemError, unsupported } from "../errors.ts";
import { IdleTimer } from "../idle-timer.ts";
import { routeOf } from "../net/options.ts";
import { Socket } from "../net/socket.ts";
import { sessionMembers } from "../net/tls-session.ts";
import { nextTick } from "../node/process.ts";
import { setImmediate } from "../node/timers.ts";
import { restrictToOwner } from "../ownership.ts";
import { takeTurn } from "./agent.ts";
import { endToEndHeaders, validateHeaderName, validateHeaderValue } from "./headers.ts";
import { type HeaderValue, type RequestTarget, requestTarget, urlOf } from "./options.ts";
import { IncomingMessage } from "./response.ts";
import { requestUpgrade, type UpgradeResponse } from "./upgrade.ts";

const SWITCHING_PROTOCOLS = 101;

type Done = (error?: Error | null) => void;

/** A stub for the host's connection: libraries set timeouts on `request.socket`, and destroy it to abort. */
class RequestSocket extends Socket {
  readonly #request: ClientRequest;
  /** Unknown until the response has arrived. */
  #details: HttpResponse["details"];

  constructor(request: ClientRequest) {
    super();
    this.#request = request;
  }

  describe(details: HttpResponse["details"]): void {
    this.#details = details;
    if (details?.tls !== undefined) Object.assign(this, sessionMembers(details.tls));
  }

  override get endpoints(): Pick<Connection, "local" | "remote"> {
    return this.#details ?? {};
  }

  override setTimeout(timeoutMs: number, listener?: () => void): this {
    this.#request.setTimeout(timeoutMs, listener);
    return this;
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#request.destroy(error ?? undefined);
    done();
  }
}

export class ClientRequest extends Writable {
  method: string;
  path: string;
  readonly host: string;
  readonly protocol: string;
  readonly reusedSocket = false;
  maxHeadersCount: number | null = null;
  socket: Socket = new RequestSocket(this);
  res: IncomingMessage | null = null;
  aborted = false;
  headersSent = false;
  readonly #call: Call = currentCall("http.request");
  readonly #target: RequestTarget;
  readonly #headers = new Map<string, readonly [string, HeaderValue]>();
  readonly #controller = new AbortController();
  readonly #idle = new IdleTimer(() => this.#timedOut());
  /** The body, until it is known whether it comes at once or as a stream. */
  #chunks: Buffer[] = [];
  #stream: PassThrough | undefined;
  #endTurn: (() => void) | undefined;

  constructor(...args: unknown[]) {
    super({ autoDestroy: false });
    restrictToOwner(this, () => this.#call, ["write", "end", "flushHeaders"]);
    const listener = args.at(-1);
    if (typeof listener === "function") this.once("response", (response) => listener.call(this, response));

    const target = requestTarget(args);
    this.#target = target;
    this.method = target.method;
    this.path = target.path;
    this.host = target.hostname;
    this.protocol = target.protocol;
    for (const [name, value] of target.headers) this.setHeader(name, value);
    if (target.timeoutMs !== undefined) this.setTimeout(target.timeoutMs);

    const { signal } = target;
    if (signal !== undefined) {
      const abort = (): void => void this.destroy(abortError(signal));
      if (signal.aborted) nextTick(abort);
      signal.addEventListener("abort", abort, { once: true });
      this.once("close", () => signal.removeEventListener("abort", abort));
    }

    nextTick(() => {
      this.emit("socket", this.socket);
      if (this.hasHeader("expect")) this.emit("continue");
    });
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    return this.#call.emit(() => super.emit(event, ...args));
  }

  setHeader(name: string, value: HeaderValue): this {
    if (this.headersSent) throw systemError("ERR_HTTP_HEADERS_SENT", "Cannot set headers after they are sent");
    validateHeaderName(name);
    validateHeaderValue(name, value);
    this.#headers.set(name.toLowerCase(), [name, value]);
    return this;
  }

  appendHeader(name: string, value: HeaderValue): this {
    return this.setHeader(name, [this.getHeader(name) ?? [], value].flat().map(String));
  }

  getHeader(name: string): HeaderValue | undefined {
    return this.#headers.get(name.toLowerCase())?.[1];
  }

  getHeaders(): Record<string, HeaderValue> {
    return Object.fromEntries([...this.#headers].map(([name, [, value]]) => [name, value]));
  }

  getHeaderNames(): string[] {
    return [...this.#headers.keys()];
  }

  hasHeader(name: string): boolean {
    return this.#headers.has(name.toLowerCase());
  }

  removeHeader(name: string): void {
    this.#headers.delete(name.toLowerCase());
  }

  /** Sends the request now, with a streamed body, unless it is ended within this turn. */
  flushHeaders(): void {
    setImmediate(() => {
      if (this.headersSent || this.destroyed) return;
      this.#stream = new PassThrough();
      for (const chunk of this.#chunks.splice(0)) this.#stream.write(chunk);
      this.#start(this.#stream);
    });
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: Done): void {
    this.touch();
    if (this.#stream !== undefined) {
      // A destroyed stream never confirms the write that it was holding back.
      const stream = this.#stream;
      const onClose = (): void => done(systemError("ECANCELED", "The request ended before its body was sent."));
      stream.once("close", onClose).write(chunk, () => {
        if (stream.destroyed) return;
        stream.off("close", onClose);
        done();
      });
      return;
    }
    if (this.#chunks.push(chunk) === 1) this.flushHeaders();
    done();
  }

  override _final(done: Done): void {
    if (this.#stream !== undefined) this.#stream.end();
    else this.#start(this.#chunks.length === 0 ? undefined : Buffer.concat(this.#chunks.splice(0)));
    done();
  }

  #start(body: HttpRequestOptions["body"]): void {
    this.headersSent = true;
    this.#send(body).then(
      (response) => this.#received(response),
      (error: unknown) => this.destroy(this.#call.networkError(error)),
    );
  }

  #headerLines(): HeaderPairs {
    const joined = ["cookie", ...this.#target.uniqueHeaders];
    return [...this.#headers].flatMap(([key, [name, value]]) => {
      const values = [value].flat().map(String);
      return (joined.includes(key) ? [values.join("; ")] : values).map((text) => [name, text] as const);
    });
  }

  /** Waits until the limits of the agent allow another connection. */
  async #awaitTurn(url: string): Promise<void> {
    const { begun, end } = takeTurn(this.#target.agent, new URL(url).origin);
    const forget = this.#call.onEnd(end);
    this.#endTurn = () => {
      forget();
      end();
    };
    await begun;
  }

  async #send(body: HttpRequestOptions["body"]): Promise<HttpResponse> {
    const headers = this.#headerLines();
    const url = urlOf(this.#target, this.path);
    if (this.hasHeader("upgrade") || this.method === "CONNECT") return await this.#upgrade(new URL(url), headers);

    const { hostname, tls, socketPath, route, connect } = this.#target;
    if (connect !== undefined)
      throw unsupported("The option createConnection of http.request", "Use the option socketPath, or undici.");
    await this.#awaitTurn(url);
    return await this.#call.context.http.request(url, {
      method: this.method,
      headers: endToEndHeaders(headers),
      signal: this.#controller.signal,
      ...(body && { body }),
      ...(tls && { tls }),
      ...(socketPath ? { socketPath } : routeOf(hostname, route)),
    });
  }

  async #upgrade({ host }: URL, headers: HeaderPairs): Promise<UpgradeResponse> {
    if (this.method === "CONNECT")
      throw unsupported("A tunnel with CONNECT", "Send the request with node:net, or use undici.");

    const socket = this.#target.connect?.();
    if (!(socket instanceof Socket))
      throw unsupported("An upgrade without the option createConnection", "Connect with node:net or node:tls.");
    this.socket = socket;
    this.#controller.signal.addEventListener("abort", () => socket.destroy());
    const all: HeaderPairs = this.hasHeader("host") ? headers : [["Host", host], ...headers];
    const response = await requestUpgrade(socket, `${this.method} ${this.path} HTTP/1.1`, all);
    if (response.status !== SWITCHING_PROTOCOLS) socket.destroy();
    return response;
  }

  #received(response: HttpResponse | UpgradeResponse): void {
    if (this.destroyed) return;
    this.touch();
    const { maxHeaderBytes, joinsDuplicateHeaders } = this.#target;
    if (maxHeaderBytes && response.headers.flat().join("").length > maxHeaderBytes) {
      this.destroy(systemError("HPE_HEADER_OVERFLOW", "Parse Error: Header overflow"));
      return;
    }

    if (this.socket instanceof RequestSocket) this.socket.describe(response.details);
    this.res = new IncomingMessage(this.#call, response, this, joinsDuplicateHeaders);
    if ("rest" in response && response.status === SWITCHING_PROTOCOLS) {
      this.res.complete = true;
      if (!this.emit("upgrade", this.res, this.socket, response.rest)) this.socket.destroy();
      this.destroy();
      return;
    }
    this.res.once("close", () => this.destroy());
    if (!this.emit("response", this.res)) this.res.resume();
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#idle.set(0);
    this.#stream?.destroy();
    this.#endTurn?.();
    const { res } = this;
    if (res?.complete !== true) {
      res?.destroy(error ?? systemError("ECONNRESET", "aborted"));
      this.#controller.abort();
    }
    done(error ?? (res === null ? systemError("ECONNRESET", "socket hang up") : null));
  }

  abort(): void {
    if (this.aborted) return;
    this.aborted = true;
    nextTick(() => this.emit("abort"));
    this.destroy();
  }

  setTimeout(timeoutMs: number, listener?: () => void): this {
    if (listener !== undefined) this.once("timeout", listener);
    if (!this.destroyed) this.#idle.set(timeoutMs);
    return this;
  }

  touch(): void {
    this.#idle.touch();
  }

  #timedOut(): void {
    for (const emitter of [this.socket, this, this.res]) emitter?.emit("timeout");
  }

  setNoDelay(): void {}

  setSocketKeepAlive(): void {}

  get finished(): boolean {
    return this.writableEnded;
  }
}
