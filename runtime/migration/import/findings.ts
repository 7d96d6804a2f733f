// The import report: a verdict for each line of the input, and the errors that abort an import.

import { invalidData, type SystoleError } from "../../os/errors.ts";

/** What became of a line. `VERDICT_LABELS` has the words of the report. */
export type Verdict = "taken" | "changed" | "stays" | "unneeded" | "unsupported";

export interface ImportNote {
  /** The file of the line, such as an included one. Absent for the imported file itself. */
  readonly file?: string;
  /** Counted from 1. Absent for a default that the file does not mention. */
  readonly line?: number;
  /** The line, with secrets redacted. */
  readonly text: string;
  readonly verdict: Verdict;
  /** The consequence, and what to do. */
  readonly says: string;
}

export type Judgement = Pick<ImportNote, "verdict" | "says">;

export const taken = (says: string): Judgement => ({ verdict: "taken", says });
export const changed = (says: string): Judgement => ({ verdict: "changed", says });
/** The setting stays with Corosync or Heartbeat. */
export const stays = (says: string): Judgement => ({ verdict: "stays", says });
export const unneeded = (says: string): Judgement => ({ verdict: "unneeded", says });
export const unsupported = (says: string): Judgement => ({ verdict: "unsupported", says });

export interface Imported {
  readonly findings: readonly ImportNote[];
  /** Required information that is missing. If there is any, nothing is written. */
  readonly gaps: readonly string[];
  /** The text of the output file. */
  readonly content: string;
  /** Describes the output at the end of the report. */
  readonly summary: string;
  /** The next steps for the user. */
  readonly steps: readonly string[];
}

/** An error in one line that aborts the import, because the remaining lines alone would give a wrong result. */
export function lineError(line: number, says: string): SystoleError {
  return invalidData("import-invalid", `line ${line}: ${says} Nothing was written.`);
}

const VERDICT_LABELS: Readonly<Record<Verdict, string>> = {
  taken: "taken over",
  changed: "changed",
  stays: "stays",
  unneeded: "not needed",
  unsupported: "not supported",
};

const VERDICT_WIDTH = Math.max(...Object.values(VERDICT_LABELS).map((word) => word.length));
/** Longer input lines are truncated in the report. */
const MAX_TEXT = 60;

/** The report, with a heading wherever the lines of another file begin. */
export function reportLines(findings: readonly ImportNote[]): string[] {
  return findings.flatMap((finding, at) => {
    const { file } = finding;
    const isNewFile = file !== undefined && file !== findings[at - 1]?.file;
    return [...(isNewFile ? [`In ${file}:`] : []), findingText(finding)];
  });
}

export function findingText({ line, text, verdict, says }: ImportNote): string {
  const place = line === undefined ? "default " : `line ${`${line}`.padEnd(3)}`;
  const shown = text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT - 3)}...` : text;
  return `${place} ${VERDICT_LABELS[verdict].padEnd(VERDICT_WIDTH)}  ${shown}  ->  ${says}`;
}
