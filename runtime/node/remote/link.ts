// One end of a link between a remote node and a member: validated messages, and requests in both directions.

import type { Duplex } from "node:stream";
import { sanitizeMessage } from "../../kernel/cib/content.ts";
import { errorText } from "../../os/errors.ts";
import { encodeCbor } from "../../protocol/cbor.ts";
import type { Codec } from "../../protocol/codec.ts";
import { MAX_MESSAGE_BYTES } from "../../protocol/remote/frames.ts";
import type { RequestMessage } from "../../protocol/remote/messages.ts";
import {
  isLinkMethod,
  isLinkParams,
  isLinkResult,
  type LinkMethod,
  type LinkParams,
  type LinkResult,
} from "../../protocol/remote/methods.ts";
import { MessageStream } from "./message-stream.ts";

/** The most requests of one peer that are served at once. The daemon queues its requests to stay below this. */
export const MAX_REQUESTS_IN_FLIGHT = 64;

/** A handler's error is sent to the peer. */
export type LinkHandlers = {
  readonly [Method in LinkMethod]?: (params: LinkParams<Method>) => LinkResult<Method> | Promise<LinkResult<Method>>;
};

/** No response has arrived, so the request may or may not have taken effect. */
export class UnansweredError extends Error {}

export interface LinkOptions<Incoming> {
  readonly codec: Pick<Codec<Incoming | RequestMessage>, "decode">;
  /** Called for each request, so the handlers may change while the link is open. */
  readonly handlers: () => LinkHandlers;
  readonly onMessage: (message: Incoming) => void;
  /** Called once, and never from within a method of the link. */
  readonly onClose: (reason: string) => void;
}

interface Tagged {
  readonly type: string;
}

type Response = Exclude<RequestMessage, { type: "request" }>;

function isRequestMessage(message: Tagged): message is RequestMessage {
  return message.type === "request" || message.type === "response" || message.type === "failure";
}

export class Link<Incoming extends Tagged, Outgoing extends Tagged> {
  readonly #options: LinkOptions<Incoming>;
  readonly #stream: MessageStream;
  readonly #pending = new Map<number, (response?: Response) => void>();
  #lastId = 0;
  #serving = 0;
  #isClosed = false;

  constructor(socket: Duplex, options: LinkOptions<Incoming>) {
    this.#options = options;
    this.#stream = new MessageStream(socket, {
      message: (bytes) => this.#receive(bytes),
      closed: (reason) => {
        this.#isClosed = true;
        options.onClose(reason);
        for (const settle of this.#pending.values()) settle();
      },
    });
  }

  send(message: Outgoing): void {
    const bytes = encodeCbor(message);
    if (bytes.length <= MAX_MESSAGE_BYTES) this.#stream.send(bytes);
    else this.#stream.abort(`a "${message.type}" message has more than ${MAX_MESSAGE_BYTES} bytes`);
  }

  /** Rejects with UnansweredError, or with the peer's reason. */
  async request<Method extends LinkMethod>(
    method: Method,
    params: LinkParams<Method>,
    timeoutMs: number,
  ): Promise<LinkResult<Method>> {
    const response = this.#isClosed ? undefined : await this.#exchange(method, params, timeoutMs);
    if (response === undefined) throw new UnansweredError(`The request "${method}" was not answered.`);
    if (response.type === "failure") throw new Error(response.reason);

    const { result } = response;
    if (isLinkResult(method, result)) return result;
    throw new Error(`The response to the request "${method}" is not valid.`);
  }

  close(reason: string): void {
    this.#stream.close(reason);
  }

  /**
   * Resolves with the response, or with undefined at a timeout or when the link closes. Requests and responses are sent
   * with `mayBeOvertaken` (the argument `true`), so that a large one delays no other message.
   */
  #exchange(method: LinkMethod, params: unknown, timeoutMs: number): Promise<Response | undefined> {
    const id = ++this.#lastId;
    const bytes = encodeCbor({ type: "request", id, method, params });
    if (bytes.length > MAX_MESSAGE_BYTES) throw new Error(`The request "${method}" is too large.`);

    return new Promise((resolve) => {
      const timer = setTimeout(() => settle(), timeoutMs).unref();
      const settle = (response?: Response): void => {
        clearTimeout(timer);
        this.#pending.delete(id);
        resolve(response);
      };
      this.#pending.set(id, settle);
      this.#stream.send(bytes, true);
    });
  }

  #receive(bytes: Uint8Array): void {
    const decoded = this.#options.codec.decode(bytes);
    if ("rejection" in decoded) {
      this.#stream.abort(`the other side has sent an unusable message: ${sanitizeMessage(decoded.rejection.text)}`);
      return;
    }

    const { value } = decoded;
    if (!isRequestMessage(value)) this.#options.onMessage(value);
    else if (value.type === "request") void this.#respond(value.id, value.method, value.params);
    else this.#pending.get(value.id)?.(value);
  }

  async #respond(id: number, method: string, params: unknown): Promise<void> {
    this.#serving += 1;
    try {
      if (!isLinkMethod(method)) throw new Error(`There is no request "${method}".`);
      if (this.#serving > MAX_REQUESTS_IN_FLIGHT) throw new Error("Too many requests are pending.");

      const bytes = encodeCbor({ type: "response", id, result: await this.#handle(method, params) });
      if (bytes.length > MAX_MESSAGE_BYTES) throw new Error(`The response to the request "${method}" is too large.`);
      this.#stream.send(bytes, true);
    } catch (error) {
      this.#stream.send(encodeCbor({ type: "failure", id, reason: sanitizeMessage(errorText(error)) }));
    } finally {
      this.#serving -= 1;
    }
  }

  #handle<Method extends LinkMethod>(method: Method, params: unknown): unknown {
    const handler: LinkHandlers[Method] = this.#options.handlers()[method];
    if (handler === undefined) throw new Error(`The request "${method}" is not served on this link.`);
    if (!isLinkParams(method, params)) throw new Error(`The request "${method}" is not valid.`);
    return handler(params);
  }
}
