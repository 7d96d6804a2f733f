// The protocol session with one guest (a plugin's process, see README.md): handshake, one plugin, then calls, during
// which the guest makes requests. The guest is untrusted, and any protocol violation gets it killed.
//
// Each call needs exactly one response, even if cancelled. Request ids must increase, and each request must belong to a
// call of this host.

import { isAgentError } from "../../../sdk/errors.ts";
import type { UdpSocket } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { linkWait } from "../../os/clock.ts";
import { whenAborted } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import type { HostContext } from "../capabilities/context.ts";
import { forPlugin } from "../capabilities/in-process.ts";
import { GuestChild } from "./child.ts";
import { type GuestLine, readGuestLine } from "./guest-messages.ts";
import { handleRequest } from "./host-calls.ts";
import type { GuestSockets } from "./host-method.ts";
import { privateBytes, processTree } from "./memory.ts";
import { activityOf, type GuestActivity, limitOwnTime, type OwnTimeLimit, slowdownOf } from "./own-time.ts";
import type { GuestProgram } from "./program.ts";
import { WAITING_METHODS } from "./stream-calls.ts";
import {
  APPLICATION_ERROR,
  type CallRequest,
  type HostMessage,
  type HostRequest,
  type LoadRequest,
  type WireError,
} from "./wire.ts";

/**
 * The time from the start of the process to the handshake. No plugin runs yet, so this only catches a broken sandbox.
 * This limit and the next two count the guest's own time (own-time.ts).
 */
const START_LIMIT_MS = 60_000;
/** The time for loading the plugin. This limit and the next grow on a slow machine (`slowdownOf`). */
const LOAD_LIMIT_MS = 2_000;
/** The time for answering a ping. A guest that misses it is taken to be in an endless loop. */
const PING_TIMEOUT_MS = 1_000;
/** A call that runs this long triggers a ping. */
const LONG_CALL_MS = 2_000;
/**
 * The guest is restarted if this many cancelled calls do not return within a second. The number is below the limit in
 * calls/calls.ts, at which further calls, such as a stop, would have to wait.
 */
const MAXIMUM_HUNG_CALLS = 6;
/** Beyond this many pending requests, reading from the guest pauses. */
const MAX_PENDING_REQUESTS = 1_024;
/** Reading also pauses beyond this total size of the pending requests, because they are held in memory. */
const MAX_PENDING_CHARACTERS = 8 * 1024 * 1024;
/** The most UDP sockets of a guest. Streams are limited in capabilities/limits.ts. */
const MAXIMUM_SOCKETS = 64;
/** The most log lines of a guest per second. Further lines are only counted. */
const MAXIMUM_LOG_LINES = 200;
const LOG_WINDOW_MS = 1_000;
const LOG_TEXT_LIMIT = 4_096;
/** How much of a log line's indentation is kept, for code frames and inspected objects. */
const LOG_INDENT_LIMIT = 80;
const CALL_IS_OVER = "This call is over. Its ctx, connections and programs cannot be used by another call.";

/** The guest has exited, so the progress of its calls is unknown. */
export class GuestGone extends Error {
  override readonly name = "GuestGone";
  /** False if the call certainly had not begun. */
  readonly begun: boolean;
  /** Not the guest's fault: the machine was too busy to run it. */
  readonly late: boolean;

  constructor(message: string, { begun = true, late = false } = {}) {
    super(message);
    this.begun = begun;
    this.late = late;
  }
}

/** An error that the guest reported for a call or for loading its plugin. */
export class GuestFailure extends Error {
  override readonly name = "GuestFailure";
  /** The code of an AgentError, or of a PluginError for a failed load. It is "" for any other error. */
  readonly code: string;

  constructor(message: string, code: string) {
    super(message);
    this.code = code;
  }
}

