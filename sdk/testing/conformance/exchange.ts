// Forwards a capability call of a plugin to the fake world, and records its reply. A scenario can replace, rewrite or
// withhold the reply. `spawn` is treated like `run`, and `http.request` like `fetch`, so one fault fits both.

import { isDeepStrictEqual } from "node:util";
import type { FetchResult, RunResult } from "../../context.ts";
import { AgentError, commandTimeout } from "../../errors.ts";
import type { ByteReader, ExitStatus, HttpResponse, Subprocess } from "../../streams.ts";
import { FakePipe } from "../fake-pipe.ts";
import { argvOf, type CapabilityCall, channelOf, hasReplyCode, optionOf, type Reply } from "./capability-call.ts";

/** A fault in a reply. */
export type Tampering =
  /** Replies without calling the fake world. */
  | { readonly reply: Reply }
  /** Rewrites the reply. `request` also rewrites the outgoing arguments, URL and body. */
  | { readonly rewrite: (reply: Reply) => Reply; readonly request?: (text: string) => string }
  /** Replies after this much virtual time, unless the plugin's own timeout comes first. */
  | { readonly delayMs: number }
  /** Delivers a streamed reply in several reads. */
  | "pieces"
  /** Never replies. Only the plugin's own timeout ends the wait. */
  | "hang";

/** One capability call on its way to the fake world, which `send` performs. */
export interface Exchange {
  readonly call: CapabilityCall;
  readonly tampering: Tampering | undefined;
  readonly send: (args: readonly unknown[]) => Promise<unknown>;
  /** Waits in virtual time, possibly forever. */
  readonly wait: (ms: number) => Promise<void>;
}

/** Extracts the timeout of `timeout` and `curl`. */
const SECONDS = /^(?:\S*\/)?(?:timeout|curl(?: .*)? (?:-m|--max-time)) ([\d.]+)s?(?: |$)/;
/**
 * The kit cannot parse every program's timeout option. Any other command that seems to have one times out after this.
 */
const COMMAND_TIMEOUT_MS = 1_000;
const TIMEOUT_WORD = /timeout|max-time|^--wait|^-[mtwTW]\d*$/i;
const TIMED_OUT: Reply = { code: 124, text: "", stderr: "Timed out" };

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

function hasMember(value: unknown, name: string): boolean {
  return typeof value === "object" && value !== null && name in value;
}

const isRunResult = (value: unknown): value is RunResult => hasMember(value, "stdout");
const isFetchResult = (value: unknown): value is FetchResult => hasMember(value, "text");
const isSubprocess = (value: unknown): value is Subprocess => hasMember(value, "wait");
const isResponse = (value: unknown): value is HttpResponse => hasMember(value, "status");
const isStream = (value: unknown): value is Pick<HttpResponse, "read" | "close"> & Subprocess["stdin"] =>
  hasMember(value, "write");
const isIterable = (value: unknown): value is AsyncIterable<Uint8Array> =>
  typeof value === "object" && value !== null && Symbol.asyncIterator in value;

/** The reply that the scenario gives in place of the fake world's, if any. */
function substitute({ tampering }: Exchange): Reply | undefined {
  return typeof tampering === "object" && "reply" in tampering ? tampering.reply : undefined;
}

function delayOf({ tampering }: Exchange): number | undefined {
  return typeof tampering === "object" && "delayMs" in tampering ? tampering.delayMs : undefined;
}

function isWithheld(exchange: Exchange): boolean {
  return exchange.tampering === "hang" || delayOf(exchange) !== undefined;
}

/** Records the reply as the plugin receives it. */
function deliver({ call, tampering }: Exchange, reply: Reply): Reply {
  call.reply = typeof tampering === "object" && "rewrite" in tampering ? tampering.rewrite(reply) : reply;
  if (!isDeepStrictEqual(call.reply, reply)) call.isFaulted = true;
  return call.reply;
}

/** Preserves binary data unless its text was rewritten. */
function bytesOf({ text }: Reply, original: Uint8Array): Uint8Array {
  return text === decode(original) ? original : encode(text);
}

async function readAll(reader: ByteReader): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for (let chunk = await reader.read(); chunk !== undefined; chunk = await reader.read()) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}

/** A reader with one chunk, which is computed at the first read. */
function readerOf(content: () => Promise<Uint8Array>): ByteReader {
  let isRead = false;
  return {
    async read() {
      if (isRead) return undefined;
      isRead = true;
      const bytes = await content();
      return bytes.length === 0 ? undefined : bytes;
    },
  };
}

/** Cuts after the first byte, in the middle and before the last byte. */
function piecesOf(bytes: Uint8Array): Uint8Array[] {
  const cuts = [0, 1, Math.ceil(bytes.length / 2), Math.max(1, bytes.length - 1), bytes.length];
  return cuts.slice(1).flatMap((end, at) => (end > (cuts[at] ?? 0) ? [bytes.slice(cuts[at], end)] : []));
}

