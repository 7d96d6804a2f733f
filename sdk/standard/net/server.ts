// `net.Server` over `ctx.tcp.listen`. It listens until its call ends.

import { EventEmitter } from "node:events";
import type { Listener } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { unsupported } from "../errors.ts";
import { nextTick } from "../node/process.ts";
import { familyOf } from "./addresses.ts";
import { connectArguments, Socket, type SocketOptions } from "./socket.ts";

type OnConnection = (socket: Socket) => void;

export class Server extends EventEmitter {
  readonly #allowHalfOpen: boolean;
  readonly #sockets = new Set<Socket>();
  #listener: Listener | undefined;
  #closing = false;

  constructor(first?: SocketOptions | OnConnection, second?: OnConnection) {
    super();
    this.#allowHalfOpen = typeof first === "object" && first.allowHalfOpen === true;
    const onConnection = typeof first === "function" ? first : second;
    if (onConnection !== undefined) this.on("connection", onConnection);
  }

  get listening(): boolean {
    return this.#listener !== undefined;
  }

  listen(...args: unknown[]): this {
    const call = currentCall("server.listen");
    const { options, listener } = connectArguments(args);
    if (options.path) throw unsupported("Listening on a Unix socket", "Listen on a TCP port.");
    if (listener !== undefined) this.once("listening", listener);
    this.#closing = false;
    const local = { address: options.host || "0.0.0.0", port: Number(options.port) || 0 };
    this.#serve(call, call.context.tcp.listen(local)).catch((error: unknown) => {
      if (!call.ended) call.guard(() => this.emit("error", call.networkError(error, { syscall: "listen", ...local })));
    });
    return this;
  }

  async #serve(call: Call, opening: Promise<Listener>): Promise<void> {
    const listener = await opening;
    if (this.#closing) return await listener.close();
    this.#listener = listener;
    call.guard(() => this.emit("listening"));
    for (let connection = await listener.accept(); connection !== undefined; connection = await listener.accept()) {
      const socket = new Socket({ allowHalfOpen: this.#allowHalfOpen });
      socket.adopt(call, connection);
      this.#sockets.add(socket);
      socket.once("close", () => {
        this.#sockets.delete(socket);
        this.#closeWhenIdle();
      });
      call.guard(() => this.emit("connection", socket));
    }
  }

  close(done?: () => void): this {
    if (done !== undefined) this.once("close", done);
    this.#closing = true;
    const closed = this.#listener?.close().catch(() => undefined) ?? Promise.resolve();
    this.#listener = undefined;
    void closed.then(() => this.#closeWhenIdle());
    return this;
  }

  #closeWhenIdle(): void {
    if (this.#closing && this.#sockets.size === 0) nextTick(() => this.emit("close"));
  }

  address(): object | null {
    if (this.#listener === undefined) return null;
    const { address, port } = this.#listener;
    return { address, port, family: familyOf(address) };
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}
