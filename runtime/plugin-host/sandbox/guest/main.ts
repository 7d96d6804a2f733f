// Entry point of a plugin's process: Deno without permissions or, failing that, Node.js. It receives one plugin on
// standard input, runs its functions on request, and forwards their capability calls to the node (the host). ../wire.ts
// has the protocol.
//
// The module is imported dynamically from a `blob:` or `data:` URL, because Deno checks permissions for dynamic imports
// but not for static ones.

import { AgentError, isAgentError } from "../../../../sdk/errors.ts";
import { plainMonitorResult } from "../../../../sdk/monitor-result.ts";
import { isRecord } from "../../../kernel/objects.ts";
import { defaultExport, summarize } from "../../catalogue/summary.ts";
import { splitMap } from "../../package/mappings.ts";
import {
  APPLICATION_ERROR,
  type CallRequest,
  type HostMessage,
  type HostResponse,
  LINE_LIMIT_BYTES,
  type LoadRequest,
  MAGIC,
  PROTOCOL_VERSION,
  type WireError,
} from "../wire.ts";
import { createConsole, formattersFor, type Level } from "./console.ts";
import { guestContext, type HostLink, postponeDeadlines, type Receive } from "./context.ts";
import { ErrorLog } from "./error-log.ts";
import { hasFullTrust } from "./full-trust.ts";
import { lockDownGlobals } from "./lockdown.ts";
import { Origins } from "./origins.ts";
import { openPipe } from "./pipe.ts";
import { fromBase64 } from "./requests.ts";
import { Stacks } from "./stack.ts";

interface Waiting {
  readonly call: number;
  resolve(value: unknown): void;
  reject(error: unknown): void;
}

/** A global of Deno, which Node.js lacks. */
declare function addEventListener(
  type: "unhandledrejection" | "error",
  listener: (event: { readonly reason?: unknown; readonly error?: unknown; preventDefault(): void }) => void,
): void;

const pipe = openPipe();
const importModule = (address: string): Promise<unknown> => import(address);

const waiting = new Map<number, Waiting>();
let lastRequestId = 0;
/** Calls in flight, by the host's id. */
const calls = new Map<number, { readonly controller: AbortController; readonly resource: string }>();
const sockets = new Map<number, { readonly call: number; readonly receive: Receive }>();

const origins = new Origins();

let plugin: { readonly spec: unknown } | undefined;
let stacks = new Stacks("");
let errors = new ErrorLog(stacks, log);

/**
 * Makes a module importable: as a blob in Deno, as data in Node.js. `script`: its name in stack traces. Call it before
 * the lockdown.
 */
function createModule(code: string, comments: string): { readonly address: string; readonly script: string } {
  if ("Deno" in globalThis) {
    const address = URL.createObjectURL(new Blob([code, comments], { type: "text/javascript" }));
    return { address, script: address };
  }
  // Without a name, each frame of a trace would hold the whole module.
  const script = "plugin:bundle";
  const source = `${code}\n${comments || `//# sourceURL=${script}`}`;
  return { address: `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`, script };
}

let lineLimitBytes = LINE_LIMIT_BYTES;

function send(message: Readonly<Record<string, unknown>>, when: "now" | "soon" = "now"): void {
  const line = JSON.stringify({ jsonrpc: "2.0", ...message });
  // A UTF-16 code unit takes at most 3 bytes in UTF-8, so most lines need not be encoded to be measured.
  if (line.length * 3 > lineLimitBytes && new TextEncoder().encode(line).length >= lineLimitBytes) {
    throw new AgentError("generic", `A message to the host may have at most ${lineLimitBytes} bytes.`);
  }
  if (when === "now") pipe.write(line);
  else pipe.writeSoon(line);
}