/** Applies the fault "pieces" to each chunk that `isDivisible`. */
function inPieces(
  { call, tampering }: Exchange,
  reader: ByteReader,
  isDivisible = (_chunk: Uint8Array) => true,
): ByteReader {
  if (tampering !== "pieces") return reader;
  const pending: Uint8Array[] = [];
  return {
    async read() {
      if (pending.length > 0) return pending.shift();
      const chunk = await reader.read();
      if (chunk === undefined || chunk.length === 0 || !isDivisible(chunk)) return chunk;
      pending.push(...piecesOf(chunk));
      if (pending.length > 1) call.isFaulted = true;
      return pending.shift();
    },
  };
}

/**
 * Whether a chunk has a recognizable end, and so may be split. A fake server may reply with bare words, whose end no
 * client could recognize on a connection.
 */
function isFramed(chunk: Uint8Array): boolean {
  return !/^[ -~]*\w$/.test(decode(chunk));
}

function statedTimeoutMs(call: CapabilityCall): number | undefined {
  const [, seconds] = SECONDS.exec(argvOf(call).join(" ")) ?? [];
  return seconds === undefined ? undefined : Number(seconds) * 1_000;
}

function commandTimeoutMs(call: CapabilityCall): number {
  const statedMs = statedTimeoutMs(call);
  if (statedMs !== undefined) return statedMs;
  const words = argvOf(call);
  const hasTimeout = [...words, ...Object.keys(Object(optionOf(call, "env")))].some((word) => TIMEOUT_WORD.test(word));
  return hasTimeout ? COMMAND_TIMEOUT_MS : Number.POSITIVE_INFINITY;
}

async function hungCommand({ call, wait }: Exchange): Promise<Reply> {
  await wait(commandTimeoutMs(call));
  return TIMED_OUT;
}

/** Waits for a delayed command. Resolves with a reply if it times out meanwhile. */
async function slowCommand(exchange: Exchange): Promise<Reply | undefined> {
  const delayMs = delayOf(exchange);
  if (delayMs === undefined) return undefined;
  const timeoutMs = statedTimeoutMs(exchange.call) ?? Number.POSITIVE_INFINITY;
  await exchange.wait(Math.min(delayMs, timeoutMs));
  return timeoutMs < delayMs ? TIMED_OUT : undefined;
}

/** Rejects as a node does if the command takes longer than its option `timeoutMs`. */
async function enforceTimeout(exchange: Exchange): Promise<void> {
  const { call, tampering, wait } = exchange;
  const timeoutMs = optionOf(call, "timeoutMs");
  const durationMs = tampering === "hang" ? commandTimeoutMs(call) : (delayOf(exchange) ?? 0);
  if (typeof timeoutMs !== "number" || durationMs <= timeoutMs) return;

  await wait(timeoutMs);
  throw commandTimeout(String(call.args[0]), timeoutMs);
}

async function run(exchange: Exchange): Promise<RunResult> {
  const [program, args = [], options] = exchange.call.args;
  await enforceTimeout(exchange);
  let reply =
    exchange.tampering === "hang"
      ? await hungCommand(exchange)
      : (substitute(exchange) ?? (await slowCommand(exchange)));
  if (reply === undefined) {
    const result = await exchange.send([program, args, { ...Object(options), allowFailure: true }]);
    if (!isRunResult(result)) throw new Error("`run` of the world has no result.");
    reply = { code: result.code, text: result.stdout, stderr: result.stderr };
  }
  const { code, text, stderr = "" } = deliver(exchange, reply);
  if (code !== 0 && optionOf(exchange.call, "allowFailure") !== true)
    throw new AgentError("generic", `${program} failed with exit code ${code}: ${stderr}`);
  return { code, stdout: text, stderr };
}

interface Completion {
  readonly reply: Reply;
  readonly stdout?: Uint8Array;
  readonly signal?: string | undefined;
}

/**
 * The standard output of a spawned program on its way to the plugin. It is held back until the program exits, so that a
 * scenario can rewrite it as a whole, except while an interactive program waits for input.
 */
class Transcript {
  readonly #pipe = new FakePipe();
  #shownBytes = 0;

  readonly read = this.#pipe.read;

  /** Resolves with all output of the program. `view`: what the plugin is to see of the output so far. */
  async follow(program: Subprocess, view: (bytes: Uint8Array) => Uint8Array): Promise<Uint8Array> {
    const exited = program.wait().then(
      () => true,
      () => true,
    );

    let all = new Uint8Array();
    for (let chunk = await program.stdout.read(); chunk !== undefined; chunk = await program.stdout.read()) {
      all = new Uint8Array(Buffer.concat([all, chunk]));
      const hasExited = await Promise.race([exited, new Promise((resolve) => void setImmediate(resolve, false))]);
      if (!hasExited) this.#show(view(all));
    }
    return all;
  }

