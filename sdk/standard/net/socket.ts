// `net.Socket` over a connection of the host. It belongs to the call that connected it, and ends silently with that
// call: a `close` event would make client libraries reconnect outside of any call.

import { Buffer } from "node:buffer";
import { Duplex } from "node:stream";
import type { Connection, TcpPeer } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { abortError, systemError, unsupported } from "../errors.ts";
import { IdleTimer } from "../idle-timer.ts";
import { setImmediate } from "../node/timers.ts";
import { checkOptions } from "../options.ts";
import { restrictToOwner } from "../ownership.ts";
import { familyOf, isIP } from "./addresses.ts";
import { CONNECT, type RouteOptions, routeOf, SOCKET } from "./options.ts";

export interface SocketOptions extends RouteOptions {
  readonly highWaterMark?: number | undefined;
  readonly allowHalfOpen?: boolean;
  readonly signal?: AbortSignal;
  readonly host?: string | undefined;
  readonly port?: number | string | undefined;
  readonly path?: string | null | undefined;
  readonly timeout?: number | undefined;
}

type Done = (error?: Error | null) => void;

/** A connection, and the socket that reads it. STARTTLS hands it to another socket while a read is waiting. */
export interface Channel {
  readonly call: Call;
  readonly connection: Connection;
  reader: Socket;
  reading: boolean;
}

const isListener = (value: unknown): value is () => void => typeof value === "function";

/** The forms `(options)`, `(path)` and `(port, host, options)`, each with an optional listener at the end. */
export function connectArguments(args: readonly unknown[]): { options: SocketOptions; listener?: () => void } {
  const [first, second] = args;
  const last = args.at(-1);
  const options: SocketOptions = Object.assign({}, ...args.filter((argument) => typeof argument === "object"));
  const listener = isListener(last) ? { listener: last } : {};
  if (typeof first === "object") return { options, ...listener };
  if (typeof first === "string" && Number.isNaN(Number(first)))
    return { options: { ...options, path: first }, ...listener };
  const host = typeof second === "string" ? second : options.host;
  return { options: { ...options, port: Number(first), host }, ...listener };
}

/** The peer of a TCP connection, for `ctx`. */
export function peerOf(options: SocketOptions): TcpPeer {
  const host = options.host || "localhost";
  return { host, port: Number(options.port), ...routeOf(host, options) };
}

export class Socket extends Duplex {
  connecting = false;
  bytesRead = 0;
  timeout: number | undefined;
  #sentBytes = 0;
  #isResolving = false;
  #call: Call | undefined;
  #channel: Channel | undefined;
  /** Callbacks that wait for the connection. */
  readonly #waiting: { readonly work: (channel: Channel) => void; readonly fail: Done | undefined }[] = [];
  readonly #idle = new IdleTimer(() => this.emit("timeout"));

  constructor(options: SocketOptions = {}) {
    super({ allowHalfOpen: options.allowHalfOpen ?? false, highWaterMark: options.highWaterMark });
    checkOptions("net.Socket", SOCKET, options);
    restrictToOwner(this, () => this.#call, ["connect", "write"]);

    const { signal } = options;
    if (signal === undefined) return;
    const abort = (): void => void this.destroy(abortError(signal));
    if (signal.aborted) setImmediate(abort);
    signal.addEventListener("abort", abort, { once: true });
    this.once("close", () => signal.removeEventListener("abort", abort));
  }

  connect(...args: unknown[]): this {
    if (this.#call !== undefined || this.destroyed)
      throw unsupported("Connecting a used socket", "Create a socket for each attempt.");

    const { options, listener } = connectArguments(args);
    checkOptions("net.connect", CONNECT, options);
    if (listener !== undefined) this.once("connect", listener);
    if (options.timeout !== undefined) this.setTimeout(options.timeout);
    const call = currentCall("net.connect");
    const { path, host, port } = options;
    const { tcp, unix } = call.context;
    const opening = path ? unix.connect(path) : tcp.connect(peerOf(options));
    this.#isResolving = !path && isIP(host ?? "") === 0;
    return this.open(call, opening, path ? { address: path } : { address: host, port: Number(port) });
  }

  /** Adopts the connection once it is established. `details` describe the peer in an error. */
  open(call: Call, opening: Promise<Connection | Channel>, details: object = {}): this {
    this.#call = call;
    this.connecting = true;
    // Continue on a later turn of the event loop: libraries attach their listeners only after some promises of their
    // own.
    const later = (work: () => void): void => call.run(() => void setImmediate(work));
    opening.then(
      (opened) => later(() => this.adopt(call, opened)),
      (error: unknown) => later(() => this.destroy(call.networkError(error, { syscall: "connect", ...details }))),
    );
    return this;
  }

  /** Becomes the reader of an established connection. */
  adopt(call: Call, opened: Connection | Channel): void {
    const channel = "connection" in opened ? opened : { call, connection: opened, reader: this, reading: false };
    channel.reader = this;
    this.#call = call;
    this.#channel = channel;
    const wasConnecting = this.connecting;
    this.connecting = false;
    if (this.destroyed) {
      this.#close();
      return;
    }

    // Verify before any queued write leaves, because a TLS socket may still refuse its peer.
    this.verify(channel);
    if (this.destroyed) return;

    this.#idle.touch();
    for (const { work } of this.#waiting.splice(0)) work(channel);
    if (wasConnecting) this.announce();
    this.read(0);
  }

  /** Destroys the socket if the peer is not acceptable. */
  verify(_channel: Channel): void {}

  /** Emits the events of a new connection. */
  announce(): void {
    this.emit("connect");
    this.emit("ready");
  }

  /** Resolves with the channel when all that was written so far has been sent. */
  handOver(): Promise<Channel> {
    return new Promise((resolve, reject) => {
      this.write(Buffer.alloc(0), (error?: Error | null) => (error ? reject(error) : this.#whenConnected(resolve)));
    });
  }

  #whenConnected(work: (channel: Channel) => void, fail?: Done): void {
    if (this.#channel === undefined) this.#waiting.push({ work, fail });
    else work(this.#channel);
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    // As in Node.js, the argument of `close` says whether the socket had an error.
    const emit = (): boolean => super.emit(event, ...(event === "close" ? [this.errored !== null] : args));
    return this.#call === undefined ? emit() : this.#call.emit(emit);
  }

  override _read(): void {
    this.#whenConnected((channel) => {
      if (channel.reading || channel.reader !== this) return;
      channel.reading = true;
      channel.connection.read().then(
        (bytes) => {
          channel.reading = false;
          channel.reader.#received(bytes);
        },
        (error: unknown) => channel.reader.destroy(channel.call.networkError(error, { syscall: "read" })),
      );
    });
  }

  #received(bytes: Uint8Array | undefined): void {
    if (this.destroyed || this.#call?.ended === true) return;
    this.#idle.touch();
    this.bytesRead += bytes?.length ?? 0;
    this.push(bytes === undefined ? null : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
    // Without this, a socket that nobody reads would not notice its end.
    if (bytes === undefined) this.read(0);
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: Done): void {
    const count: Done = (error) => {
      this.#sentBytes += chunk.length;
      done(error);
    };
    this.#send((connection) => (chunk.length === 0 ? Promise.resolve() : connection.write(chunk)), count);
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: Done): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), "binary", done);
  }

  override _final(done: Done): void {
    if (this.#call === undefined) done();
    // Fails harmlessly if the peer has already closed.
    else this.#send((connection) => connection.end().catch(() => undefined), done);
  }

  #send(work: (connection: Connection) => Promise<void>, done: Done): void {
    if (this.#call === undefined) {
      done(systemError("ERR_SOCKET_CLOSED", "Socket is closed"));
      return;
    }
    this.#whenConnected(({ call, connection }) => {
      const finish = (error?: Error): void => {
        if (call.ended) return;
        this.#idle.touch();
        call.guard(() => done(error));
      };
      work(connection).then(
        () => finish(),
        (error: unknown) => finish(call.networkError(error, { syscall: "write" })),
      );
    }, done);
  }

