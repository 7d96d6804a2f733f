// Control API server: accepts clients, validates each line, dispatches requests and sends pushes.
// A faulty, slow or hostile client can lose its connection, but costs the node only bounded memory.
//
// Each client belongs to a pool, such as the agents (access.ts), and is served once it has one of that pool's slots
// (client-slots.ts). The requests of a caller with the role `change` take turns on the event loop (turns.ts). Those of
// read-only callers are throttled (read-throttle.ts). docs/internals/control-api.md, "Errors and load", says why.

import { rmSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { FEATURE_LEVEL } from "../kernel/release.ts";
import { didYouMean } from "../model/nearest.ts";
import type { EventListener, EventLog } from "../node/events/event-log.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { type ErrorCode, SystoleError } from "../os/errors.ts";
import type { User } from "../os/system-names.ts";
import { LineReader, writeLine } from "../protocol/control/lines.ts";
import { isMethod, parseRequest, type RequestLine, validateParams } from "../protocol/control/request-line.ts";
import {
  API,
  API_LIMITS,
  API_VERSION,
  type ApiParams,
  type ApiResult,
  type Hello,
  type Push,
  REFUSAL_ID,
} from "../protocol/control/schema.ts";
import type { ClusterEvent } from "../services/messages.ts";
import {
  type Access,
  authorize,
  type Caller,
  identifyPeer,
  type Peer,
  type Pool,
  socketGroups,
  withoutSecrets,
} from "./access.ts";
import type { AclGate } from "./acl/gate.ts";
import type { Call, HandledMethod } from "./acl/limited.ts";
import { AclSession } from "./acl/session.ts";
import { auditedClaim, auditedObjects, auditedOutcome, type CallRecord } from "./audit-record.ts";
import { ClientSlots, SHORT_REQUEST_BYTES, type SlotHolder, type SlotLimits } from "./client-slots.ts";
import { listenForGroups } from "./listen.ts";
import { checkValueLimit, ReadThrottle } from "./read-throttle.ts";
import { noteConnection, takeTurn } from "./turns.ts";

/** Handlers throw SystoleError for expected failures. */
export type ApiHandlers = {
  readonly [Method in HandledMethod]: (
    params: ApiParams<Method>,
    caller: Caller,
  ) => ApiResult<Method> | Promise<ApiResult<Method>>;
};

export interface ApiServerOptions {
  readonly path: string;
  readonly hello: Omit<Hello, "push" | "api" | "featureLevel" | "checksChanges">;
  readonly handlers: ApiHandlers;
  readonly events: EventLog;
  /** Redacts an event for read-only subscribers, and those to whom ACLs apply. Default: no redaction. */
  readonly redactEvent?: (event: ClusterEvent) => Promise<ClusterEvent>;
  /**
   * A request failed unexpectedly. The node keeps running: an error in a state machine never arrives here, because the
   * driver exits the node.
   */
  readonly onError: (error: unknown, method: string) => void;
  /** Groups that may use the socket besides its owner. Default: none. */
  readonly access?: Access;
  /** Default: no ACLs are enforced. */
  readonly acls?: AclGate;
  /** Called after each response. */
  readonly onCall?: (call: CallRecord) => void;
  /** Reports what keeps authorized groups from connecting. */
  readonly warn?: (text: string) => void;
}

export interface ApiServer {
  /** Lets this user of the ticket manager booth read, and change tickets, from its next connection on. */
  admitBooth(user: User): void;
  /** Closes all connections and removes the socket. Idempotent. */
  close(): Promise<void>;
}

const NO_ROLE =
  "This user has no role on this node. Run the command as root, or as a member of a group that has access.";

const NO_ROOM =
  "Too many clients are connected to the node or wait for it. Nothing was done. Close the clients that you do not need, and try again.";

/** Time for a refused client to read the reason, and for one that has closed its end to get its responses. */
const CLOSING_GRACE_MS = 1_000;
/** A client with fewer unread bytes does not count as slow. */
const SLOW_CLIENT_BYTES = 4 * API_LIMITS.pushBacklogBytes;

const FULL_ACCESS: SlotLimits = { clients: API_LIMITS.clients, perOwner: API_LIMITS.clientsPerProcess };
const READ_ONLY: SlotLimits = { clients: API_LIMITS.readers, perOwner: API_LIMITS.readersPerUser };

/**
 * Opens the control socket.
 * @throws SystoleError `already-running` (another process listens there), `socket-path`, `directory-permission`,
 * `disk-full`.
 */
export async function openApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const openPool = (limits: SlotLimits): Shared => ({ slots: new ClientSlots(limits), throttle: new ReadThrottle() });
  const pools: Record<Pool, Shared> = {
    agents: openPool(FULL_ACCESS),
    operators: openPool(FULL_ACCESS),
    booth: openPool(READ_ONLY),
    readers: openPool(READ_ONLY),
  };
  const { path, warn = () => {} } = options;
  let { access = {} } = options;
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    noteConnection();
    const peer = identifyPeer(socket, access);
    if (peer === undefined) return turnAway(socket, "not-allowed", NO_ROLE);
    const { slots } = pools[peer.pool];
    if (!slots.hasRoomFor(peer.owner)) return turnAway(socket, "too-many-clients", NO_ROOM);

    const client = new Client(socket, { ...options, access }, pools[peer.pool], peer);
    // Greet even a client that has to wait for a slot: without a greeting, it would take the node for hung.
    client.sendHello();
    slots.add(client);
  });
  const share = await listenForGroups(socketGroups(access), { server, path, warn });
  return {
    admitBooth(booth) {
      access = { ...access, booth };
      share(socketGroups(access));
    },
    async close() {
      rmSync(options.path, { force: true });
      for (const { slots } of Object.values(pools)) {
        slots.close();
        for (const client of slots.members) client.end();
      }
      await new Promise<void>((resolve) => {
        server.close(() => resolve());
      });
    },
  };
}

