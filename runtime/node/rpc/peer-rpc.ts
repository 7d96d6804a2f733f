// Request and response between the members of a view. Every call has a timeout and is sent only once. The methods are
// in protocol/peer/rpc.ts.

import { randomInt } from "node:crypto";
import type { NodeId } from "../../kernel/membership/view.ts";
import {
  fromWire,
  RPC_METHODS,
  type RpcMessage,
  type RpcMethod,
  type RpcParams,
  type RpcResult,
  toWire,
} from "../../protocol/peer/rpc.ts";

const MAX_FIRST_REQUEST_ID = 2 ** 47;

export interface PeerRpcOptions {
  readonly self: NodeId;
  readonly send: (to: NodeId, message: RpcMessage) => void;
  /** The members of the current view. */
  readonly members: () => readonly { readonly id: NodeId }[];
  /** Called when the handler of a diagnostic method fails. */
  readonly onError: (request: string, error: unknown) => void;
}

/** Handles a request, from this node too. `undefined` sends no response. */
type Handler<Method extends RpcMethod> = (
  params: RpcParams<Method>,
  from: NodeId,
) => Promise<RpcResult<Method> | undefined>;

export class PeerRpc {
  readonly self: NodeId;
  readonly #options: PeerRpcOptions;
  readonly #handlers: { [Method in RpcMethod]?: Handler<Method> } = {};
  readonly #pending = new Map<string, { readonly result: object; readonly settle: (result?: object) => void }>();
  /** Starts at random, so that a response to an earlier incarnation matches no request. */
  #lastId = randomInt(MAX_FIRST_REQUEST_ID);

  constructor(options: PeerRpcOptions) {
    this.self = options.self;
    this.#options = options;
  }

  /** The other members, sorted by id. */
  get peers(): NodeId[] {
    return this.members.filter((id) => id !== this.self);
  }

  /** This node and its peers, sorted by id. */
  get members(): NodeId[] {
    return [...new Set([this.self, ...this.#options.members().map(({ id }) => id)])].sort((a, b) => a - b);
  }

  /** Returns a function that removes the handler. */
  serve<Method extends RpcMethod>(method: Method, handler: Handler<Method>): () => void {
    const handlers: { [Name in Method]?: Handler<Name> } = this.#handlers;
    handlers[method] = handler;
    return () => delete handlers[method];
  }

  /** Resolves with `undefined` on timeout. `extraMs` extends the method's timeout. */
  async call<Method extends RpcMethod>(
    node: NodeId,
    method: Method,
    params: RpcParams<Method>,
    extraMs = 0,
  ): Promise<RpcResult<Method> | undefined> {
    if (node === this.self) return await this.#handlers[method]?.(params, node);
    const { timeoutMs } = RPC_METHODS[method];
    // The messages about a plugin bundle are identified by its digest, instead of a number.
    const id = method === "bundle" && "sha512" in params ? params.sha512 : ++this.#lastId;
    const key = `${node} ${method} ${id}`;
    const result = await new Promise<object | undefined>((resolve) => {
      const timer = setTimeout(() => settle(), timeoutMs + extraMs).unref();
      const settle = (response?: object): void => {
        clearTimeout(timer);
        this.#pending.delete(key);
        resolve(response);
      };
      this.#pending.set(key, { result: {}, settle });
      for (const message of toWire({ method, kind: "request", id, body: params })) this.#options.send(node, message);
    });
    return isValidated<RpcResult<Method>>(result) ? result : undefined;
  }

  /** Calls all members at once, this node included. Sorted by id. */
  callAll<Method extends RpcMethod>(
    method: Method,
    params: RpcParams<Method>,
  ): Promise<{ readonly from: NodeId; readonly result: RpcResult<Method> | undefined }[]> {
    return Promise.all(this.members.map(async (from) => ({ from, result: await this.call(from, method, params) })));
  }

  /**
   * Takes a message that the codec has validated, and drops an unsolicited response. A rejection is a bug in a handler.
   */
  async receive(from: NodeId, message: RpcMessage): Promise<void> {
    const { method, kind, id, body } = fromWire(message);
    if (kind === "request") return await this.#respond(from, method, id, body);
    const pending = this.#pending.get(`${from} ${method} ${id}`);
    if (pending === undefined) return;
    // A response may arrive in several messages, whose bodies are merged. The last one has the kind "response".
    Object.assign(pending.result, body);
    if (kind === "response") pending.settle(pending.result);
  }

  async #respond<Method extends RpcMethod>(to: NodeId, method: Method, id: unknown, params: object): Promise<void> {
    try {
      const body = isValidated<RpcParams<Method>>(params) ? await this.#handlers[method]?.(params, to) : undefined;
      if (body === undefined) return;
      for (const message of toWire({ method, kind: "response", id, body })) this.#options.send(to, message);
    } catch (error) {
      if (!RPC_METHODS[method].isDiagnostic) throw error;
      this.#options.onError(`${method}-wanted`, error);
    }
  }
}

/** The codec has checked each body against the schema of its method, from which `Body` is derived. */
function isValidated<Body>(body: unknown): body is Body {
  return body !== undefined;
}