  override _destroy(error: Error | null, done: Done): void {
    this.connecting = false;
    this.#idle.set(0);
    this.#close();
    done(error);

    for (const { fail } of this.#waiting.splice(0)) {
      const failure =
        error ?? systemError("ERR_SOCKET_CLOSED_BEFORE_CONNECTION", "The socket was closed before it was connected.");
      // Fail pending writes only after the event `close`, whose argument must not report this as an error of the
      // socket.
      if (fail !== undefined && this.#call?.ended === false) setImmediate(fail, failure);
    }
  }

  #close(): void {
    this.#channel?.connection.close().catch(() => undefined);
  }

  setTimeout(timeoutMs: number, listener?: () => void): this {
    this.timeout = timeoutMs;
    this.#idle.set(timeoutMs);
    if (listener !== undefined) this[timeoutMs === 0 ? "removeListener" : "once"]("timeout", listener);
    return this;
  }

  destroySoon(): void {
    this.end(() => this.destroy());
  }

  resetAndDestroy(): never {
    throw unsupported("resetAndDestroy of a socket", "Use destroy, which closes the connection in the usual way.");
  }

  /** No effect, like the options of these names. */
  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  address(): object {
    const local = this.endpoints.local;
    return local === undefined ? {} : { ...local, family: familyOf(local.address) };
  }

  /** Including those that wait to be sent. */
  get bytesWritten(): number {
    return this.#sentBytes + this.writableLength;
  }

  get bufferSize(): number | undefined {
    return this.destroyed ? undefined : this.writableLength;
  }

  get autoSelectFamilyAttemptedAddresses(): undefined {
    if (this.#isResolving) throw unsupported("autoSelectFamilyAttemptedAddresses of a socket", "Read remoteAddress.");
    return undefined;
  }

  /** The ends of the connection. */
  get endpoints(): Pick<Connection, "local" | "remote"> {
    return this.#channel?.connection ?? {};
  }

  get localFamily(): string | undefined {
    return this.localAddress === undefined ? undefined : familyOf(this.localAddress);
  }

  get pending(): boolean {
    return this.#channel === undefined || this.destroyed;
  }

  get readyState(): string {
    if (this.connecting) return "opening";
    if (this.readable) return this.writable ? "open" : "readOnly";
    return this.writable ? "writeOnly" : "closed";
  }

  get localAddress(): string | undefined {
    return this.endpoints.local?.address;
  }

  get localPort(): number | undefined {
    return this.endpoints.local?.port;
  }

  get remoteAddress(): string | undefined {
    return this.endpoints.remote?.address;
  }

  get remotePort(): number | undefined {
    return this.endpoints.remote?.port;
  }

  get remoteFamily(): string | undefined {
    return this.remoteAddress === undefined ? undefined : familyOf(this.remoteAddress);
  }
}
