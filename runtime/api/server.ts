// The control socket of a node: takes clients, checks every line, hands requests to their handlers, sends pushes. A client
// can be wrong, slow or hostile in any way and costs itself its connection, never the node anything but bounded memory.

import { rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { Compile, type Validator } from "typebox/schema";
import { type ErrorCode, SystoleError } from "../host/errors.ts";
import type { EventListener, EventLog } from "../host/event-log.ts";
import { didYouMean } from "../model/nearest.ts";
import type { ClusterEvent } from "../services/messages.ts";
import { type Access, type Caller, callerOf, OWNER, refuseUnlessAllowed } from "./access.ts";
import { type CallRecord, objectOf, outcomeOf } from "./call-record.ts";
import { Crowd, type CrowdMember } from "./crowd.ts";
import { LineReader, writeLine } from "./lines.ts";
import { listenFor } from "./listen.ts";
import {
  API,
  API_LIMITS,
  API_VERSION,
  type ApiMethod,
  type ApiParams,
  type ApiResult,
  type Hello,
  type Push,
  REFUSAL_ID,
  requestLineSchema,
} from "./schema.ts";

/** Answered by the server itself: they are about the connection. */
type OwnMethod = "subscribe" | "look-only";

/** Answers requests. Expected failures are thrown as SystoleError. */
export type ApiHandlers = {
  readonly [Method in Exclude<ApiMethod, OwnMethod>]: (
    params: ApiParams<Method>,
    caller: Caller,
  ) => ApiResult<Method> | Promise<ApiResult<Method>>;
};

/** What the server needs. */
export interface ApiServerOptions {
  readonly path: string;
  readonly hello: Omit<Hello, "push" | "api">;
  readonly handlers: ApiHandlers;
  readonly events: EventLog;
  /** An event for somebody who may only look; as it is, if not given. */
  readonly shownEvent?: (event: ClusterEvent) => Promise<ClusterEvent>;
  /** A handler threw what is no expected failure. */
  readonly onBug: (error: unknown) => void;
  /** Who may use the socket besides its owner; nobody, if not given. */
  readonly access?: Access;
  /** Hears of each request when it has been answered. */
  readonly onCall?: (call: CallRecord) => void;
  /** Hears what keeps those out who may use it. */
  readonly warn?: (text: string) => void;
}

/** An open control socket. */
export interface ApiServer {
  /** Ends all connections and removes the socket. May be called twice. */
  close(): Promise<void>;
}

const NOT_KNOWN =
  "This user has no role on this node. Run the command as root, or as a member of a group that may look.";

/** A client that is refused has this long to read why. */
const REFUSAL_GRACE_MS = 1_000;
/** With less that it has not read, a client is not slow. */
const MUCH_UNREAD_BYTES = 4 * API_LIMITS.pushBacklogBytes;

/**
 * Opens the control socket.
 * @throws SystoleError `already-running` (another process listens there), `socket-path`, `directory-permission`, `disk-full`.
 */
export async function openApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const crowd = new Crowd<Client>(API_LIMITS.clients);
  const { path, access = {}, warn = () => {} } = options;
  const server = createServer((socket) => {
    const caller = callerOf(socket, access);
    const client = new Client(socket, options, crowd, caller ?? OWNER);
    crowd.enter(client);
    if (caller === undefined) client.refuse("not-allowed", NOT_KNOWN);
    else client.greet();
  });
  const groups = [access.look, access.change].filter((group) => group !== undefined);
  await listenFor(groups, { server, path, warn });
  return {
    async close() {
      rmSync(options.path, { force: true });
      crowd.close();
      for (const client of [...crowd.members]) client.end();
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
      });
    },
  };
}

const validators = new Map<string, Validator>();

/** Compiled when a method is first asked for: most of them never are. */
function validatorOf(method: ApiMethod): Validator {
  const known = validators.get(method);
  if (known !== undefined) return known;
  const made = Compile(API[method].params);
  validators.set(method, made);
  return made;
}

