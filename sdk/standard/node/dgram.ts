// `node:dgram` over `ctx.udp`. A socket belongs to the call that binds it, and ends silently with that call.

import { Buffer } from "node:buffer";
import type { BindOptions, SocketOptions } from "node:dgram";
import { EventEmitter } from "node:events";
import type { Endpoint, UdpSocket } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { systemError, unavailable, unsupported } from "../errors.ts";
import { familyOf, isIP, shortestAddress } from "../net/addresses.ts";
import { checkOptions, type OptionTable, refused } from "../options.ts";
import { restrictToOwner } from "../ownership.ts";
import { nextTick } from "./process.ts";

const FIXED_BUFFERS = "The node chooses the size of the buffers.";
const USE_CTX = "Use ctx.udp.bind, with its options device, groups and hops.";

const SOCKET_OPTIONS: OptionTable<SocketOptions & { readonly reusePort?: boolean }> = {
  type: "supported",
  signal: "supported",
  ipv6Only: refused("Bind an IPv6 address other than ::.", [false]),
  lookup: refused("The node resolves names."),
  recvBufferSize: refused(FIXED_BUFFERS),
  sendBufferSize: refused(FIXED_BUFFERS),
  reuseAddr: refused("A port has one socket.", [false]),
  reusePort: refused("A port has one socket.", [false]),
};

const BIND_OPTIONS: OptionTable<BindOptions> = {
  address: "supported",
  port: "supported",
  exclusive: "harmless",
  fd: refused("Give an address and a port."),
};

const FAMILIES = {
  udp4: { family: 4, any: "0.0.0.0", loopback: "127.0.0.1", maxBytes: 65_507 },
  udp6: { family: 6, any: "::", loopback: "::1", maxBytes: 65_527 },
} as const;
const MAX_PORT = 65_535;

type Done = (error?: Error | null, sentBytes?: number) => void;
type OnMessage = (message: Buffer, from: object) => void;

function checkPort(written: unknown, lowest = 1): number {
  const port = typeof written === "string" || typeof written === "number" ? Number(written) : Number.NaN;
  if (Number.isInteger(port) && port >= lowest && port <= MAX_PORT) return port;
  throw systemError("ERR_SOCKET_BAD_PORT", `The port must be from ${lowest} to ${MAX_PORT}, not ${String(written)}.`);
}

/** The bytes of a message. They are copied, because the datagram is sent later. */
function bytesOf(message: unknown): Buffer {
  const pieces = [message].flat().map((piece) => {
    if (typeof piece === "string") return Buffer.from(piece);
    if (ArrayBuffer.isView(piece)) return new Uint8Array(piece.buffer, piece.byteOffset, piece.byteLength);
    throw systemError("ERR_INVALID_ARG_TYPE", "A datagram must be a string, bytes, or a list of these.");
  });
  return Buffer.concat(pieces);
}

function slice(bytes: Buffer, offset: number, length: number): Buffer {
  if (offset >= 0 && length >= 0 && offset + length <= bytes.length) return bytes.subarray(offset, offset + length);
  throw systemError("ERR_BUFFER_OUT_OF_BOUNDS", "The offset or the length is outside of the buffer.");
}

/** Separates the callback from the arguments before it. */
function splitCallback(args: readonly unknown[]): { values: unknown[]; done: Done | undefined } {
  const callback = args.find((arg) => typeof arg === "function");
  const values = args.filter((arg) => arg !== callback && arg !== undefined);
  return { values, done: callback && ((...results) => callback(...results)) };
}

/**
 * Fails an operation on a socket whose bind has failed, if it has a callback. The bind has already emitted the `error`
 * event.
 */
function failUnbound(done: Done | undefined): void {
  if (done !== undefined) throw systemError("EBADF", "The socket could not be bound.");
}

/** The system reports the shortest spelling, but keeps the dots of an IPv4-mapped address. */
function asReported(address: string): string {
  return address.includes(".") ? address : shortestAddress(address);
}

export class Socket extends EventEmitter {
  readonly type: keyof typeof FAMILIES;
  #call: Call | undefined;
  #isBinding = false;
  #bound: { readonly socket: UdpSocket; readonly address: string } | undefined;
  #remote: Endpoint | "connecting" | undefined;
  #isClosed = false;
  /** Operations run in the order of their requests, although some wait for the node. */
  #queue: Promise<void> = Promise.resolve();
  /** The granted address of each `host port`. */
  readonly #destinations = new Map<string, string>();

