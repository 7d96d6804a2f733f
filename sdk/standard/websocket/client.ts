// The `WebSocket` of the WHATWG standard, over `ctx.tcp`. It belongs to the call that opened it, and ends silently with
// that call. undici's client would add 526 kB to every bundle that tests for the global, and displace the dispatcher of
// a plugin's own undici.

import { Buffer } from "node:buffer";
import type { Connection, TlsOptions } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { unsupported } from "../errors.ts";
import { setImmediate } from "../node/timers.ts";
import { refuseForeignWait, restrictToOwner } from "../ownership.ts";
import {
  CLOSE_CODES,
  decodeClose,
  decodeText,
  encodeClose,
  encodeFrame,
  FrameError,
  MAX_CONTROL_BYTES,
  type Message,
  type MessageReader,
  OPCODES,
} from "./frames.ts";
import { checkProtocols, type Opening, shakeHands, webSocketUrl } from "./handshake.ts";

interface Options {
  readonly protocols?: string | Iterable<string>;
  readonly headers?: ConstructorParameters<typeof Headers>[0];
  readonly dispatcher?: unknown;
  /** As for `fetch`. */
  readonly tls?: TlsOptions;
}

type Listener = Parameters<EventTarget["addEventListener"]>[1];
type Handler = ((event: Event) => unknown) | null;

const STATES = { CONNECTING: 0, OPEN: 1, CLOSING: 2, CLOSED: 3 } as const;
const LOST = { code: CLOSE_CODES.lost, reason: "", wasClean: false };

function optionsOf(given: Options | Options["protocols"] | null): Options {
  if (given === undefined || given === null) return {};
  return typeof given === "string" || Symbol.iterator in given ? { protocols: given } : given;
}

/** The opcode and content of a message. Bytes are copied, because they are sent later. */
function contentOf(data: unknown): { readonly opcode: number; readonly content: Uint8Array | Blob } {
  if (data instanceof Blob) return { opcode: OPCODES.binary, content: data };
  if (data instanceof ArrayBuffer) return contentOf(new Uint8Array(data));
  if (!ArrayBuffer.isView(data)) return { opcode: OPCODES.text, content: Buffer.from(String(data)) };
  return { opcode: OPCODES.binary, content: new Uint8Array(data.buffer, data.byteOffset, data.byteLength).slice() };
}

/**
 * Reads the next message on a new turn of the event loop, so that code which awaited the previous one can listen again.
 */
async function nextInTurn(reader: MessageReader): Promise<Message> {
  await new Promise((resolve) => setImmediate(resolve));
  return await reader.next();
}

export class WebSocket extends EventTarget {
  readonly url: string;
  readonly extensions = "";
  protocol = "";
  readyState: number = STATES.CONNECTING;
  bufferedAmount = 0;
  binaryType: "blob" | "arraybuffer" = "blob";
  readonly #call = currentCall("WebSocket");
  readonly #guarded = new WeakMap<Listener, (event: Event) => void>();
  readonly #origin: string;
  #connection: Connection | undefined;
  #writes: Promise<void> = Promise.resolve();

