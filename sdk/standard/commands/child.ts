// Implements Node's ChildProcess on top of a command that launch.ts has started. Used by node:child_process and zx.

import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import { Readable, Writable } from "node:stream";
import type { ByteReader, Log } from "../../mod.ts";
import { findCall } from "../call.ts";
import { unsupported } from "../errors.ts";
import { SIGNALS } from "../linux-numbers.ts";
import { restrictToOwner } from "../ownership.ts";
import { isClosedInput, type Job, type JobStatus } from "./launch.ts";

/** The exit code that a shell reports for a program that it cannot find. */
export const NOT_FOUND_EXIT_CODE = 127;

export interface ShellFailure {
  readonly code: number;
  readonly stderr: string;
}

export interface ChildOptions {
  /** Node's option of that name. `inherit` writes output to the log. */
  readonly stdio?: unknown;
  readonly signal?: AbortSignal | undefined;
  readonly killSignal?: string | number | undefined;
  readonly log: Log;
  /** Runs an emit, and handles an exception of a listener. */
  guard(work: () => void): void;
  /** Turns a failed capability into the error to emit, or into what a shell would report. */
  translate(error: unknown): Error | ShellFailure;
}

const STDIO_MODES: readonly unknown[] = ["pipe", "overlapped", "ignore", "inherit", undefined, null];
/** stdin, stdout and stderr. */
const STANDARD_STREAMS = 3;

/** What the option `stdio` says for one descriptor. */
export function stdioMode(stdio: unknown, index: number): unknown {
  const given = (Array.isArray(stdio) ? stdio[index] : stdio) ?? "pipe";
  return given === "overlapped" ? "pipe" : given;
}

function signalName(signal: string | number): string {
  return Object.keys(SIGNALS).find((name) => SIGNALS[name] === signal) ?? String(signal);
}

/** The length of an incomplete UTF-8 character at the end. */
function incompleteBytes(bytes: Uint8Array): number {
  for (let count = 1; count <= Math.min(3, bytes.length); count++) {
    const byte = bytes[bytes.length - count] ?? 0;
    if (byte < 0x80) return 0;
    if (byte >= 0xc0) return count < (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) ? count : 0;
  }
  return 0;
}

/** The chunks of a reader, none of which ends inside a character: zx decodes each chunk by itself. */
async function* wholeCharacters(reader: ByteReader): AsyncGenerator<Buffer> {
  let incomplete: Buffer = Buffer.alloc(0);
  for (let bytes = await reader.read(); bytes !== undefined; bytes = await reader.read()) {
    const all = Buffer.concat([incomplete, bytes]);
    const end = all.length - incompleteBytes(all);
    incomplete = all.subarray(end);
    if (end > 0) yield all.subarray(0, end);
  }
  if (incomplete.length > 0) yield incomplete;
}

/** An output stream with backpressure. */
class Output extends Readable {
  #waiting: (() => void)[] = [];
  #draining = false;
  readonly #closed = new Promise((resolve) => this.once("close", resolve));

