// The I/O interface of commands: output, prompts, environment and terminal. Tests substitute their own.

import { createInterface } from "node:readline/promises";
import { Writable } from "node:stream";
import { readStreamBounded } from "../os/bounded-read.ts";
import { EXIT, errorText } from "../os/errors.ts";
import { escaped, type Output, processOutput, terminalSize } from "../os/terminal.ts";
import type { RenderOptions } from "./render/text.ts";

export interface CliIo extends Output {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly outIsTerminal: boolean;
  readonly columns: number;
  readonly rows: number;
  readonly inIsTerminal: boolean;
  /**
   * Prompts the user. Returns the line without its terminator, or undefined at the end of input. `isHidden` turns the
   * echo off.
   */
  ask(question: string, options?: { readonly isHidden?: boolean }): Promise<string | undefined>;
  /** @throws TooLargeError as soon as the input exceeds `maxBytes`. */
  readStdin(maxBytes: number): Promise<Uint8Array>;
  /** Aborts on Ctrl-C. The first call installs the handler, so Ctrl-C no longer terminates the process. */
  interrupted(): AbortSignal;
  /** Exits immediately, for a daemon that must not linger. */
  exit(code: number): never;
}

/** Piped output is wrapped only at this generous width. */
const PIPE_COLUMNS = 240;

export function processIo(): CliIo {
  let interrupt: AbortController | undefined;
  const interrupted = (): AbortSignal => {
    if (interrupt === undefined) {
      const controller = new AbortController();
      process.once("SIGINT", () => controller.abort());
      interrupt = controller;
    }
    return interrupt.signal;
  };

  // A reader that closes the pipe early, such as head, is not an error.
  process.stdout.on("error", (error) => {
    if ("code" in error && error.code === "EPIPE") process.exit(EXIT.ok);
    processOutput.err(
      `systole: The output cannot be written (${errorText(error)}), so it is incomplete. Redirect it elsewhere.\n`,
    );
    process.exit(EXIT.io);
  });
  // A failure of stderr cannot be reported. The exit code still shows the result.
  process.stderr.on("error", () => {});

  return {
    ...processOutput,
    env: process.env,
    outIsTerminal: process.stdout.isTTY === true,
    get columns() {
      return process.stdout.isTTY === true ? terminalSize().columns : PIPE_COLUMNS;
    },
    get rows() {
      return terminalSize().rows;
    },
    // A getter, because opening the input takes milliseconds, and most commands do not read it.
    get inIsTerminal() {
      return process.stdin.isTTY === true;
    },
    ask,
    readStdin: (maxBytes) => readStreamBounded(process.stdin, maxBytes),
    interrupted,
    exit: (code) => process.exit(code),
  };
}

async function ask(question: string, { isHidden = false } = {}): Promise<string | undefined> {
  // In terminal mode, readline does the echo itself, so discarding its output hides the input.
  const nowhere = { output: new Writable({ write: (_chunk, _encoding, done) => done() }), terminal: true };
  const lines = createInterface({ input: process.stdin, ...(isHidden ? nowhere : { output: process.stderr }) });
  if (isHidden) processOutput.err(question);

  const ended = new Promise<undefined>((resolve) => lines.once("close", () => resolve(undefined)));
  const answer = await Promise.race([lines.question(escaped(question)), ended]);
  lines.close();
  if (isHidden) processOutput.err("\n");
  return answer;
}

/** Colour only on a terminal and without NO_COLOR (no-color.org); Unicode only in a UTF-8 locale. */
export function renderOptions(io: CliIo): RenderOptions {
  const { env } = io;
  const refused = (env["NO_COLOR"] ?? "") !== "" || env["TERM"] === "dumb";
  const locale = env["LC_ALL"] || env["LC_CTYPE"] || env["LANG"] || "";
  return { width: io.columns, colour: io.outIsTerminal && !refused, unicode: /utf-?8/i.test(locale) };
}