const link: HostLink = {
  request(call, method, args) {
    lastRequestId += 1;
    const id = lastRequestId;
    return new Promise((resolve, reject) => {
      send({ id, method, params: { call, arguments: args } }, "soon");
      waiting.set(id, { call, resolve, reject });
    });
  },
  notify(method, params, when) {
    const { text } = params;
    // A logged text may contain a stack trace, whose positions are translated to the author's files.
    const isLog = method === "log" && typeof text === "string";
    send({ method, params: isLog ? { ...params, text: stacks.translate(text) } : params }, when);
  },
  listen: (call, socket, receive) => void sockets.set(socket, { call, receive }),
  forget: (socket) => void sockets.delete(socket),
};

const STACK_FRAMES = 30;
const MAX_ERROR_CHARACTERS = 4_096;
const MAX_POSITION_CHARACTERS = 500;
const MAX_LOG_CHARACTERS = 16_384;

/** Writes lines to the log. Without `call`, they belong to no call. */
function log(level: Level, text: string, call?: number): void {
  const lines = stacks.translate(text).slice(0, MAX_LOG_CHARACTERS);
  send({ method: "log", params: { call, origin: origins.current, keepsLines: true, level, text: lines } });
}

function errorText(error: unknown): string {
  if (error instanceof Error) return String(error.message === "" ? error.name : error.message);
  return String(error);
}

/** Encodes an error for the host. Reading what a plugin threw may throw again, and the call still needs a response. */
function wireError(error: unknown, code?: string): WireError {
  let message = "What the plugin threw cannot be read.";
  let known = code;
  try {
    message = errorText(error).slice(0, MAX_ERROR_CHARACTERS);
    known ??= isAgentError(error) ? error.code : undefined;
  } catch {
    // Keeps the default message.
  }
  const base = { code: APPLICATION_ERROR, message };
  return known === undefined ? base : { ...base, data: { code: known } };
}

function isSyntaxError(error: unknown): boolean {
  try {
    return error instanceof SyntaxError;
  } catch {
    return false;
  }
}