/** One connection. */
class Client implements EventListener, CrowdMember {
  lastHeard: number;
  readonly #socket: Socket;
  readonly #options: ApiServerOptions;
  readonly #reader = new LineReader(API_LIMITS.requestBytes);
  readonly #crowd: Crowd<Client>;
  #inFlight = 0;
  #dropped = 0;
  #ended = false;
  #hasAsked = false;
  #listens = false;
  #changedTimer: NodeJS.Timeout | undefined;
  #stopListening: () => void = () => {};
  #shownEvent: ApiServerOptions["shownEvent"];
  #caller: Caller | Promise<Caller>;

  constructor(socket: Socket, options: ApiServerOptions, crowd: Crowd<Client>, caller: Caller | Promise<Caller>) {
    this.#socket = socket;
    this.#caller = caller;
    this.#options = options;
    this.#crowd = crowd;
    this.lastHeard = crowd.hear();
    socket.on("data", (bytes) => this.#receive(bytes));
    socket.on("error", () => this.end());
    socket.on("close", () => this.end());
    socket.on("drain", () => this.#drained());
  }

  greet(): void {
    this.#send({ push: "hello", api: API_VERSION, ...this.#options.hello });
  }

  get importance(): number {
    if (this.#inFlight > 0) return 3;
    if (this.#listens) return 2;
    return this.#hasAsked ? 1 : 0;
  }

  get unfinishedBytes(): number {
    return this.#reader.unfinishedBytes;
  }

  get unreadBytes(): number {
    const { writableLength } = this.#socket;
    return writableLength > MUCH_UNREAD_BYTES ? writableLength : 0;
  }

  displace(why: string): void {
    this.refuse("too-many-clients", why);
  }

  /** Says why it is ended, and ends it, whether it listens or not. */
  refuse(code: ErrorCode, message: string): void {
    if (this.#ended) return;
    this.#leave();
    this.#socket.end(`${JSON.stringify({ id: REFUSAL_ID, error: { code, message } })}\n`);
    this.#socket.removeAllListeners("data");
    this.#socket.resume();
    const timer = setTimeout(() => this.#socket.destroy(), REFUSAL_GRACE_MS);
    this.#socket.once("close", () => clearTimeout(timer));
  }

  end(): void {
    this.#leave();
    this.#socket.destroy();
  }

  #leave(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stopListening();
    clearTimeout(this.#changedTimer);
    this.#reader.clear();
    this.#crowd.leave(this);
  }

  event(event: ClusterEvent): void {
    if (this.#shownEvent === undefined) this.#push({ push: "event", event });
    else void this.#shownEvent(event).then((shown) => this.#push({ push: "event", event: shown }));
  }

  changed(): void {
    this.#changedTimer ??= setTimeout(() => {
      this.#changedTimer = undefined;
      this.#push({ push: "changed" });
    }, API_LIMITS.changedIntervalMs);
  }

  #receive(bytes: Buffer): void {
    this.lastHeard = this.#crowd.hear();
    const lines = this.#reader.push(bytes);
    if (lines === undefined) {
      this.refuse(
        "request-too-large",
        `A request may have ${API_LIMITS.requestBytes} bytes; this one has more, so nothing was done.`,
      );
      return;
    }
    if (this.#reader.unfinishedBytes > 0) this.#crowd.grown(this);
    for (const line of lines) this.#request(line);
  }

  #request(line: string): void {
    if (this.#ended) return;
    let said: unknown;
    try {
      said = JSON.parse(line);
    } catch {
      this.refuse(
        "request-invalid",
        "A line was not JSON, so the connection is closed. This is the control socket of a Systole node.",
      );
      return;
    }
    if (!isRequest(said)) {
      this.refuse(
        "request-invalid",
        `A line was not a request ({"id": …, "method": …, "params": …}), so the connection is closed.`,
      );
      return;
    }
    if (this.#inFlight >= API_LIMITS.requestsInFlight) {
      this.#fail(
        said.id,
        new SystoleError(
          "too-many-requests",
          `${API_LIMITS.requestsInFlight} requests of this client wait already. Wait for an answer first.`,
        ),
      );
      return;
    }
    this.#hasAsked = true;
    this.#inFlight += 1;
    this.#answer(said.id, said.method, said.params ?? {}).finally(() => {
      this.#inFlight -= 1;
    });
  }

  async #answer(id: number, method: string, params: unknown): Promise<void> {
    const caller = await this.#caller;
    let outcome = "done";
    try {
      const result = await this.#call(method, params, caller);
      outcome = outcomeOf(result);
      this.#send({ id, result });
    } catch (error) {
      if (!(error instanceof SystoleError)) return this.#options.onBug(error);
      outcome = error.code;
      this.#fail(id, error);
    }
    this.#options.onCall?.({ ...caller, call: method, object: objectOf(params), outcome });
  }

  #call(method: string, params: unknown, caller: Caller): unknown {
    if (!isMethod(method)) {
      throw new SystoleError(
        "request-unknown",
        `There is no request "${method}".${didYouMean(method, Object.keys(API))}`,
      );
    }
    refuseUnlessAllowed(caller, method, this.#options.access ?? {});
    if (method === "subscribe") return this.#subscribe(checked(method, params), caller);
    if (method === "look-only") return this.#lookOnly(caller);
    return this.#handle(method, params, caller);
  }

  #handle<Method extends Exclude<ApiMethod, OwnMethod>>(method: Method, params: unknown, caller: Caller): unknown {
    return this.#options.handlers[method](checked(method, params), caller);
  }

