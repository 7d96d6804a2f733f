// A plugin's TCP or Unix socket connection, with optional TLS.

import type { Socket } from "node:net";
import { AgentError } from "../../../../sdk/errors.ts";
import type { Connection, Endpoint, TlsOptions, TlsSession } from "../../../../sdk/mod.ts";
import type { CallScope } from "../call-scope.ts";
import type { Grants } from "../grants.ts";
import { StreamReader } from "../stream-reader.ts";
import { endStream, writeTo } from "../stream-writer.ts";
import { networkFailure } from "./network-failure.ts";
import { handshake } from "./sockets.ts";
import { tlsSession } from "./tls.ts";

function endpoint(address: string | undefined, port: number | undefined): Endpoint | undefined {
  return address === undefined || port === undefined ? undefined : { address, port };
}

export interface Peer {
  /** For messages: `host:port`, or a path. */
  readonly name: string;
  /** The name that a TLS certificate must match. */
  readonly host: string;
}

/**
 * One connection of a plugin. It counts against the instance's limit from its construction, which throws at the limit.
 */
export class HostConnection {
  readonly #peer: Peer;
  readonly #grants: Grants;
  readonly #scope: CallScope;
  readonly #reader = new StreamReader();
  readonly #closing = new AbortController();
  readonly #release: () => void;
  #socket: Socket | undefined;
  /** The first reason for which it was closed here. */
  #failure: unknown;
  #detach = (): void => undefined;
  /** Settles with the handshake. Writes wait for it, so that nothing is sent to a server that has not been verified. */
  #handshake: Promise<unknown> | undefined;

  constructor(grants: Grants, scope: CallScope, kind: "connections" | "accepted", peer: Peer) {
    this.#peer = peer;
    this.#grants = grants;
    this.#scope = scope;
    this.#release = scope.add(kind, (reason) => this.#close(reason));
  }

  /** Connects, and performs the TLS handshake if there are options for it. Rejects with AgentError, or a denial. */
  async open(
    dial: (signal: AbortSignal) => Promise<Socket>,
    tls?: TlsOptions,
    timeoutMs?: number,
  ): Promise<Connection> {
    const giveUp = (): void =>
      this.#close(
        new AgentError("generic", `${this.#peer.name} did not answer within ${timeoutMs} ms.`, {
          systemCode: "ETIMEDOUT",
        }),
      );
    const timer = timeoutMs === undefined ? undefined : setTimeout(giveUp, timeoutMs);
    try {
      const socket = await dial(this.#closing.signal);
      this.#socket = socket;
      this.#closing.signal.throwIfAborted();
      if (tls === undefined) return this.adopt(socket);
      const connection = this.#connection(socket);
      return { ...connection, tls: await this.#startTls(tls) };
    } catch (error) {
      const failure = this.#failure ?? networkFailure(this.#peer.name, error);
      this.#close();
      throw failure;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Takes over a socket that is already connected. */
  adopt(socket: Socket): Connection {
    this.#use(socket);
    return this.#connection(socket);
  }

  #connection(socket: Socket): Connection {
    return {
      local: endpoint(socket.localAddress, socket.localPort),
      remote: endpoint(socket.remoteAddress, socket.remotePort),
      read: this.#reader.read,
      write: (bytes) => this.#send((open) => writeTo(open, bytes, `The connection to ${this.#peer.name}`)),
      end: () => this.#send(endStream),
      startTls: (options = {}) => this.#startTls(options),
      close: async () => this.#close(),
    };
  }

  #use(socket: Socket): void {
    this.#socket = socket;
    this.#detach = this.#reader.attach(socket, (error) => this.#broken(error));
    socket.once("close", this.#release);
  }

  #broken(error: unknown): Error {
    return networkFailure(this.#peer.name, error, "broke the connection");
  }

  async #send(perform: (socket: Socket) => Promise<void>): Promise<void> {
    this.#scope.signal.throwIfAborted();
    if (this.#handshake !== undefined) await this.#handshake;
    try {
      if (this.#socket !== undefined) await perform(this.#socket);
    } catch (error) {
      throw this.#broken(error);
    }
  }

  async #startTls(options: TlsOptions): Promise<TlsSession> {
    const { name } = this.#peer;
    const plain = this.#socket;
    if (this.#handshake !== undefined)
      throw new AgentError("arguments", `The connection to ${name} uses TLS already.`, { systemCode: "EINVAL" });
    if (plain?.writable !== true || plain.readableEnded)
      throw new AgentError("generic", `The connection to ${name} is closed (EPIPE).`, { systemCode: "EPIPE" });
    const upgraded = this.#upgrade(plain, options);
    this.#handshake = upgraded;
    return await upgraded;
  }

  async #upgrade(plain: Socket, options: TlsOptions): Promise<TlsSession> {
    const { name, host } = this.#peer;
    try {
      // Unread plain bytes would pass for encrypted ones, although anybody on the path may have injected them.
      if (this.#reader.bufferedBytes > 0)
        throw new AgentError("generic", `${name} sent bytes that were not read before the TLS handshake.`, {
          systemCode: "EPROTO",
        });
      this.#detach();
      const socket = await handshake(this.#grants, plain, host, options, this.#closing.signal);
      this.#use(socket);
      return tlsSession(socket, options);
    } catch (error) {
      const failure = networkFailure(name, error);
      this.#close(failure);
      throw failure;
    }
  }

  /** Closes the connection. Later reads return the end of the stream, or reject with this failure. */
  #close(failure?: unknown): void {
    this.#failure ??= failure;
    this.#reader.abort(failure);
    this.#closing.abort();
    this.#socket?.destroy();
    this.#release();
  }
}