async function sha512(text: string): Promise<string> {
  const bytes = await crypto.subtle.digest("SHA-512", new TextEncoder().encode(text));
  return Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

async function load(id: number, request: LoadRequest): Promise<void> {
  lineLimitBytes = request.lineLimitBytes ?? lineLimitBytes;
  try {
    const digest = await sha512(request.source);
    const { code, map } = splitMap(request.source);
    const { address, script } = createModule(code, request.debugComments ?? "");
    stacks = new Stacks(script, map);
    errors = new ErrorLog(stacks, log);

    await origins.prepare(code, hasFullTrust);
    if (hasFullTrust) Object.assign(console, createConsole({ ...(await import("node:util")), write: log }));
    else await lockDownGlobals(code, createConsole({ ...(await formattersFor(code)), write: log }));

    const exported = defaultExport(await importModule(address));
    const summary = summarize(exported, request.kinds, request.apis);
    const spec = isRecord(exported) && summary.spec !== undefined ? exported["spec"] : undefined;
    plugin = { spec };
    send({ id, result: { digest, summary } });
  } catch (error) {
    const failure = wireError(error, loadErrorCode(error));
    const at = errors.loadFailed(error)?.slice(-MAX_POSITION_CHARACTERS);
    send({ id, error: at === undefined ? failure : { ...failure, message: `${failure.message} (at ${at})` } });
  }
}

function loadErrorCode(error: unknown) {
  if (isSyntaxError(error)) return "plugin-syntax";
  const isInvalid = error instanceof Error && "code" in error && error.code === "plugin-manifest";
  return isInvalid ? "plugin-manifest" : "plugin-import";
}

/** The function at a path of the specification, bound to its owner. */
function functionAt(spec: unknown, path: string): (...args: unknown[]) => unknown {
  let owner: unknown;
  let found = spec;
  for (const name of path.split(".")) {
    owner = found;
    found = isRecord(owner) && Object.hasOwn(owner, name) ? owner[name] : undefined;
  }
  if (typeof found !== "function") throw new AgentError("unimplemented", `The plugin has no ${path}.`);
  const perform = found;
  return (...args) => Reflect.apply(perform, owner, args);
}

async function performCall(id: number, request: CallRequest): Promise<void> {
  const controller = new AbortController();
  calls.set(id, { controller, resource: request.resource });
  try {
    const context = guestContext(id, request, link, controller.signal);
    const args: unknown[] = [...request.arguments];
    args.splice(request.contextAt, 0, context);
    // Tells the host that the call has begun, and must not be repeated if this process dies.
    if (request.announce) send({ method: "begun", params: { call: id } });
    const result = await origins.run(request.resource, () => functionAt(plugin?.spec, request.member)(...args));
    send({ id, result: (request.member === "monitor" ? plainMonitorResult(result) : result) ?? null }, "soon");
    errors.callSucceeded(request.resource, request.member);
  } catch (error) {
    // After a cancellation, the error is only its consequence.
    if (!controller.signal.aborted) errors.callFailed(id, request.resource, request.member, error);
    send({ id, error: wireError(error) });
  } finally {
    calls.delete(id);
    // The host closes the sockets of a finished call.
    for (const [socket, { call }] of sockets) if (call === id) sockets.delete(socket);
  }
}

/** Aborts a call, and rejects its pending requests. */
function cancel(call: number, reason: string): void {
  const error = new Error(reason);
  calls.get(call)?.controller.abort(error);
  for (const [id, pending] of waiting) {
    if (pending.call !== call) continue;
    waiting.delete(id);
    pending.reject(error);
  }
}

function handleResponse({ id, result, error }: HostResponse): void {
  const pending = waiting.get(id);
  if (pending === undefined) return;
  waiting.delete(id);
  origins.resume(calls.get(pending.call)?.resource);
  pending.resolve(error === undefined ? result : rejectWithStack(error));
}

/** Decodes a WireError of the plugin host. */
function hostError({ message, data }: WireError): AgentError {
  const failure = new AgentError("generic", message, { systemCode: data?.systemCode, denied: data?.denied === true });
  return data === undefined ? failure : Object.assign(failure, { code: data.code });
}

/**
 * Rejects with the host's error, so that its stack trace includes the plugin's `await`. V8 adds that frame only to an
 * error created in a function that the plugin already awaits. The two microtask turns let the request's promise adopt
 * this one first.
 */
async function rejectWithStack(error: WireError): Promise<never> {
  await undefined;
  await undefined;
  throw hostError(error);
}

function onLine(line: string): void {
  // The host's messages are trusted.
  const message: HostMessage = JSON.parse(line);
  if (!("method" in message)) handleResponse(message);
  else if (message.method === "load") void load(message.id, message.params);
  else if (message.method === "call") void performCall(message.id, message.params);
  else if (message.method === "cancel") cancel(message.params.call, message.params.reason);
  else if (message.method === "postpone") postponeDeadlines(message.params.byMs);
  else if (message.method === "ping") send({ method: "pong", params: message.params });
  else {
    const { socket, bytes, address, port } = message.params;
    sockets.get(socket)?.receive(fromBase64(bytes), address, port);
  }
}

/** Logs errors that no call has caught. Exiting would fail every other call. */
function catchUncaught(): void {
  const rejected = (error: unknown): void =>
    errors.uncaught("warn", "Unhandled promise rejection", error, origins.current);
  const thrown = (error: unknown): void => errors.uncaught("error", "Uncaught exception", error, origins.current);
  if (!("Deno" in globalThis)) {
    process.on("unhandledRejection", rejected).on("uncaughtException", thrown);
    return;
  }
  addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    rejected(event.reason);
  });
  addEventListener("error", (event) => {
    event.preventDefault();
    thrown(event.error);
  });
}

// The default limit is too low: the author's frames come after those of the standard APIs and of libraries.
Error.stackTraceLimit = STACK_FRAMES;
catchUncaught();
send({ method: "ready", params: { magic: MAGIC, protocol: PROTOCOL_VERSION, runtime: pipe.runtime } });
// Exits when the host is gone, or reading fails.
await pipe.read(onLine).finally(() => pipe.exit());
