// `net.Server` over `ctx.tcp.listen`. It listens until its call ends.

import { EventEmitter } from "node:events";
import type { ServerOpts } from "node:net";
import type { Connection, Listener } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { unsupported } from "../errors.ts";
import { nextTick } from "../node/process.ts";
import { checkOptions } from "../options.ts";
import { restrictToOwner } from "../ownership.ts";
import { familyOf } from "./addresses.ts";
import { LISTEN, SERVER } from "./options.ts";
import { connectArguments, Socket, type SocketOptions } from "./socket.ts";

type OnConnection = (socket: Socket) => void;

export class Server extends EventEmitter {
  maxConnections: number | undefined;
  readonly #options: ServerOpts;
  readonly #sockets = new Set<Socket>();
  #listener: Listener | undefined;
  /** The call that owns the server, from `listen` until `close`. */
  #call: Call | undefined;
  /** True from `close()` until the event `close`. */
  #closing = false;

  constructor(first?: ServerOpts | OnConnection, second?: OnConnection) {
    super();
    checkOptions("net.Server", SERVER, first);
    restrictToOwner(this, () => this.#call);
    this.#options = typeof first === "object" ? { ...first } : {};
    const onConnection = typeof first === "function" ? first : second;
    if (onConnection !== undefined) this.on("connection", onConnection);
  }

  get listening(): boolean {
    return this.#listener !== undefined;
  }

  listen(...args: unknown[]): this {
    const call = currentCall("server.listen");
    const { options, listener }: { options: SocketOptions & { ipv6Only?: boolean }; listener?: () => void } =
      connectArguments(args);
    checkOptions("server.listen", LISTEN, options);
    if (options.host === "::" && options.ipv6Only !== true)
      throw unsupported("Listening on :: for IPv4 too", "Set ipv6Only, and listen on 0.0.0.0 with a second server.");

    this.#call = call;
    // The connections of a call end without a `close` event. Forget them, or they would delay the server's `close` in a
    // later call.
    call.onEnd(() => this.#sockets.clear());
    if (listener !== undefined) this.once("listening", listener);
    if (options.signal?.aborted === true) this.close();
    options.signal?.addEventListener("abort", () => call.run(() => this.close()), { once: true });

    const local = { address: options.host || "0.0.0.0", port: Number(options.port) || 0 };
    this.#serve(call, call.context.tcp.listen(local)).catch((error: unknown) => {
      if (call.ended) return;
      if (!this.listening) this.#call = undefined;
      call.guard(() => this.emit("error", call.networkError(error, { syscall: "listen", ...local })));
    });
    return this;
  }

  async #serve(call: Call, opening: Promise<Listener>): Promise<void> {
    const listener = await opening;
    if (this.#call !== call) return await listener.close();
    this.#listener = listener;
    call.guard(() => this.emit("listening"));
    for (let connection = await listener.accept(); connection !== undefined; connection = await listener.accept())
      this.#admit(call, connection);
  }

  #admit(call: Call, connection: Connection): void {
    const { allowHalfOpen = false, highWaterMark, pauseOnConnect } = this.#options;
    const socket = new Socket({ allowHalfOpen, highWaterMark });
    if (pauseOnConnect === true) socket.pause();
    socket.adopt(call, connection);

    if (this.#sockets.size >= (this.maxConnections ?? Number.POSITIVE_INFINITY)) {
      const { localAddress, localPort, localFamily, remoteAddress, remotePort, remoteFamily } = socket;
      socket.destroy();
      call.guard(() =>
        this.emit("drop", { localAddress, localPort, localFamily, remoteAddress, remotePort, remoteFamily }),
      );
      return;
    }

    this.#sockets.add(socket);
    socket.once("close", () => {
      this.#sockets.delete(socket);
      this.#closeWhenIdle();
    });
    call.guard(() => this.emit("connection", socket));
  }

  getConnections(callback: (error: null, count: number) => void): this {
    nextTick(callback, null, this.#sockets.size);
    return this;
  }

  close(done?: () => void): this {
    if (done !== undefined) this.once("close", done);
    this.#call = undefined;
    this.#closing = true;
    const closed = this.#listener?.close().catch(() => undefined) ?? Promise.resolve();
    this.#listener = undefined;
    void closed.then(() => this.#closeWhenIdle());
    return this;
  }

  #closeWhenIdle(): void {
    if (!this.#closing || this.#sockets.size > 0) return;
    this.#closing = false;
    nextTick(() => this.emit("close"));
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