function refusalLine(code: ErrorCode, message: string): string {
  return `${JSON.stringify({ id: REFUSAL_ID, error: { code, message } })}\n`;
}

/** Closes at once, so that a flood of connections holds no file descriptors. The reason stays readable. */
function turnAway(socket: Socket, code: ErrorCode, message: string): void {
  socket.on("error", () => {}).write(refusalLine(code, message));
  socket.destroy();
}

/** What the clients of one pool share. */
interface Shared {
  readonly slots: ClientSlots<Client>;
  readonly throttle: ReadThrottle;
}

class Client implements EventListener, SlotHolder {
  readonly owner: number;
  receivedBytes = 0;
  /** The pool stays the same when `look-only` makes the connection read-only. */
  readonly #pool: Pool;
  readonly #socket: Socket;
  readonly #options: ApiServerOptions;
  readonly #reader = new LineReader(API_LIMITS.requestBytes);
  readonly #slots: ClientSlots<Client>;
  readonly #throttle: ReadThrottle;
  readonly #acls: AclSession;
  readonly #receiving = concurrencyLimit(1);
  readonly #sending = concurrencyLimit(1);
  #onDrain: () => void = () => {};
  #inFlight = 0;
  /** The pushes that were dropped because the client did not read. It is told their number when it has caught up. */
  #dropped = 0;
  #ended = false;
  /** The client has a slot. */
  #isAdmitted = false;
  /** The reading of its long request is suspended, to bound the pool's memory. */
  #isHeld = false;
  /** The client has closed its end. */
  #isClosing = false;
  /** Received while the client waits for a slot. */
  readonly #early: Buffer[] = [];
  /** The number of received chunks whose requests have not all been started. */
  #undispatched = 0;
  #changedTimer: NodeJS.Timeout | undefined;
  #stopListening: () => void = () => {};
  #isReadOnlySubscriber = false;
  #caller: Caller | Promise<Caller>;