export interface SessionListener {
  /** Lines that belong to no call, such as those of `console`. `origin`: a resource, as the guest claims. */
  log(level: "debug" | "info" | "warn" | "error", text: string, origin?: string): void;
  /** The guest has answered a ping, and accepts calls again. */
  onPong?(): void;
  /** Called once. `why`: a clause, such as "sent a line of more than 1048576 bytes". */
  ended(why: string): void;
}

/** A call or load that awaits the guest's response. */
interface PendingCall {
  readonly context: HostContext | undefined;
  /** Whether the guest has begun it, or may have. */
  begun: boolean;
  cancelled: boolean;
  resolve(result: unknown): void;
  reject(error: Error): void;
}

export class GuestSession {
  readonly #child: GuestChild;
  readonly #listener: SessionListener;
  /** A guest in a debugger may pause indefinitely. */
  readonly #hasLimits: boolean;
  readonly #pendingCalls = new Map<number, PendingCall>();
  readonly #sockets = new Map<number, { readonly call: number; readonly socket: UdpSocket }>();
  #lastCall = 0;
  #lastRequestId = 0;
  #lastSocket = 0;
  #lastPing = 0;
  /** The total of `linkWait` (os/clock.ts), by which deadlines are postponed, as last told to the guest. */
  #linkWaitMs = linkWait.totalMs;
  #pendingRequests = 0;
  #pendingCharacters = 0;
  /** Why the guest has ended. Undefined while it runs. */
  #endReason: string | undefined;
  #isLate = false;
  #slowdown = 1;
  #runtimeBytes: number | undefined;
  /** Cancels the timeout of the pending ping. Undefined if none is pending. */
  #cancelPingTimeout: (() => void) | undefined;
  #stopHangLimit: (() => void) | undefined;
  /** The timer of `#watchLongCalls`. It runs only while there are calls. */
  #longCallTimer: NodeJS.Timeout | undefined;
  #logWindow = { startedMs: 0, lines: 0 };
  readonly #stopStartLimit: () => void;
  #handshakeResolvers: { resolve(): void; reject(error: Error): void } | undefined;
  readonly #handshake: Promise<void>;

