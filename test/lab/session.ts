// A persistent connection through a command-line client, which can run on any machine: one line in, one line out.

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import type { Channel } from "./client.ts";

export class Session {
  readonly #command: readonly string[];
  readonly #timeoutMs: number;
  #child: ChildProcessByStdio<Writable, Readable, null> | undefined;
  #onAnswer: (line: string | undefined) => void = () => {};

  constructor(command: readonly string[], timeoutMs: number) {
    this.#command = command;
    this.#timeoutMs = timeoutMs;
  }

  /** This session as the channel of a `Client`. */
  channel(request: (session: Session, number: number) => Promise<string | undefined>): Channel {
    return { request: (number) => request(this, number), close: () => this.close() };
  }

  /** One request at a time. Any other than the expected response closes the connection; the next request reopens it. */
  async ask(request: string, expected: RegExp): Promise<string | undefined> {
    this.#child ??= this.#connect();
    const timer = setTimeout(() => this.#onAnswer(undefined), this.#timeoutMs);
    const answer = await new Promise<string | undefined>((resolve) => {
      this.#onAnswer = resolve;
      this.#child?.stdin.write(`${request}\n`);
    });
    clearTimeout(timer);
    if (answer !== undefined && expected.test(answer)) return answer;
    this.close();
    return undefined;
  }

  close(): void {
    this.#child?.kill("SIGKILL");
    this.#child = undefined;
    this.#onAnswer(undefined);
  }

  #connect(): ChildProcessByStdio<Writable, Readable, null> {
    const [program = "", ...args] = this.#command;
    const child = spawn(program, args, { stdio: ["pipe", "pipe", "ignore"] });
    // A broken pipe is followed by "close".
    child.stdin.on("error", () => {});
    child.on("close", () => child === this.#child && this.close());
    createInterface(child.stdout).on("line", (line) => child === this.#child && this.#onAnswer(line));
    return child;
  }
}