  constructor(socket: Socket, options: ApiServerOptions, { slots, throttle }: Shared, peer: Peer) {
    this.owner = peer.owner;
    this.#pool = peer.pool;
    this.#socket = socket;
    this.#caller = peer.caller;
    this.#acls = new AclSession(options.acls, peer);
    this.#options = options;
    this.#slots = slots;
    this.#throttle = throttle;
    socket.on("data", (bytes) => this.#receive(bytes));
    socket.on("end", () => this.#onClosing());
    socket.on("error", () => this.end());
    socket.on("close", () => this.end());
    socket.on("drain", () => this.#drained());
  }

  sendHello(): void {
    this.#send({
      push: "hello",
      api: API_VERSION,
      featureLevel: FEATURE_LEVEL,
      checksChanges: true,
      ...this.#options.hello,
    });
  }

  admit(): void {
    this.#isAdmitted = true;
    for (const bytes of this.#early.splice(0)) this.#read(bytes);
    this.#updateFlow();
  }

  setHeld(isHeld: boolean): void {
    this.#isHeld = isHeld;
    this.#updateFlow();
  }

  get unfinishedBytes(): number {
    return this.#reader.unfinishedBytes;
  }

  get unreadBytes(): number {
    const { writableLength } = this.#socket;
    return writableLength > SLOW_CLIENT_BYTES ? writableLength : 0;
  }

  evict(why: string): void {
    this.refuse("too-many-clients", why);
  }

  /** Sends the reason and disconnects, whether or not the client reads it. */
  refuse(code: ErrorCode, message: string): void {
    if (this.#ended) return;
    this.#release();
    this.#socket.end(refusalLine(code, message));
    this.#socket.removeAllListeners("data");
    this.#socket.resume();
    this.#endAfterGrace();
  }

  #endAfterGrace(): void {
    const timer = setTimeout(() => this.end(), CLOSING_GRACE_MS);
    this.#socket.once("close", () => clearTimeout(timer));
  }

  /**
   * The client has closed its end. If it was still waiting for a slot, it has given up, so its requests must not run.
   */
  #onClosing(): void {
    if (!this.#isAdmitted) {
      this.end();
      return;
    }
    this.#isClosing = true;
    // End gracefully, so that unsent responses still go out. client-slots.ts evicts a client that never reads them.
    setTimeout(() => this.#socket.end(), CLOSING_GRACE_MS).unref();
    this.#closeIfDone();
  }

  #closeIfDone(): void {
    if (this.#isClosing && this.#inFlight + this.#undispatched === 0) this.#socket.end();
  }

  end(): void {
    this.#release();
    this.#socket.destroy();
    this.#slots.remove(this);
  }

  #release(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#stopListening();
    clearTimeout(this.#changedTimer);
    this.#reader.clear();
    this.#onDrain();
  }

  get #redactEvent(): ApiServerOptions["redactEvent"] {
    return this.#isReadOnlySubscriber || this.#acls.limitsSubscriber ? this.#options.redactEvent : undefined;
  }

  event(event: ClusterEvent): void {
    const push = (shown: ClusterEvent): void => this.#push({ push: "event", event: shown });
    const show = (): unknown => this.#redactEvent?.(event).then(push) ?? push(event);
    const failed = (error: unknown): void => this.#options.onError(error, "subscribe");
    this.#acls.ifVisible(event, show).catch(failed);
  }

  changed(): void {
    this.#changedTimer ??= setTimeout(() => {
      this.#changedTimer = undefined;
      this.#push({ push: "changed" });
    }, API_LIMITS.changedIntervalMs);
  }

  #receive(bytes: Buffer): void {
    this.receivedBytes += bytes.length;
    if (this.#isAdmitted) this.#read(bytes);
    else this.#early.push(bytes);
    this.#updateFlow();
  }

  #updateFlow(): void {
    if (this.#ended) return;
    // An admitted client waits for memory, or until its earlier requests have started. A waiting one may send only a
    // little.
    const mustWait = this.#isAdmitted
      ? this.#isHeld || this.#undispatched > 0
      : this.receivedBytes > SHORT_REQUEST_BYTES;
    if (mustWait) this.#socket.pause();
    else this.#socket.resume();
  }

  #read(bytes: Buffer): void {
    if (this.#ended) return;
    const lines = this.#reader.push(bytes);
    if (lines === undefined) {
      this.refuse(
        "request-too-large",
        `A request may have ${API_LIMITS.requestBytes} bytes; this one has more, so nothing was done.`,
      );
      return;
    }
    this.#isHeld = false;
    this.#slots.received(this);
    if (lines.length === 0) return;
    this.#undispatched += 1;
    void this.#receiving(() => this.#dispatch(lines));
  }

  /** Starts the requests in order. The socket is paused meanwhile. */
  async #dispatch(lines: readonly string[]): Promise<void> {
    for (const line of lines) {
      const caller = await this.#caller;
      if (caller.role === "change") await takeTurn(this.#pool);
      if (this.#ended) return;
      try {
        if (caller.role === "change") void this.#request(parseRequest(line), caller);
        else await this.#dispatchThrottled(line, caller);
      } catch (error) {
        const { code, message } = this.#toSystoleError(error, "");
        this.refuse(code, message);
      }
    }
    this.#undispatched -= 1;
    this.#updateFlow();
    this.#closeIfDone();
  }

  async #dispatchThrottled(line: string, caller: Caller): Promise<void> {
    const release = this.#throttle.hold(line);
    const parsed = this.#throttle.step(() => {
      checkValueLimit(line);
      return parseRequest(line);
    });
    parsed.then((request) => this.#request(request, caller).finally(release), release);
    await parsed;
  }

  /** Never rejects. */
  async #request({ id, method, params }: RequestLine, caller: Caller): Promise<void> {
    if (this.#inFlight >= API_LIMITS.requestsInFlight) {
      const text = `${API_LIMITS.requestsInFlight} requests of this client are pending. Wait for a response first.`;
      return this.#fail(id, new SystoleError("too-many-requests", text));
    }

    this.#inFlight += 1;
    let outcome: string;
    try {
      const result = await this.#call(method, params ?? {}, caller);
      outcome = auditedOutcome(result);
      await this.#reply({ id, result }, caller);
    } catch (error) {
      const failure = this.#toSystoleError(error, method);
      outcome = failure.code;
      this.#fail(id, failure);
    }

    this.#inFlight -= 1;
    this.#closeIfDone();
    this.#options.onCall?.({
      ...caller,
      ...auditedClaim(params, caller),
      call: method,
      object: auditedObjects(params),
      outcome,
    });
  }

  /** An unexpected error is reported, and fails only its request. Its text stays in the log, where it is redacted. */
  #toSystoleError(error: unknown, method: string): SystoleError {
    if (error instanceof SystoleError) return error;
    this.#options.onError(error, method);
    const mayHaveChanged = isMethod(method) && API[method].access.role === "change";
    const effect = mayHaveChanged ? `Check with "systole status" whether it took effect.` : "Nothing was changed.";
    const text = `The request "${method}" failed with an unexpected error. ${effect} The node keeps running; please report this with its log.`;
    return new SystoleError("internal-error", text);
  }

  /** For a read-only caller, a response is serialized only after the previous one has been read. */
  async #reply(line: unknown, { role }: Caller): Promise<void> {
    if (role === "change") return takeTurn(this.#pool).then(() => this.#send(line));
    await this.#sending(async () => {
      if (!this.#ended && this.unreadBytes > 0) {
        await new Promise<void>((resolve) => {
          this.#onDrain = resolve;
        });
      }
      await this.#throttle.step(() => this.#send(line));
      if (this.#pool === "readers" || this.#pool === "booth")
        this.#slots.slowestAbove(API_LIMITS.replyBacklogBytes)?.end();
    });
  }

  #call(method: string, params: unknown, caller: Caller): unknown {
    if (!isMethod(method)) {
      throw new SystoleError(
        "request-unknown",
        `There is no request "${method}".${didYouMean(method, Object.keys(API))}`,
      );
    }
    authorize(caller, method, params, this.#options.access ?? {});
    const start = (): unknown => {
      if (method === "subscribe") return this.#subscribe(validateParams(method, params), caller);
      if (method === "look-only") return this.#dropToReadOnly(validateParams(method, params), caller);
      if (method === "act-as") return this.#acls.actAs(validateParams(method, params));
      return this.#handle(method, params, caller);
    };
    return caller.role === "change" ? start() : this.#throttle.run(method, () => (this.#ended ? undefined : start()));
  }

  #handle<Method extends HandledMethod>(method: Method, params: unknown, caller: Caller): unknown {
    const isGone = () => this.#isClosing || this.#ended;
    const call: Call = (name, checked, isRedacted) =>
      this.#options.handlers[name](checked, { ...(isRedacted ? withoutSecrets(caller) : caller), isGone });
    return this.#acls.call(caller, method, validateParams(method, params), call);
  }

  #dropToReadOnly({ keepOutput }: ApiParams<"look-only">, caller: Caller): ApiResult<"look-only"> {
    const isCleared = keepOutput === true && caller.role === "change";
    this.#caller = { ...caller, role: "readOnly", seesOutput: isCleared, seesCommandLines: isCleared };
    return { accepted: true };
  }

  async #subscribe({ recent }: ApiParams<"subscribe">, caller: Caller): Promise<ApiResult<"subscribe">> {
    this.#stopListening();
    this.#isReadOnlySubscriber = caller.role === "readOnly";
    if (!this.#ended) this.#stopListening = this.#options.events.listen(this);
    const events = await this.#acls.visible(caller, this.#options.events.recent(recent));
    return { events: await Promise.all(events.map((event) => this.#redactEvent?.(event) ?? event)) };
  }

  #fail(id: number, { code, message }: SystoleError): void {
    this.#send({ id, error: { code, message } });
  }

  #push(push: Push): void {
    if (this.#socket.writableLength > API_LIMITS.pushBacklogBytes) this.#dropped += 1;
    else this.#send(push);
  }

  #drained(): void {
    this.#onDrain();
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