  /** Passes on the rest of the whole output. */
  finish(all: Uint8Array): void {
    this.#show(all);
    void this.#pipe.end();
  }

  #show(all: Uint8Array): void {
    if (all.length <= this.#shownBytes) return;
    void this.#pipe.write(all.subarray(this.#shownBytes));
    this.#shownBytes = all.length;
  }
}

async function completionOf(exchange: Exchange, real: Subprocess, transcript: Transcript): Promise<Completion> {
  const view = (bytes: Uint8Array): Uint8Array => bytesOf(deliver(exchange, { code: 0, text: decode(bytes) }), bytes);
  const [stdout, stderr, { code, signal }] = await Promise.all([
    transcript.follow(real, view),
    readAll(real.stderr),
    real.wait(),
  ]);
  return { reply: { code, text: decode(stdout), stderr: decode(stderr) }, stdout, signal };
}

async function spawn(exchange: Exchange): Promise<Subprocess> {
  const { call, tampering } = exchange;
  const reply = substitute(exchange);
  const sent = reply === undefined && tampering !== "hang" ? await exchange.send(call.args) : undefined;
  const real = isSubprocess(sent) ? sent : undefined;

  let kill = (_signal: string): void => undefined;
  const killed = new Promise<Completion>((resolve) => {
    kill = (signal) => resolve({ reply: { code: -1, text: "" }, signal });
  });

  const transcript = new Transcript();
  const complete = async (): Promise<Completion> => {
    if (delayOf(exchange) !== undefined) {
      const early = await Promise.race([killed, slowCommand(exchange).then((late) => late && { reply: late })]);
      if (early !== undefined) return early;
    }
    if (real !== undefined) return await completionOf(exchange, real, transcript);
    if (reply !== undefined) return { reply };
    return await Promise.race([killed, hungCommand(exchange).then((timedOut) => ({ reply: timedOut }))]);
  };

  let completion: Promise<Completion> | undefined;
  const completed = (): Promise<Completion> => {
    completion ??= complete().then((end) => ({ ...end, reply: deliver(exchange, end.reply) }));
    return completion;
  };

  const stdout: ByteReader = {
    read() {
      const next = transcript.read();
      const finished = completed().then((end) => transcript.finish(bytesOf(end.reply, end.stdout ?? new Uint8Array())));
      return Promise.race([next, finished.then(() => next)]);
    },
  };

  return {
    pid: real?.pid ?? 0,
    stdin: {
      async write(bytes) {
        call.sent = `${call.sent ?? ""}${decode(bytes)}`;
        await real?.stdin.write(bytes);
      },
      end: async () => await real?.stdin.end(),
    },
    stdout: inPieces(exchange, stdout),
    stderr: readerOf(() => completed().then((end) => encode(end.reply.stderr ?? ""))),
    async wait(): Promise<ExitStatus> {
      const { reply, signal } = await completed();
      return { code: reply.code, ...(signal === undefined ? {} : { signal }) };
    },
    async kill(signal) {
      kill(signal ?? "SIGTERM");
      await real?.kill(signal);
    },
  };
}

/** Rejects at the request's own timeout, or when its signal fires. */
async function hungRequest({ call, wait }: Exchange): Promise<never> {
  const timeoutMs = optionOf(call, "timeoutMs");
  const signal = optionOf(call, "signal");
  const aborted = new Promise<never>((_, reject) => {
    if (!(signal instanceof AbortSignal)) return;
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });
  await Promise.race([aborted, wait(typeof timeoutMs === "number" ? timeoutMs : Number.POSITIVE_INFINITY)]);
  throw new AgentError("generic", `${call.args[0]} did not answer in time.`, { systemCode: "ETIMEDOUT" });
}

async function untilServed(exchange: Exchange): Promise<void> {
  const delayMs = delayOf(exchange);
  if (exchange.tampering === "hang") await hungRequest(exchange);
  if (delayMs !== undefined) await Promise.race([hungRequest(exchange), exchange.wait(delayMs)]);
}

async function fetchText(exchange: Exchange): Promise<FetchResult> {
  await untilServed(exchange);
  const sent = substitute(exchange) === undefined ? await exchange.send(exchange.call.args) : undefined;
  const real = isFetchResult(sent) ? sent : { status: 200, headers: {}, text: "" };
  const { code, text } = deliver(exchange, substitute(exchange) ?? { code: real.status, text: real.text });
  return { status: code, headers: real.headers, text };
}

