// What an import says of each line of a file, and the errors that stop it.

import { EXIT } from "../../os/errors.ts";
import { CliFailure } from "../failure.ts";

/** What became of a line. */
export type Verdict = "taken" | "changed" | "stays" | "unneeded" | "unsupported";

/** One line of the report. */
export interface Finding {
  /** From 1 on; missing when the file says nothing about it, and a default counts. */
  readonly line?: number;
  /** The line as it is in the file, without secrets. */
  readonly text: string;
  readonly verdict: Verdict;
  /** What follows, and what to do. */
  readonly says: string;
}

/** The part of a finding that follows from a key. */
export type Answer = Pick<Finding, "verdict" | "says">;

export const taken = (says: string): Answer => ({ verdict: "taken", says });
export const changed = (says: string): Answer => ({ verdict: "changed", says });
/** The other program goes on with it. */
export const stays = (says: string): Answer => ({ verdict: "stays", says });
export const unneeded = (says: string): Answer => ({ verdict: "unneeded", says });
export const unsupported = (says: string): Answer => ({ verdict: "unsupported", says });

/** What comes out of a file. */
export interface Imported {
  readonly findings: readonly Finding[];
  /** What the file does not say and the result needs; nothing is written then. */
  readonly gaps: readonly string[];
  /** The text of the file to write. */
  readonly content: string;
  /** What the text is, for the last lines of the report. */
  readonly summary: string;
  /** What to do next, one step each. */
  readonly steps: readonly string[];
}

/** A line that stops the import: what follows from the others would be wrong. */
export function brokenLine(line: number, says: string): CliFailure {
  return new CliFailure("import-invalid", EXIT.data, `line ${line}: ${says} Nothing was written.`);
}

const WORDS: Readonly<Record<Verdict, string>> = {
  taken: "taken over",
  changed: "changed",
  stays: "stays",
  unneeded: "not needed",
  unsupported: "not supported",
};

const VERDICT_WIDTH = Math.max(...Object.values(WORDS).map((word) => word.length));
/** Longer lines of the file are cut in the report. */
const MAX_TEXT = 60;

/** One line for people. */
export function findingText({ line, text, verdict, says }: Finding): string {
  const place = line === undefined ? "default " : `line ${`${line}`.padEnd(3)}`;
  const shown = text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT - 3)}...` : text;
  return `${place} ${WORDS[verdict].padEnd(VERDICT_WIDTH)}  ${shown}  ->  ${says}`;
}
