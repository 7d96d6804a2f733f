// The child process in which a plugin runs (the guest): bounded line I/O, the tail of stderr, and termination.
// session.ts interprets the lines.

import { closeSync, openSync } from "node:fs";
import { oneLine } from "../../model/one-line.ts";
import { errorText } from "../../os/errors.ts";
import { trySignal } from "../../os/processes/proc.ts";
import { type SpawnedProcess, spawnProcess } from "../../os/programs/spawn.ts";
import { startUnprotected } from "../../os/scheduling-priority.ts";
import { debuggerAddress } from "./debugging.ts";
import type { GuestProgram } from "./program.ts";
import { LINE_LIMIT_BYTES } from "./wire.ts";

/** Between closing a guest's input and SIGTERM. A well-behaved guest exits at the end of its input. */
const END_GRACE_MS = 200;
/** Between SIGTERM and SIGKILL. */
const KILL_GRACE_MS = 300;
/** A guest that leaves more than this unread is killed. */
const OUTPUT_QUEUE_LIMIT_BYTES = 16 * 1024 * 1024;
/** A batch of this size is flushed at once. */
const OUTPUT_PIECE_CHARACTERS = 64 * 1024;
/** Above this backlog, datagrams for the guest are dropped. */
const CONGESTED_BYTES = 1024 * 1024;
/** How much of the end of stderr is kept, to explain why a guest died. */
const STDERR_KEPT_BYTES = 2_048;

const NEWLINE = 0x0a;

export interface ChildListener {
  line(text: string): void;
  /** The process has ended. Called once, with a clause such as "ended with exit code 1: out of memory". */
  ended(why: string): void;
}

export class GuestChild {
  readonly pid: number | undefined;
  readonly #child: SpawnedProcess;
  readonly #listener: ChildListener;
  readonly #lineLimitBytes: number;
  #pieces: Buffer[] = [];
  #piecesBytes = 0;
  #stderr = Buffer.alloc(0);
  /** The lines that are written to the guest at the end of this event loop turn. */
  #outgoing = "";
  #over = false;
  /** Why the host terminated it, if it did. */
  #killReason: string | undefined;
  #killTimer: NodeJS.Timeout | undefined;
  readonly exited: Promise<void>;

  constructor(program: GuestProgram, directory: string, listener: ChildListener) {
    this.#listener = listener;
    this.#lineLimitBytes = program.lineLimitBytes ?? LINE_LIMIT_BYTES;
    const { env, user } = program;
    const [file, ...args] = program.command;
    const executable = program.executable === undefined ? undefined : openSync(program.executable, "r");
    const start = (): SpawnedProcess =>
      spawnProcess({ file, args, directory, env, user, stdio: ["pipe", "pipe", "pipe", executable ?? "ignore"] });
    try {
      // A sandbox inherits the node's protection from the OOM killer, because failover needs the plugins. An unconfined
      // guest does not, because it could pass the protection on to the processes that it starts.
      this.#child = program.confinement === "sandboxed" ? start() : startUnprotected(start);
    } finally {
      if (executable !== undefined) closeSync(executable);
    }

    this.pid = this.#child.pid;
    this.exited = new Promise((resolve) => {
      this.#child.once("exit", (code: number | null, signal: NodeJS.Signals | null) => {
        clearTimeout(this.#killTimer);
        this.#finish(code, signal);
        resolve();
      });
      this.#child.once("error", (error) => {
        this.#killReason ??= `could not be started: ${errorText(error)}`;
        this.#finish(null, null);
        resolve();
      });
    });

    // Looks for the debugger's address in stderr, until it has been found.
    let listening =
      program.debugging &&
      (() => {
        const address = debuggerAddress(this.#stderr.toString("latin1"));
        if (address === undefined) return;
        listening = undefined;
        program.debugging?.onListening(address);
      });
    this.#child.stdout?.on("data", (chunk: Buffer) => this.#receive(chunk));
    this.#child.stderr?.on("data", (chunk: Buffer) => {
      this.#stderr = Buffer.concat([this.#stderr, chunk]).subarray(-STDERR_KEPT_BYTES);
      listening?.();
    });
    for (const stream of [this.#child.stdin, this.#child.stdout, this.#child.stderr])
      stream?.on("error", () => undefined);
  }

  /** Batches the lines of one turn, so that the guest wakes once. */
  write(line: string): void {
    if (this.#over) return;
    if (this.#outgoing === "") process.nextTick(() => this.#flush());
    this.#outgoing += `${line}\n`;
    if (this.#outgoing.length > OUTPUT_PIECE_CHARACTERS) this.#flush();
  }

  #flush(): void {
    const outgoing = this.#outgoing;
    this.#outgoing = "";
    if (this.#over || this.#child.stdin === null || outgoing === "") return;
    this.#child.stdin.write(outgoing);
    if (this.#child.stdin.writableLength > OUTPUT_QUEUE_LIMIT_BYTES) this.kill("did not read its input");
  }

  /** Whether droppable messages should be dropped. */
  get congested(): boolean {
    return (this.#child.stdin?.writableLength ?? 0) > CONGESTED_BYTES;
  }

  /** Resumes or pauses reading. A paused guest blocks once the pipe is full. */
  listen(on: boolean): void {
    if (on) this.#child.stdout?.resume();
    else this.#child.stdout?.pause();
  }

  /** Kills the guest at once. `why` is a clause that says what the guest did. */
  kill(why: string): void {
    if (this.#over) return;
    this.#killReason ??= why;
    this.#signal("SIGKILL");
    this.#finish(null, "SIGKILL");
  }

  /** Graceful shutdown: end of input, then SIGTERM, then SIGKILL. Resolves when it has exited. */
  async close(): Promise<void> {
    this.#killReason ??= "was ended by the host";
    this.#flush();
    this.#child.stdin?.end();
    this.#killTimer = setTimeout(() => {
      this.#signal("SIGTERM");
      this.#killTimer = setTimeout(() => this.#signal("SIGKILL"), KILL_GRACE_MS);
    }, END_GRACE_MS);
    await this.exited;
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined || this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    if (!trySignal(-pid, signal)) this.#child.kill(signal);
  }

  #finish(code: number | null, signal: NodeJS.Signals | null): void {
    if (this.#over) return;
    this.#over = true;
    this.#child.stdin?.destroy();
    this.#child.stdout?.destroy();
    const output = oneLine(this.#stderr.toString("utf8"), 300);
    // V8 may detect a lack of memory before the node does.
    if (this.#stderr.includes("<--- Last few GCs --->"))
      this.#killReason ??= "ran out of memory: it used more than its memoryLimitMiB";
    const how = signal === null ? `ended with exit code ${code ?? -1}` : `was ended by ${signal}`;
    this.#listener.ended(this.#killReason ?? `${how}${output === "" ? "" : `: ${output}`}`);
  }

  #receive(chunk: Buffer): void {
    let rest = chunk;
    while (!this.#over) {
      const end = rest.indexOf(NEWLINE);
      const piece = end < 0 ? rest : rest.subarray(0, end);
      this.#piecesBytes += piece.length;
      if (this.#piecesBytes > this.#lineLimitBytes) {
        this.kill(`sent a line of more than ${this.#lineLimitBytes} bytes`);
        return;
      }
      if (end < 0) {
        if (piece.length > 0) this.#pieces.push(piece);
        return;
      }
      const line = this.#pieces.length === 0 ? piece : Buffer.concat([...this.#pieces, piece]);
      this.#pieces = [];
      this.#piecesBytes = 0;
      rest = rest.subarray(end + 1);
      this.#listener.line(line.toString("utf8"));
    }
  }
}
