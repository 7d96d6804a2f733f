// A child of the spawner, as the node sees it. The spawner is a helper process that starts programs for a busy node
// (start-queue.ts). The child's streams are relayed with backpressure. Signals go to the child directly, so they work
// while the spawner is blocked.

import { Readable, Writable } from "node:stream";
import type { ExitStatus } from "../../../../sdk/mod.ts";
import { withResolvers } from "../../concurrency.ts";
import { poll } from "../../poll.ts";
import { processFacts } from "../../processes/proc.ts";
import { type Child, type ChildRequest, killGroup } from "../child.ts";
import type { FromChild, OutputName, ToChild } from "./protocol.ts";

const DEATH_POLL_MS = 10;

export class RemoteChild implements Child {
  readonly pid: number;
  readonly startTicks: number;
  readonly isProgram: boolean;
  readonly stdin: Writable | null;
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
  readonly #exitStatus = withResolvers<ExitStatus | undefined>();
  readonly #finalStatus = withResolvers<ExitStatus | undefined>();
  readonly exited = this.#exitStatus.promise;
  readonly finished = this.#finalStatus.promise;
  hasExited = false;
  readonly #send: (message: ToChild) => void;
  /** Outputs that the spawner has paused after a chunk. */
  readonly #paused = new Set<OutputName>();
  #onWritten: ((error?: Error) => void) | undefined;

  constructor(request: ChildRequest, started: Pick<Child, "pid" | "startTicks">, send: (message: ToChild) => void) {
    this.pid = started.pid;
    this.startTicks = started.startTicks;
    this.#send = send;
    this.isProgram = request.role === "program";
    this.stdin = request.role === "program" && request.hasInput ? this.#input() : null;
    this.stdout = this.isProgram ? this.#output("stdout") : null;
    this.stderr = this.isProgram ? this.#output("stderr") : null;
  }

  signalGroup(signal: string): void {
    // The spawner may have reaped it already, so the pid may be another's.
    const isReused = (processFacts(this.pid)?.startTicks ?? this.startTicks) !== this.startTicks;
    if (!this.hasExited && !isReused) killGroup(this.pid, signal);
  }

  releaseOutput(): void {
    this.#send({ kind: "release-output" });
  }

  receive(message: FromChild): void {
    if (message.kind === "written") this.#written(message.failed);
    else if (message.kind === "exited") this.#exit(message.status);
    // Deferred, so that the streams first pass on what they hold.
    else if (message.kind === "finished") setImmediate(this.#finalStatus.resolve, message.status);
    else {
      if (message.bytes !== null) this.#paused.add(message.name);
      this[message.name]?.push(message.bytes);
    }
  }

  /** The spawner has died. A service keeps running; a program is killed, because nobody can tell its result. */
  async lose(): Promise<void> {
    if (this.isProgram && !this.hasExited) {
      this.signalGroup("SIGKILL");
      await poll(() => !this.#runs(), { intervalMs: DEATH_POLL_MS });
    }
    this.#exit(undefined);
    this.#finalStatus.resolve(undefined);
  }

  #runs(): boolean {
    const facts = processFacts(this.pid);
    return facts?.startTicks === this.startTicks && !facts.ended;
  }

  #exit(status: ExitStatus | undefined): void {
    this.hasExited = true;
    this.stdin?.destroy();
    this.#written(true);
    this.#exitStatus.resolve(status);
  }

  #written(failed: boolean): void {
    const done = this.#onWritten;
    this.#onWritten = undefined;
    done?.(failed ? new Error("The input is closed.") : undefined);
  }

  #input(): Writable {
    const write = (message: ToChild, done: (error?: Error) => void): void => {
      this.#onWritten = done;
      this.#send(message);
    };
    return new Writable({
      write: (bytes: Buffer, _, done) => write({ kind: "write", bytes }, done),
      final: (done) => write({ kind: "write" }, done),
      destroy: (error, done) => {
        if (!this.hasExited) this.#send({ kind: "close-input" });
        done(error);
      },
    }).on("error", () => undefined);
  }

  #output(name: OutputName): Readable {
    return new Readable({
      read: () => {
        if (this.#paused.delete(name)) this.#send({ kind: "read", name });
      },
    });
  }
}