  constructor(given: SocketOptions | SocketOptions["type"], onMessage?: OnMessage) {
    super();
    const options = typeof given === "object" ? given : { type: given };
    if (!Object.hasOwn(FAMILIES, options.type))
      throw systemError("ERR_SOCKET_BAD_TYPE", "The type of a socket must be udp4 or udp6.");
    checkOptions("dgram.createSocket", SOCKET_OPTIONS, options);
    restrictToOwner(this, () => this.#call, ["bind", "connect", "send"]);
    this.type = options.type;
    if (onMessage !== undefined) this.on("message", onMessage);

    const { signal } = options;
    const abort = (): void => void (this.#isClosed || this.close());
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort, { once: true });
    this.once("close", () => signal?.removeEventListener("abort", abort));
  }

  override emit(event: string | symbol, ...args: unknown[]): boolean {
    const emit = (): boolean => super.emit(event, ...args);
    return this.#call === undefined ? emit() : this.#call.emit(emit);
  }

  #checkOpen(): void {
    if (this.#isClosed) throw systemError("ERR_SOCKET_DGRAM_NOT_RUNNING", "The socket is closed.");
  }

  /** Returns the running call. The first call that uses the socket becomes its owner. */
  #own(api: string): Call {
    this.#checkOpen();
    const call = currentCall(`${api} of node:dgram`);
    this.#call ??= call;
    return call;
  }