  /** The process runs in an empty working directory. */
  constructor(program: GuestProgram, directory: string, listener: SessionListener) {
    this.#listener = listener;
    this.#hasLimits = program.debugging === undefined;
    this.#handshake = new Promise((resolve, reject) => {
      this.#handshakeResolvers = { resolve, reject };
    });
    this.#handshake.catch(() => undefined);
    this.#child = new GuestChild(program, directory, {
      line: (text) => this.#receive(text),
      ended: (why) => this.#finish(why),
    });
    this.#stopStartLimit = this.#endAfter(START_LIMIT_MS, `did not answer within ${START_LIMIT_MS} ms`);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** The memory that the process used before it got its plugin. Undefined until the handshake. */
  get runtimeBytes(): number | undefined {
    return this.#runtimeBytes;
  }

  /** The guest is alive, and no ping is pending. */
  get isAvailable(): boolean {
    return this.#endReason === undefined && this.#cancelPingTimeout === undefined;
  }

  get busy(): boolean {
    return this.#pendingCalls.size > 0;
  }

  /** Gives the guest its plugin, once. Rejects with GuestFailure (the plugin's fault) or GuestGone. */
  async load(request: LoadRequest, loadLimitMs = LOAD_LIMIT_MS): Promise<unknown> {
    await this.#handshake;
    const limitMs = loadLimitMs * this.#slowdown;
    const stopLimit = this.#endAfter(limitMs, `did not finish loading within ${limitMs} ms`);
    try {
      return await this.#request({ method: "load", params: request }).response;
    } finally {
      stopLimit();
    }
  }

  /** Runs a function of the plugin. Rejects with GuestFailure or GuestGone; the end of its context cancels it. */
  async call(request: CallRequest, context: HostContext): Promise<unknown> {
    const { id, response } = this.#request({ method: "call", params: request }, context);
    this.#watchLongCalls();
    const { signal } = context;
    whenAborted(signal, () => this.#cancel(id, signal.reason));
    try {
      return await response;
    } finally {
      for (const [number, { call }] of this.#sockets) if (call === id) void this.#closeSocket(number);
    }
  }

  /** Kills the guest unless it responds in time. */
  ping(): void {
    if (this.#cancelPingTimeout !== undefined || this.#endReason !== undefined) return;
    this.#lastPing += 1;
    this.#send({ method: "ping", params: { serial: this.#lastPing } });
    const limitMs = PING_TIMEOUT_MS * this.#slowdown;
    this.#cancelPingTimeout = this.#endAfter(limitMs, `did not respond for ${limitMs} ms, as in an endless loop`);
  }

  /**
   * Pings the guest whenever a call has lasted a whole interval. The call's deadline may be minutes away, and an
   * endless loop would block all other calls until then.
   */
  #watchLongCalls(): void {
    if (this.#longCallTimer !== undefined) return;
    let [oldest] = this.#pendingCalls.keys();
    this.#longCallTimer = setInterval(() => {
      const [now] = this.#pendingCalls.keys();
      if (now === undefined) {
        clearInterval(this.#longCallTimer);
        this.#longCallTimer = undefined;
      } else if (now === oldest) this.ping();
      oldest = now;
    }, LONG_CALL_MS).unref();
  }

  /** Kills the guest after this much of its own time. `why`: a clause. Returns a function that cancels the limit. */
  #endAfter(limitMs: number, why: string): () => void {
    return this.#limit(limitMs, (how) => {
      this.#isLate = how === "busy machine";
      this.end(this.#isLate ? `${why}: this machine is too busy` : why);
    });
  }

  #limit(limitMs: number, over: OwnTimeLimit["over"]): () => void {
    if (!this.#hasLimits) return () => undefined;
    const sample = (): GuestActivity | undefined => {
      // While reading is paused, silence proves nothing.
      if (!this.#isReading) return { usedMs: 0, isIdle: false };
      return this.pid === undefined ? undefined : activityOf(this.pid);
    };
    return limitOwnTime({ limitMs, sample, over });
  }

  /** Kills the guest. `why`: a clause about what it did. */
  end(why: string): void {
    this.#child.kill(why);
  }

  async close(): Promise<void> {
    await this.#child.close();
  }

  #request(request: HostRequest, context?: HostContext): { readonly id: number; readonly response: Promise<unknown> } {
    if (this.#endReason !== undefined)
      return { id: 0, response: Promise.reject(new GuestGone(this.#endReason, { begun: false, late: this.#isLate })) };
    this.#lastCall += 1;
    const id = this.#lastCall;
    const response = new Promise((resolve, reject) => {
      const begun = !(request.method === "call" && request.params.announce === true);
      this.#pendingCalls.set(id, { context, begun, cancelled: false, resolve, reject });
    });
    this.#send({ id, ...request });
    return { id, response };
  }

  /** Sends a message. If deadlines were postponed since the last one, the guest is told that first. */
  #send(message: HostMessage): void {
    const { totalMs } = linkWait;
    if (totalMs > this.#linkWaitMs) this.#write({ method: "postpone", params: { byMs: totalMs - this.#linkWaitMs } });
    this.#linkWaitMs = totalMs;
    this.#write(message);
  }

  #write(message: HostMessage): void {
    this.#child.write(JSON.stringify({ jsonrpc: "2.0", ...message }));
  }

  /** Tells the guest that a call is cancelled, and pings it in case the call is in an endless loop. */
  #cancel(id: number, reason: unknown): void {
    const call = this.#pendingCalls.get(id);
    if (call === undefined) return;
    call.cancelled = true;
    this.#send({ method: "cancel", params: { call: id, reason: errorText(reason) } });
    this.ping();
    if (!this.#hangs || this.#stopHangLimit !== undefined) return;
    // Many calls may have been cancelled at once, and each gets time to return.
    this.#stopHangLimit = this.#limit(PING_TIMEOUT_MS * this.#slowdown, () => {
      this.#stopHangLimit = undefined;
      if (this.#hangs) this.end(`has ${MAXIMUM_HUNG_CALLS} calls that do not return after being cancelled`);
    });
  }

  get #hangs(): boolean {
    return [...this.#pendingCalls.values()].filter(({ cancelled }) => cancelled).length >= MAXIMUM_HUNG_CALLS;
  }

  #finish(why: string): void {
    this.#endReason = why;
    this.#stopStartLimit();
    this.#cancelPingTimeout?.();
    this.#stopHangLimit?.();
    clearInterval(this.#longCallTimer);
    const late = this.#isLate;
    this.#handshakeResolvers?.reject(new GuestGone(why, { late }));
    for (const number of [...this.#sockets.keys()]) void this.#closeSocket(number);
    for (const { reject, begun } of this.#pendingCalls.values()) reject(new GuestGone(why, { begun, late }));
    this.#pendingCalls.clear();
    this.#listener.ended(why);
  }

  #receive(text: string): void {
    if (this.#endReason !== undefined) return;
    const line = readGuestLine(text);
    if (line === undefined) {
      this.end("wrote a line that is not a message of the sandbox protocol");
      return;
    }
    if (this.#handshakeResolvers !== undefined) {
      if (line.kind !== "ready") {
        this.end("did not begin with the handshake");
        return;
      }
      this.#stopStartLimit();
      this.#slowdown = slowdownOf(this.pid === undefined ? undefined : activityOf(this.pid));
      this.#runtimeBytes = this.pid === undefined ? 0 : privateBytes(processTree(this.pid));
      this.#handshakeResolvers.resolve();
      this.#handshakeResolvers = undefined;
      return;
    }
    this.#dispatch(line, text.length);
  }

  #dispatch(line: GuestLine, characters: number): void {
    switch (line.kind) {
      case "ready":
        this.end("began the handshake a second time");
        return;
      case "request":
        this.#handleRequest(line.id, line.method, line.params.call, line.params.arguments, characters);
        return;
      case "result":
        this.#takePending(line.id)?.resolve(line.result);
        return;
      case "failure":
        this.#takePending(line.id)?.reject(new GuestFailure(line.error.message, line.error.data?.code ?? ""));
        return;
      case "log":
        this.#log(line);
        return;
      case "datagram":
        this.#datagram(line.call, line.socket, line.bytes, line.address, line.port);
        return;
      case "pong":
        if (line.serial !== this.#lastPing || this.#cancelPingTimeout === undefined) {
          this.end("answered a ping that was not sent");
          return;
        }
        this.#cancelPingTimeout();
        this.#cancelPingTimeout = undefined;
        this.#listener.onPong?.();
        return;
      case "begun":
        this.#hasBegun(line.call);
    }
  }

  /** Notes that the guest has begun a call. The message is ignored if the call has already finished. */
  #hasBegun(call: number): void {
    const expected = this.#pendingCalls.get(call);
    if (call > this.#lastCall || expected?.begun === true)
      this.end(`began an unknown or already started call (${call})`);
    else if (expected !== undefined) expected.begun = true;
  }

  #takePending(id: number): PendingCall | undefined {
    const expected = this.#pendingCalls.get(id);
    if (expected === undefined) this.end(`answered a call that is not under way (${id})`);
    this.#pendingCalls.delete(id);
    return expected;
  }

  #handleRequest(id: number, method: string, call: number, args: readonly unknown[], characters: number): void {
    if (id <= this.#lastRequestId) {
      this.end(`reused a request id (${id})`);
      return;
    }
    this.#lastRequestId = id;

    if (call > this.#lastCall) {
      this.end(`sent a request for an unknown call (${call})`);
      return;
    }
    const context = this.#pendingCalls.get(call)?.context;
    if (context === undefined) {
      this.#send({ id, error: { code: APPLICATION_ERROR, message: CALL_IS_OVER } });
      return;
    }

    const response = handleRequest(method, context, args, this.#socketsOf(call));
    if (response === undefined) {
      this.end(`requested the unknown method ${JSON.stringify(method)}`);
      return;
    }

    const count = WAITING_METHODS.has(method) ? 0 : 1;
    this.#countPending(count, characters);
    response
      .then(
        (result) => this.#send({ id, result: result ?? null }),
        (error: unknown) => this.#send({ id, error: asWireError(error) }),
      )
      .finally(() => this.#countPending(-count, -characters));
  }

  /** Counts pending requests, and pauses reading while they are too many or too large. */
  #countPending(requests: number, characters: number): void {
    const wasReading = this.#isReading;
    this.#pendingRequests += requests;
    this.#pendingCharacters += characters;
    if (this.#isReading !== wasReading) this.#child.listen(this.#isReading);
  }

  get #isReading(): boolean {
    return this.#pendingRequests < MAX_PENDING_REQUESTS && this.#pendingCharacters < MAX_PENDING_CHARACTERS;
  }

  #socketsOf(call: number): GuestSockets {
    return {
      open: (socket) => {
        this.#lastSocket += 1;
        if (this.#sockets.size >= MAXIMUM_SOCKETS) this.end(`opened more than ${MAXIMUM_SOCKETS} sockets`);
        this.#sockets.set(this.#lastSocket, { call, socket });
        return this.#lastSocket;
      },
      close: async (socket) => {
        if (this.#sockets.get(socket)?.call === call) await this.#closeSocket(socket);
      },
      received: (socket, bytes, address, port) => {
        if (this.#child.congested) return;
        const params = { socket, bytes: Buffer.from(bytes).toString("base64"), address, port };
        this.#send({ method: "received", params });
      },
    };
  }

  async #closeSocket(number: number): Promise<void> {
    const open = this.#sockets.get(number);
    this.#sockets.delete(number);
    await open?.socket.close();
  }

  /** Sends a datagram for the guest. It is dropped if the socket is closed, or belongs to another call. */
  #datagram(call: number, number: number, bytes: string, address: string, port: number): void {
    if (call > this.#lastCall || number > this.#lastSocket) {
      this.end("sent a datagram on an unknown socket");
      return;
    }
    const open = this.#sockets.get(number);
    if (open?.call === call) open.socket.send(Buffer.from(bytes, "base64"), address, port);
  }

  #log({ level, text, call, origin, keepsLines }: Extract<GuestLine, { kind: "log" }>): void {
    if (call !== undefined && call > this.#lastCall) {
      this.end(`wrote to the log for an unknown call (${call})`);
      return;
    }
    const nowMs = performance.now();
    const window = this.#logWindow;
    if (nowMs - window.startedMs >= LOG_WINDOW_MS) {
      const dropped = window.lines - MAXIMUM_LOG_LINES;
      this.#logWindow = { startedMs: nowMs, lines: 0 };
      if (dropped > 0)
        this.#listener.log(
          "warn",
          `${dropped} lines of its log were dropped: more than ${MAXIMUM_LOG_LINES} in a second.`,
        );
    }

    const lines = keepsLines ? text.split("\n") : [text];
    const room = MAXIMUM_LOG_LINES - this.#logWindow.lines;
    this.#logWindow.lines += lines.length;
    if (room <= 0) return;

    const context = call === undefined ? undefined : this.#pendingCalls.get(call)?.context;
    const short = lines.slice(0, room).map(shortLine).join("\n");
    if (context === undefined) this.#listener.log(level, short, origin);
    else context.log[level](short);
  }
}

function shortLine(text: string): string {
  const indent = /^ */.exec(text.slice(0, LOG_INDENT_LIMIT))?.[0] ?? "";
  return indent + oneLine(text, LOG_TEXT_LIMIT - 1 - indent.length);
}

function asWireError(thrown: unknown): WireError {
  const error = forPlugin(thrown);
  const base = { code: APPLICATION_ERROR, message: errorText(error) };
  if (!isAgentError(error)) return base;
  return { ...base, data: { code: error.code, ...given({ systemCode: error.systemCode, denied: error.denied }) } };
}
