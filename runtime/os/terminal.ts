// The one place where Systole's programs write to stdout and stderr. It also tells the size of a terminal.
//
// All text is escaped here, so no command needs to know which values come from users or agents. The only control
// sequences that pass are those from `control`. Until the text is written, a random mark stands for each such sequence,
// so no input can imitate it.

import { isatty } from "node:tty";
import { escapeControls } from "../model/one-line.ts";

export interface Output {
  /** Text for people, or JSON, whose value the escapes do not change. */
  out(text: string): void;
  err(text: string): void;
  /** Writes to stdout what other programs read, such as XML or a single value. It is escaped only on a terminal. */
  data(content: string | Uint8Array): void;
}

export interface Streams {
  writeOut(content: string | Uint8Array): void;
  writeErr(text: string): void;
  readonly outIsTerminal: boolean;
}

export function outputTo({ writeOut, writeErr, outIsTerminal }: Streams): Output {
  return {
    out: (text) => writeOut(escaped(text)),
    err: (text) => writeErr(escaped(text)),
    data: (content) => writeOut(outIsTerminal ? escaped(Buffer.from(content).toString()) : content),
  };
}

export const processOutput: Output = outputTo({
  writeOut: (text) => void process.stdout.write(text),
  writeErr: (text) => void process.stderr.write(text),
  // Not `process.stdout.isTTY`, which would open the stream in every thread that loads this module.
  outIsTerminal: isatty(1),
});

/** A mark consists of Unicode's 32 noncharacters, so that redaction finds no secret in it. */
const FIRST_NONCHARACTER = 0xfdd0;
const NONCHARACTERS = 32;
const MARK_CHARACTERS = 16;

/** The mark of each sequence. */
const marks = new Map<string, string>();

/**
 * Returns a mark that `escaped` replaces with the sequence. The sequence must be a constant of the program, such as a
 * colour.
 */
export function control(sequence: string): string {
  const mark = marks.get(sequence) ?? randomMark();
  marks.set(sequence, mark);
  return mark;
}

function randomMark(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(MARK_CHARACTERS));
  return String.fromCharCode(...Array.from(bytes, (byte) => FIRST_NONCHARACTER + (byte % NONCHARACTERS)));
}

/** Escapes control characters, and then inserts the sequences from `control`. */
export function escaped(text: string): string {
  let result = escapeControls(text);
  for (const [sequence, mark] of marks) result = result.replaceAll(mark, sequence);
  return result;
}

/** The text as it appears in a cell: on one line, and with its escapes, which take up columns. */
export function printable(text: string): string {
  return escapeControls(text.replace(/[\t\r\n]+/g, " "));
}

export interface TerminalSize {
  readonly columns: number;
  readonly rows: number;
}

const DEFAULT_SIZE: TerminalSize = { columns: 80, rows: 24 };

/** A serial console, or `ssh -tt` in a script, reports a size of 0. */
export function terminalSize({ columns, rows }: Partial<TerminalSize> = process.stdout): TerminalSize {
  return { columns: columns || DEFAULT_SIZE.columns, rows: rows || DEFAULT_SIZE.rows };
}