  /**
   * Queues an operation. A failure goes to `done`, or else is an `error` event. The call waits for the operation, so
   * that a last datagram is sent.
   */
  #enqueue(call: Call, details: object, done: Done | undefined, operation: () => Promise<void>): void {
    this.#queue = this.#queue.then(operation).catch((error: unknown) => {
      const failure = call.networkError(error, details);
      if (done === undefined) this.emit("error", failure);
      else if (!call.ended) call.guard(() => done(failure));
    });
    call.waitFor(this.#queue);
  }

  bind(...args: unknown[]): this {
    const call = this.#own("bind");
    if (this.#isBinding) throw systemError("ERR_SOCKET_ALREADY_BOUND", "The socket is already bound.");
    const [first, second] = args.filter((arg) => typeof arg !== "function");
    checkOptions("bind of node:dgram", BIND_OPTIONS, first);
    const given: { port?: unknown; address?: unknown } =
      first instanceof Object ? first : { port: first, address: second };
    const local = { address: String(given.address || FAMILIES[this.type].any), port: checkPort(given.port ?? 0, 0) };
    if (isIP(local.address) === 0) throw unsupported("Binding a UDP socket to a name", "Give an IP address.");

    this.#isBinding = true;
    const { done } = splitCallback(args);
    this.#enqueue(call, { syscall: "bind", ...local }, undefined, async () => {
      try {
        const address = asReported(this.#ofFamily([local.address], "EINVAL"));
        const socket = await call.context.udp.bind(local, (...datagram) => this.#received(call, ...datagram));
        this.#bound = { socket, address };
      } finally {
        this.#isBinding = this.#bound !== undefined;
      }
      this.emit("listening");
      if (done !== undefined && !call.ended) call.guard(done);
    });
    return this;
  }

  #received(call: Call, bytes: Uint8Array, address: string, port: number): void {
    const deliver = (): void => {
      const remote = this.#remote;
      if (this.#isClosed || (typeof remote === "object" && (remote.address !== address || remote.port !== port)))
        return;
      this.emit("message", Buffer.from(bytes), { address, family: familyOf(address), port, size: bytes.length });
    };
    // Deliver in a later tick: the fake servers of tests answer within `send`, before its callback has run.
    call.run(() => nextTick(deliver));
  }

  #ofFamily(addresses: readonly string[], code: string): string {
    const found = addresses.find((address) => address.includes(":") === (this.type === "udp6"));
    if (found !== undefined) return found;
    throw systemError(code, `${addresses.join(", ")} is not an IPv${FAMILIES[this.type].family} address (${code}).`);
  }

  /**
   * Resolves a destination and checks its permission. The node is asked even for an IP address, because `send` of
   * `ctx.udp` would drop a denied datagram without an error.
   */
  async #resolve({ context }: Call, { address: host, port }: Endpoint): Promise<Endpoint> {
    const key = `${host} ${port}`;
    const known = this.#destinations.get(key);
    if (known !== undefined) return { address: known, port };

    const addresses = (await context.udp.resolve?.(host, port)) ?? [host];
    const address = asReported(this.#ofFamily(addresses, isIP(host) === 0 ? "ENOTFOUND" : "EINVAL"));
    this.#destinations.set(key, address);
    return { address, port };
  }

  #endpoint([port, host]: readonly unknown[]): Endpoint {
    return { address: String(host || FAMILIES[this.type].loopback), port: checkPort(port) };
  }

  connect(...args: unknown[]): void {
    const call = this.#own("connect");
    const { values, done } = splitCallback(args);
    const peer = this.#endpoint(values);
    if (this.#remote !== undefined) throw systemError("ERR_SOCKET_DGRAM_IS_CONNECTED", "The socket is connected.");
    if (!this.#isBinding) this.bind();

    this.#remote = "connecting";
    this.#enqueue(call, { syscall: "connect", ...peer }, done, async () => {
      this.#remote = undefined;
      if (this.#bound === undefined) return failUnbound(done);
      this.#remote = await this.#resolve(call, peer);
      if (done !== undefined) this.once("connect", done);
      this.emit("connect");
    });
  }

  disconnect(): void {
    // Throws unless the socket is connected.
    this.remoteAddress();
    this.#remote = undefined;
  }

  /** The arguments are `message[, offset, length][, port[, address]][, callback]`. A connected socket takes no port. */
  send(message: unknown, ...args: unknown[]): void {
    const call = this.#own("send");
    const { values, done } = splitCallback(args);
    const remote = typeof this.#remote === "object" ? this.#remote : undefined;
    const hasRange = remote === undefined ? values.length > 2 : typeof values[1] === "number";
    const [offset, length] = values.splice(0, hasRange ? 2 : 0);
    const bytes = hasRange ? slice(bytesOf(message), Number(offset), Number(length)) : bytesOf(message);
    if (remote !== undefined && values.length > 0)
      throw systemError("ERR_SOCKET_DGRAM_IS_CONNECTED", "A connected socket takes no port and no address.");
    const peer = remote ?? this.#endpoint(values);
    if (!this.#isBinding) this.bind();

    this.#enqueue(call, { syscall: "send", ...peer }, done, async () => {
      if (this.#bound === undefined) return failUnbound(done);
      if (bytes.length > FAMILIES[this.type].maxBytes) {
        const details = { syscall: "send", ...peer };
        throw systemError("EMSGSIZE", `${bytes.length} bytes do not fit into a datagram (EMSGSIZE).`, details);
      }
      const { address, port } = remote ?? (await this.#resolve(call, peer));
      this.#bound.socket.send(bytes, address, port);
      if (done !== undefined && !call.ended) call.guard(() => done(null, bytes.length));
    });
  }

  close(done?: () => void): this {
    this.#checkOpen();
    this.#isClosed = true;
    if (done !== undefined) this.once("close", done);

    const call = this.#call;
    if (call === undefined) nextTick(() => this.emit("close"));
    else
      this.#enqueue(call, {}, undefined, async () => {
        await this.#bound?.socket.close();
        this.emit("close");
      });
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#isClosed) await this.close().#queue;
  }

  address(): object {
    this.#checkOpen();
    if (this.#bound === undefined) throw systemError("EBADF", "The socket is not bound.", { syscall: "getsockname" });
    const { address, socket } = this.#bound;
    // Node.js would report the source address of the route.
    if (this.#remote !== undefined && address === FAMILIES[this.type].any)
      throw unsupported("The local address of a connected UDP socket", "Bind it to an address first.");
    return { address, family: familyOf(address), port: socket.port };
  }

  remoteAddress(): object {
    this.#checkOpen();
    const remote = this.#remote;
    if (typeof remote !== "object") throw systemError("ERR_SOCKET_DGRAM_NOT_CONNECTED", "The socket is not connected.");
    return { address: remote.address, family: familyOf(remote.address), port: remote.port };
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

const UNAVAILABLE_METHODS: readonly (readonly [instead: string, names: readonly string[]])[] = [
  [USE_CTX, ["addMembership", "addSourceSpecificMembership", "dropMembership", "dropSourceSpecificMembership"]],
  [USE_CTX, ["setBroadcast", "setMulticastInterface", "setMulticastLoopback", "setMulticastTTL"]],
  [FIXED_BUFFERS, ["getRecvBufferSize", "getSendBufferSize", "setRecvBufferSize", "setSendBufferSize"]],
  ["Use the callback of send.", ["getSendQueueCount", "getSendQueueSize"]],
  ["Datagrams have the system's TTL.", ["setTTL"]],
];
for (const [instead, names] of UNAVAILABLE_METHODS)
  for (const name of names) Reflect.set(Socket.prototype, name, unavailable(`${name} of node:dgram`, instead));

export function createSocket(options: SocketOptions | SocketOptions["type"], onMessage?: OnMessage): Socket {
  return new Socket(options, onMessage);
}

export default { createSocket, Socket };