  #lookOnly(caller: Caller): ApiResult<"look-only"> {
    this.#caller = { ...caller, role: "look" };
    return { accepted: true };
  }

  async #subscribe({ recent }: ApiParams<"subscribe">, { role }: Caller): Promise<ApiResult<"subscribe">> {
    this.#stopListening();
    this.#shownEvent = role === "look" ? this.#options.shownEvent : undefined;
    this.#stopListening = this.#options.events.listen(this);
    this.#listens = true;
    const events = this.#options.events.recent(recent);
    return { events: await Promise.all(events.map((event) => this.#shownEvent?.(event) ?? event)) };
  }

  #fail(id: number, { code, message }: SystoleError): void {
    this.#send({ id, error: { code, message } });
  }

  #push(push: Push): void {
    if (this.#socket.writableLength > API_LIMITS.pushBacklogBytes) this.#dropped += 1;
    else this.#send(push);
  }

  #drained(): void {
    if (this.#dropped === 0) return;
    const count = this.#dropped;
    this.#dropped = 0;
    this.#push({ push: "dropped", count });
  }

  #send(line: unknown): void {
    if (this.#ended || this.#socket.writableEnded) return;
    writeLine(this.#socket, line, this.#inFlight > 1);
    if (this.#socket.writableLength > API_LIMITS.replyBacklogBytes) this.end();
  }
}

const requestLine = Compile(requestLineSchema);

interface RequestLine {
  readonly id: number;
  readonly method: string;
  readonly params?: unknown;
}

function isRequest(value: unknown): value is RequestLine {
  return requestLine.Check(value);
}

function isMethod(method: string): method is ApiMethod {
  return Object.hasOwn(API, method);
}

function checked<Method extends ApiMethod>(method: Method, params: unknown): ApiParams<Method> {
  const validator = validatorOf(method);
  if (isParams<Method>(validator, params)) return params;
  const [, errors] = validator.Errors(params);
  const [first] = errors;
  const where = first === undefined || first.instancePath === "" ? "its parameters" : first.instancePath;
  throw new SystoleError(
    "request-invalid",
    `The request "${method}" is not valid: ${where} ${first?.message ?? "is wrong"}. Nothing was done.`,
  );
}

function isParams<Method extends ApiMethod>(validator: Validator, value: unknown): value is ApiParams<Method> {
  return validator.Check(value);
}
