// The client side of the control API: the `Connection` interface, and its implementation on a byte stream,
// which is a Unix socket unless it leads through ssh (ssh/connect.ts).

import { type Stats, statSync } from "node:fs";
import { connect, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { isRecord } from "../kernel/objects.ts";
import { FEATURE_LEVEL } from "../kernel/release.ts";
import { tryParseJson } from "../model/values/text.ts";
import { type ErrorCode, errorText, hasCode, isErrorCode, SystoleError, systemCode } from "../os/errors.ts";
import { readExitReason } from "../os/exit-reason.ts";
import { groupName } from "../os/group-name.ts";
import { LineReader, writeLine } from "../protocol/control/lines.ts";
import type { ApiMethod, ApiParams, ApiResult, Hello, Push } from "../protocol/control/schema.ts";
import { thisUser } from "./caller.ts";
import { isLine, isResult, knownPartOf } from "./responses/check.ts";
import { API_LIMITS, API_VERSION, REFUSAL_ID } from "./responses/compiled.ts";

/** How long to wait for the node's greeting. A busy node responds within this time; a hung node never does. */
const DEFAULT_HELLO_TIMEOUT_MS = 5_000;

/**
 * The pause after EAGAIN: Linux refuses a non-blocking connection while the socket's backlog is full. A node empties
 * the backlog within milliseconds.
 */
const FULL_BACKLOG_RETRY_MS = 10;

const GROUP_WRITE = 0o020;

/** A connection to one node: its control socket, or anything else that answers the control API. */
export interface Connection {
  /** The identity and release of the node. */
  readonly hello: Hello;
  /** The destination of ssh, if the node is on another machine. This machine's files then say nothing about it. */
  readonly host?: string | undefined;
  /** @throws SystoleError with the node's code and message; `no-answer` after `timeoutMs`; `connection-lost` */
  call<Method extends ApiMethod>(
    method: Method,
    params: ApiParams<Method>,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<ApiResult<Method>>;
  /** Calls `onPush` with each event and change until `signal` aborts. Resolves to the last `recent` events. */
  subscribe(
    recent: number,
    onPush: (push: Push) => void,
    signal?: AbortSignal,
  ): Promise<ApiResult<"subscribe">["events"]>;
  /** Resolves to the cause when the connection has closed. */
  readonly closed: Promise<string>;
  /** Idempotent. */
  close(): void;
}

/** @throws SystoleError `not-running` (no socket, or a stale one), `socket-permission`, `no-answer`, `api-version` */
export async function connectApi(path: string, options: { readonly timeoutMs?: number } = {}): Promise<Connection> {
  const timeoutMs = options.timeoutMs ?? DEFAULT_HELLO_TIMEOUT_MS;
  const socket = await openSocket(path, timeoutMs);
  const connection = new SocketConnection(socket, path);
  connection.hello = await connection.waitForHello(timeoutMs);
  return connection;
}

/** Like `connectApi`, on a stream that leads to the node of `host`. */
export async function connectStream(stream: Duplex, host: string): Promise<Connection> {
  const connection = new SocketConnection(stream, host, host);
  connection.hello = await connection.waitForHello(DEFAULT_HELLO_TIMEOUT_MS);
  return connection;
}

/** Adds the reason to `not-running`, if the last node has refused to start or has crashed. */
export function withExitReason(path: string, error: unknown): unknown {
  const reason = hasCode(error, "not-running") ? readExitReason(path) : undefined;
  if (reason === undefined) return error;
  return new SystoleError("not-running", `No node is running here. The last one ended with: ${reason}`);
}

export function openSocket(path: string, timeoutMs = DEFAULT_HELLO_TIMEOUT_MS): Promise<Socket> {
  return new Promise((resolve, reject) => {
    let socket: Socket;
    let retry: NodeJS.Timeout | undefined;
    const timer = setTimeout(() => {
      clearTimeout(retry);
      socket.destroy();
      reject(noResponseError(path, timeoutMs));
    }, timeoutMs);

    const attempt = (): void => {
      socket = connect({ path });
      socket.once("connect", () => {
        clearTimeout(timer);
        resolve(socket);
      });
      socket.once("error", (error) => {
        if (systemCode(error) === "EAGAIN") retry = setTimeout(attempt, FULL_BACKLOG_RETRY_MS);
        else {
          clearTimeout(timer);
          reject(connectError(path, error));
        }
      });
    };
    attempt();
  });
}

function connectError(path: string, error: Error): SystoleError {
  switch (systemCode(error)) {
    case "ENOENT":
      return new SystoleError(
        "not-running",
        `No node is running here: there is no control socket at ${path}. Start one with "systole node CONFIG", or name its socket with --socket.`,
      );
    case "ECONNREFUSED":
      // Linux also refuses a connection to a file that is not a socket.
      if (statOf(path)?.isSocket() === false) return notSocketError(path);
      return new SystoleError(
        "not-running",
        `No node is running here: the control socket ${path} is stale. Start it with "systole node CONFIG".`,
      );
    case "EACCES":
    case "EPERM":
      return new SystoleError("socket-permission", formatPermissionError(path));
    case "ENOTSOCK":
      return notSocketError(path);
    default:
      return new SystoleError("not-running", `The control socket ${path} cannot be opened: ${errorText(error)}.`);
  }
}

function notSocketError(path: string): SystoleError {
  return new SystoleError("not-running", `${path} is not a socket. Name the node's control socket with --socket.`);
}

function formatPermissionError(path: string): string {
  const stats = statOf(path);
  if (stats === undefined || (stats.mode & GROUP_WRITE) === 0)
    return `The control socket ${path} is accessible only to the user who runs the node. Run this command as that user.`;
  const group = groupName(stats.gid);
  const user = thisUser().replace(/@.*/, "");
  return `${user} may not use this node. This needs the group ${group}: have an administrator run "usermod -aG ${group} ${user}", and log in again.`;
}

function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

function noResponseError(path: string, timeoutMs: number): SystoleError {
  return new SystoleError(
    "no-answer",
    `The node at ${path} did not answer within ${timeoutMs} ms: it hangs or is stopped. If this lasts, its peers will fence it.`,
  );
}

interface PendingRequest {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: SystoleError) => void;
}

class SocketConnection implements Connection {
  hello: Hello = { push: "hello", api: 0, version: "", cluster: "", node: "", pid: 0, startedEpochMs: 0 };
  readonly closed: Promise<string>;
  readonly host: string | undefined;
  readonly #socket: Duplex;
  readonly #path: string;
  readonly #reader = new LineReader(API_LIMITS.replyBytes);
  readonly #pending = new Map<number, PendingRequest>();
  #nextId = 1;
  #onHello: ((hello: Hello) => void) | undefined;
  readonly #subscribers = new Set<(push: Push) => void>();
  #closeError: SystoleError | undefined;
  #finish: (cause: string) => void = () => {};

  constructor(socket: Duplex, path: string, host?: string) {
    this.host = host;
    this.#socket = socket;
    this.#path = path;
    this.closed = new Promise((resolve) => {
      this.#finish = resolve;
    });
    socket.on("data", (bytes) => this.#receive(bytes));
    // Any socket error means that the node is gone. A stream through ssh reports its own failure instead.
    socket.on("error", (error) => {
      if (error instanceof SystoleError) this.#terminate(error.message, error.code);
    });
    const lost = () => this.#terminate(`The node at ${path} closed the connection: it stopped or crashed.`);
    socket.on("error", lost).on("close", lost);
  }

  waitForHello(timeoutMs: number): Promise<Hello> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.close();
        reject(noResponseError(this.#path, timeoutMs));
      }, timeoutMs);

      this.#onHello = (hello) => {
        clearTimeout(timer);
        if (hello.api === API_VERSION) resolve(hello);
        else {
          this.close();
          const remedy = `Use the "systole" of that release.`;
          reject(
            new SystoleError(
              "api-version",
              `The node runs Systole ${hello.version}, whose control API has version ${hello.api}; this is version ${API_VERSION}. ${remedy}`,
            ),
          );
        }
      };

      void this.closed.then((cause) => {
        clearTimeout(timer);
        reject(this.#closeError ?? new SystoleError("connection-lost", cause));
      });
    });
  }

  call<Method extends ApiMethod>(
    method: Method,
    params: ApiParams<Method>,
    options: { readonly timeoutMs?: number; readonly signal?: AbortSignal } = {},
  ): Promise<ApiResult<Method>> {
    if (this.#closeError !== undefined) return Promise.reject(this.#closeError);

    const id = this.#nextId++;
    return new Promise<ApiResult<Method>>((resolve, reject) => {
      const timeoutMs = options.timeoutMs;
      const fail = (error: SystoleError) => {
        done();
        reject(error);
      };
      const onAbort = () => fail(new SystoleError("no-answer", `The request "${method}" was aborted.`));
      const timer =
        timeoutMs === undefined ? undefined : setTimeout(() => fail(noResponseError(this.#path, timeoutMs)), timeoutMs);
      const done = () => {
        clearTimeout(timer);
        options.signal?.removeEventListener("abort", onAbort);
        this.#pending.delete(id);
      };

      this.#pending.set(id, {
        reject: (error) => {
          done();
          if (this.#mayBeTooOld(error)) this.#withUpgradeHint(error, method, params).then(reject, reject);
          else reject(error);
        },
        resolve: (result) => {
          done();
          if (isResult(method, result)) return resolve(result);

          // A newer node may send more than this release knows. Try again with the known part alone.
          const known = knownPartOf(method, result);
          if (isResult(method, known)) resolve(known);
          else {
            const text = `The node's answer to "${method}" cannot be parsed by this release of Systole. Use the "systole" of the node's release (${this.hello.version}).`;
            reject(new SystoleError("reply-invalid", text));
          }
        },
      });

      if (options.signal?.aborted) return onAbort();
      options.signal?.addEventListener("abort", onAbort);

      // With other requests pending, more may follow in this tick, so the lines are written together.
      writeLine(this.#socket, { id, method, params, featureLevel: FEATURE_LEVEL }, this.#pending.size > 1);
    });
  }

  /** No method's handler fails with `request-invalid`: only the node's schema does. */
  #mayBeTooOld({ code }: SystoleError): boolean {
    const isRejected = code === "request-unknown" || code === "request-invalid";
    return isRejected && (this.hello.featureLevel ?? 0) < FEATURE_LEVEL;
  }

  /** Turns a rejection into `node-too-old` if the request is valid in this release: the user has made no mistake. */
  async #withUpgradeHint(error: SystoleError, method: ApiMethod, params: unknown): Promise<SystoleError> {
    const { isParams } = await import("../protocol/control/request-line.ts");
    if (!isParams(method, params)) return error;
    const text = `Node ${this.hello.node} runs an older release of Systole, which cannot do this (request "${method}"). Upgrade and restart the node first.`;
    return new SystoleError("node-too-old", text);
  }

  async subscribe(recent: number, onPush: (push: Push) => void, signal?: AbortSignal) {
    if (!signal?.aborted) this.#subscribers.add(onPush);
    signal?.addEventListener("abort", () => this.#subscribers.delete(onPush), { once: true });
    return (await this.call("subscribe", { recent })).events;
  }

  close(): void {
    this.#terminate("The connection was closed here.");
  }

  #receive(bytes: Buffer): void {
    const lines = this.#reader.push(bytes);
    if (lines === undefined) {
      this.#terminate(
        `The node sent a line of more than ${API_LIMITS.replyBytes} bytes, so the connection was closed.`,
      );
      return;
    }
    for (const line of lines) this.#line(line);
  }

  #line(line: string): void {
    const message = tryParseJson(line);
    if (isLine("reply", message)) {
      const request = this.#pending.get(message.id);
      if (message.id === REFUSAL_ID && "error" in message) this.#refused(message.error);
      if (request === undefined) return;
      if ("result" in message) request.resolve(message.result);
      else {
        const code = isErrorCode(message.error.code) ? message.error.code : "reply-invalid";
        request.reject(new SystoleError(code, message.error.message));
      }
    } else if (isLine("hello", message)) {
      this.hello = message;
      this.#onHello?.(message);
    } else if (this.hello.api === API_VERSION && isRecord(message) && "push" in message) {
      const known = knownPartOf("push", message);
      if (isLine("push", known)) for (const onPush of this.#subscribers) onPush(known);
    } else {
      const text = `The server at ${this.#path} does not implement Systole's control API. Name the node's socket with --socket.`;
      this.#terminate(text);
    }
  }

  /** The node has rejected the connection as a whole. */
  #refused({ code, message }: { readonly code: string; readonly message: string }): void {
    this.#terminate(message, isErrorCode(code) ? code : "connection-lost");
  }

  #terminate(cause: string, code: ErrorCode = "connection-lost"): void {
    if (this.#closeError !== undefined) return;
    this.#closeError = new SystoleError(code, cause);
    for (const request of [...this.#pending.values()]) request.reject(this.#closeError);
    this.#pending.clear();
    this.#finish(cause);
    this.#socket.destroy();
  }
}