async function* recorded(call: CapabilityCall, body: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for await (const chunk of body) {
    call.sent = `${call.sent ?? ""}${decode(chunk)}`;
    yield chunk;
  }
}

async function request(exchange: Exchange): Promise<HttpResponse> {
  const { call } = exchange;
  await untilServed(exchange);
  const [url, options] = call.args;
  const upload = optionOf(call, "body");
  const args = isIterable(upload) ? [url, { ...Object(options), body: recorded(call, upload) }] : call.args;
  const sent = substitute(exchange) === undefined ? await exchange.send(args) : undefined;
  const real = isResponse(sent) ? sent : undefined;
  const original = real === undefined ? new Uint8Array() : await readAll(real);
  await real?.close();
  const reply = deliver(exchange, substitute(exchange) ?? { code: real?.status ?? 200, text: decode(original) });
  const bytes = bytesOf(reply, original);
  const body = readerOf(async () => bytes);
  return {
    status: reply.code,
    statusText: reply.code === real?.status ? real.statusText : "",
    headers: (real?.headers ?? []).filter(([name]) => name !== "content-length" || bytes === original),
    ...inPieces(exchange, body),
    close: async () => undefined,
  };
}

async function readFile(exchange: Exchange): Promise<string | Uint8Array | undefined> {
  const content = await exchange.send(exchange.call.args);
  if (typeof content === "string") return deliver(exchange, { code: 0, text: content }).text;
  if (!(content instanceof Uint8Array)) return undefined;
  return bytesOf(deliver(exchange, { code: 0, text: decode(content) }), content);
}

/**
 * Opens a connection and records its traffic. If the server is to hang, only the reads do, because the kernel still
 * accepts connections for it.
 */
async function connect(exchange: Exchange): Promise<unknown> {
  const { call, tampering, wait } = exchange;
  const real = await exchange.send(call.args);
  if (!isStream(real)) return real;

  let close = (): void => undefined;
  const closed = new Promise<void>((resolve) => {
    close = resolve;
  });

  const overrides = {
    async read(): Promise<Uint8Array | undefined> {
      if (isWithheld(exchange)) call.isFaulted = true;
      if (tampering === "hang")
        return await Promise.race([closed, wait(Number.POSITIVE_INFINITY)]).then(() => undefined);
      const delayMs = call.reply === undefined ? delayOf(exchange) : undefined;
      if (delayMs !== undefined) await Promise.race([closed, wait(delayMs)]);
      const chunk = await real.read();
      if (chunk === undefined) return undefined;

      const before = call.reply?.text ?? "";
      const reply = deliver(exchange, { code: 0, text: decode(chunk) });
      call.reply = { code: 0, text: `${before}${reply.text}` };
      return bytesOf(reply, chunk);
    },
    async write(bytes: Uint8Array): Promise<void> {
      call.sent = `${call.sent ?? ""}${decode(bytes)}`;
      if (tampering !== "hang") await real.write(bytes);
    },
    async close(): Promise<void> {
      close();
      await real.close();
    },
  };

  return { ...real, ...overrides, ...inPieces(exchange, overrides, isFramed) };
}

/** Runs a spawned program to completion, as `run` does. Other results are already complete. */
export async function finishProgram(result: unknown): Promise<void> {
  if (!isSubprocess(result)) return;
  await result.stdin.end();
  await result.wait();
}

function rewritten(arg: unknown, rewrite: ((text: string) => string) | undefined): unknown {
  if (rewrite === undefined) return arg;
  if (typeof arg === "string") return rewrite(arg);
  if (arg instanceof Uint8Array) return bytesOf({ code: 0, text: rewrite(decode(arg)) }, arg);
  if (Array.isArray(arg)) return arg.map((each) => rewritten(each, rewrite));
  return hasMember(arg, "body") ? { ...Object(arg), body: rewritten(Reflect.get(Object(arg), "body"), rewrite) } : arg;
}

/** Performs the call and resolves with the plugin's result. */
export async function perform(given: Exchange): Promise<unknown> {
  const { call, tampering } = given;
  const rewrite = typeof tampering === "object" && "request" in tampering ? tampering.request : undefined;
  const send: Exchange["send"] = (args) => given.send(args.map((arg) => rewritten(arg, rewrite)));
  const exchange = hasReplyCode(call) ? { ...given, send } : given;
  if (hasReplyCode(call) && (isWithheld(given) || substitute(given) !== undefined)) call.isFaulted = true;

  switch (channelOf(call)) {
    case "command":
      return call.name === "run" ? await run(exchange) : await spawn(exchange);
    case "http":
      return call.name === "fetch" ? await fetchText(exchange) : await request(exchange);
    case "file":
      return await readFile(exchange);
    case "connection":
      return await connect(exchange);
    default:
      return await exchange.send(call.args);
  }
}