  constructor(address: string | URL, given?: Options | Options["protocols"] | null) {
    super();
    const { protocols: offered = [], headers, dispatcher, tls = {} } = optionsOf(given);
    if (dispatcher !== undefined) throw unsupported("The option dispatcher of WebSocket", "Use the option tls.");
    const url = webSocketUrl(String(address));
    const protocols = typeof offered === "string" ? [offered] : [...offered];
    checkProtocols(protocols);
    this.url = url.href;
    this.#origin = url.origin;

    restrictToOwner(this, () => this.#call, ["send"]);
    for (const type of ["open", "message", "error", "close"]) this.#defineHandler(type);
    void this.#run({ url, protocols, headers: new Headers(headers) }, tls);
  }

  /** Defines a property such as `onopen`. */
  #defineHandler(type: string): void {
    let handler: Handler = null;
    const set = (value: Handler): void => {
      if (!value || type === "error" || !refuseForeignWait(this.#call)) handler = value;
    };
    Object.defineProperty(this, `on${type}`, { get: () => handler, set, enumerable: true, configurable: true });
    this.addEventListener(type, (event) => handler?.call(this, event));
  }

  /** An exception in a listener fails the call. EventTarget would only report it. */
  override addEventListener(...[type, listener, options]: Parameters<EventTarget["addEventListener"]>): void {
    if (!listener) return;
    const invoke = (event: Event): unknown =>
      typeof listener === "function" ? listener.call(this, event) : listener.handleEvent(event);
    const guarded = this.#guarded.get(listener) ?? ((event: Event) => this.#call.guard(() => invoke(event)));
    this.#guarded.set(listener, guarded);
    super.addEventListener(type, guarded, options);
  }

  override removeEventListener(...[type, listener, options]: Parameters<EventTarget["removeEventListener"]>): void {
    super.removeEventListener(type, this.#guarded.get(listener) ?? listener, options);
  }

  send(data: unknown): void {
    if (this.readyState === STATES.CONNECTING)
      throw new DOMException("The WebSocket is not open.", "InvalidStateError");

    const { opcode, content } = contentOf(data);
    const bytes = content instanceof Blob ? content.size : content.length;
    this.bufferedAmount += bytes;
    if (this.readyState !== STATES.OPEN) return;
    void this.#write(opcode, content).then(() => {
      this.bufferedAmount -= bytes;
    });
  }

  close(code?: number, reason = ""): void {
    if (code !== undefined && code !== CLOSE_CODES.normal && !(code >= 3000 && code <= 4999))
      throw new DOMException("The close code must be 1000, or from 3000 to 4999.", "InvalidAccessError");
    const payload = encodeClose(code ?? (reason === "" ? CLOSE_CODES.none : CLOSE_CODES.normal), reason);
    if (payload.length > MAX_CONTROL_BYTES) throw new DOMException("The reason may have 123 bytes.", "SyntaxError");

    if (this.readyState !== STATES.CONNECTING) {
      void this.#sendClose(payload);
      return;
    }
    this.readyState = STATES.CLOSING;
    void Promise.resolve().then(() => this.#end(LOST, new Error("The WebSocket was closed before it was open.")));
  }

  /**
   * Queues a frame. The call waits for it, so that a last message is sent. After a failure the connection is closed,
   * which the reader reports.
   */
  #write(opcode: number, content: Uint8Array | Blob): Promise<void> {
    const write = async (): Promise<void> => {
      const payload = content instanceof Blob ? new Uint8Array(await content.arrayBuffer()) : content;
      await this.#connection?.write(encodeFrame("client", opcode, payload));
    };
    this.#writes = this.#writes.then(write).catch(() => this.#disconnect());
    this.#call.waitFor(this.#writes);
    return this.#writes;
  }

  #sendClose(payload: Buffer): Promise<void> {
    if (this.readyState !== STATES.OPEN) return this.#writes;
    this.readyState = STATES.CLOSING;
    return this.#write(OPCODES.close, payload);
  }

  async #run(opening: Opening, tls: TlsOptions): Promise<void> {
    try {
      const reader = await this.#open(opening, tls);
      if (reader === undefined) return this.#disconnect();

      let message = await nextInTurn(reader);
      for (; message.opcode !== OPCODES.close; message = await nextInTurn(reader)) this.#received(message);

      const { code, reason } = decodeClose(message.payload);
      await this.#sendClose(encodeClose(code));
      this.#end({ code, reason, wasClean: true });
    } catch (error) {
      if (error instanceof FrameError && error.closeCode !== CLOSE_CODES.lost)
        await this.#sendClose(encodeClose(error.closeCode));
      this.#end(LOST, this.#call.networkError(error));
    }
  }

  /** Connects and shakes hands. Resolves with undefined if the WebSocket was closed meanwhile. */
  async #open(opening: Opening, tls: TlsOptions): Promise<MessageReader | undefined> {
    const { protocol: scheme, hostname, port } = opening.url;
    const isSecure = scheme === "wss:";
    const peer = { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port) || (isSecure ? 443 : 80) };
    this.#connection = await this.#call.context.tcp.connect(isSecure ? { ...peer, tls } : peer);
    if (this.readyState !== STATES.CONNECTING) return undefined;

    const { reader, protocol } = await shakeHands(this.#connection, opening);
    if (this.readyState !== STATES.CONNECTING) return undefined;
    this.protocol = protocol;
    this.readyState = STATES.OPEN;
    this.#dispatch(new Event("open"));
    return reader;
  }

  #received({ opcode, payload }: Message): void {
    if (this.readyState !== STATES.OPEN || opcode === OPCODES.pong) return;
    if (opcode === OPCODES.ping) {
      void this.#write(OPCODES.pong, payload);
      return;
    }

    const binary = (): unknown => (this.binaryType === "blob" ? new Blob([payload]) : new Uint8Array(payload).buffer);
    const data = opcode === OPCODES.text ? decodeText(payload) : binary();
    this.#dispatch(new MessageEvent("message", { data, origin: this.#origin }));
  }

  #end(status: { code: number; reason: string; wasClean: boolean }, error?: Error): void {
    this.#disconnect();
    if (this.readyState === STATES.CLOSED) return;

    this.readyState = STATES.CLOSED;
    if (error !== undefined) this.#dispatch(Object.assign(new Event("error"), { error, message: error.message }));
    this.#dispatch(Object.assign(new Event("close"), status));
  }

  #disconnect(): void {
    this.#connection?.close().catch(() => undefined);
  }

  #dispatch(event: Event): void {
    this.#call.emit(() => this.dispatchEvent(event));
  }
}

Object.assign(WebSocket, STATES);
Object.assign(WebSocket.prototype, STATES);