  override _read(): void {
    for (const resume of this.#waiting.splice(0)) resume();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this._read();
    done(error);
  }

  /**
   * Called when the program has exited. Lets the little remaining output flow, so that an unread stream does not delay
   * `close`.
   */
  drain(): void {
    this.#draining = true;
    if (this.listenerCount("readable") === 0 && this.readableFlowing === null) this.resume();
    this._read();
  }

  /** Resolves at the end of the output, or when the stream is destroyed: a leftover process may hold the pipe open. */
  async fill(reader: ByteReader, guard: ChildOptions["guard"]): Promise<void> {
    await Promise.race([this.#copy(reader, guard), this.#closed]);
  }

  async #copy(reader: ByteReader, guard: ChildOptions["guard"]): Promise<void> {
    for await (const chunk of wholeCharacters(reader)) {
      if (this.destroyed) continue;
      guard(() => this.push(chunk));
      const isFull = this.readableLength >= this.readableHighWaterMark && !(this.#draining && this.readableFlowing);
      if (isFull) await new Promise<void>((resume) => this.#waiting.push(resume));
    }
  }

  /** Resolves when the reader has consumed everything. */
  finish(): Promise<void> {
    if (this.destroyed) return Promise.resolve();
    this.push(null);
    this.drain();
    return new Promise((resolve) => this.once("close", resolve));
  }
}

export class Child extends EventEmitter {
  exitCode: number | null = null;
  signalCode: string | null = null;
  killed = false;
  readonly connected = false;
  readonly stdin: Writable | null;
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
  readonly stdio: readonly [Writable | null, Readable | null, Readable | null];
  /** The program that decided the exit status. */
  program: string | undefined;
  readonly #job: Promise<Job>;
  readonly #options: ChildOptions;
  readonly #stdout = new Output();
  readonly #stderr = new Output();
  readonly #stdin: Writable;
  #pid: number | undefined;
  #exited = false;

  constructor(start: () => Promise<Job>, options: ChildOptions) {
    super();
    this.#options = options;
    const { stdio } = options;
    const mode = (index: number): unknown => stdioMode(stdio, index);
    if (Array.isArray(stdio) && stdio.slice(STANDARD_STREAMS).includes("pipe"))
      throw unsupported("A fourth pipe in stdio", "Use stdin, stdout and stderr.");

    const isPossible = [stdio].flat().every((setting) => STDIO_MODES.includes(setting));
    this.#job = isPossible
      ? start()
      : Promise.reject(unsupported("This stdio setting", 'Use "pipe", "ignore" or "inherit".'));

    this.#stdin = this.#input();
    if (mode(0) !== "pipe") this.#stdin.end();
    this.stdin = mode(0) === "pipe" ? this.#stdin : null;
    this.stdout = this.#expose(this.#stdout, mode(1));
    this.stderr = this.#expose(this.#stderr, mode(2));
    this.stdio = [this.stdin, this.stdout, this.stderr];

    const call = findCall();
    for (const part of [this, this.#stdin, this.#stdout, this.#stderr]) restrictToOwner(part, () => call, ["write"]);
    void this.#supervise();
  }

  /**
   * The pid. Unlike in Node.js, a start is asynchronous here. Reading the pid too early throws,
   * because undefined would mean that the start has failed.
   */
  get pid(): number | undefined {
    if (this.#pid === undefined && !this.#exited)
      throw unsupported("The pid of a program that is still starting", "Wait for the event spawn, or for output.");
    return this.#pid;
  }

  /** Signals the process groups of the command, as soon as it has started. */
  kill(signal: string | number = "SIGTERM"): boolean {
    if (this.#exited) return false;
    if (signal === 0) return true;
    this.killed = true;
    // A failed start is reported by #supervise.
    this.#job.then((job) => job.kill(signalName(signal)).catch((error: unknown) => this.#report(error)), ignore);
    return true;
  }

  /** No effect: the program ends with the call. */
  ref(): void {}
  unref(): void {}

  #expose(output: Output, mode: unknown): Readable | null {
    if (mode === "pipe") return output;
    output.on("data", (chunk: Buffer) => {
      if (mode === "inherit") this.#options.log.info(chunk.toString().trimEnd());
    });
    return null;
  }

  /**
   * Creates stdin. A closed pipe is no error, because a program need not read its input: only its exit status says
   * whether it failed.
   */
  #input(): Writable {
    const forward = (act: (job: Job) => Promise<void>, done: () => void): void => {
      const failed = (error: unknown): void => {
        if (isClosedInput(error) || this.#exited) return;
        this.#report(error);
        this.kill("SIGKILL");
      };
      void this.#job.then((job) => act(job).catch(failed), ignore).then(() => this.#options.guard(done));
    };
    return new Writable({
      write: (chunk: Buffer, _encoding, done) => forward((job) => job.stdin.write(chunk), done),
      final: (done) => forward((job) => job.stdin.end(), done),
    });
  }

  #emit(event: string, ...args: unknown[]): void {
    this.#options.guard(() => this.emit(event, ...args));
  }

  #report(error: unknown): void {
    const translated = this.#options.translate(error);
    if (!(translated instanceof Error)) {
      if (translated.stderr !== "") this.#stderr.push(translated.stderr);
      this.#exit({ code: translated.code, program: "The command" });
      return;
    }

    // As in Node, the exit code of a program that could not be started is the negative number of the error.
    if (this.#pid === undefined && "errno" in translated) this.exitCode = Number(translated.errno);
    this.#emit("error", translated);
  }

  #exit({ code, signal, program }: JobStatus): void {
    this.#exited = true;
    this.program = program;
    this.exitCode = signal === undefined ? code : null;
    this.signalCode = signal ?? null;
    this.#stdin.destroy();
    this.#emit("exit", this.exitCode, this.signalCode);
    this.#stdout.drain();
    this.#stderr.drain();
  }

  async #supervise(): Promise<void> {
    const { signal, killSignal, guard } = this.#options;
    const abort = (): void => {
      if (!this.kill(killSignal)) return;
      const details = { name: "AbortError", code: "ABORT_ERR", cause: signal?.reason };
      queueMicrotask(() => this.#emit("error", Object.assign(new Error("The command was aborted."), details)));
    };
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });

    try {
      const job = await this.#job;
      const exited = job.wait().then((ending) => this.#exit(ending));
      this.#pid = job.pid;
      this.#emit("spawn");
      const errors = job.stderr.map((reader) => this.#stderr.fill(reader, guard));
      await Promise.all([exited, this.#stdout.fill(job.stdout, guard), ...errors]);
    } catch (error) {
      this.#job.then((job) => job.kill("SIGKILL")).catch(ignore);
      this.#exited = true;
      // Never a success, even if the program exited with 0: its output is incomplete.
      this.exitCode = null;
      this.#stdin.destroy();
      this.#report(error);
    }

    signal?.removeEventListener("abort", abort);
    await Promise.all([this.#stdout.finish(), this.#stderr.finish()]);
    this.#emit("close", this.exitCode, this.signalCode);
  }
}

function ignore(): void {}
