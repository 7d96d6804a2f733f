// The form of a row in the table of problems, and the wordings that many rows share.

import type { Problem, Procedure } from "../problem.ts";

/** How grave a problem is. docs/reference/problems.md says what each severity does in each view. */
export const SEVERITIES = {
  critical: { level: 2 },
  warning: { level: 1 },
  expected: { level: 1, isBenign: true },
  advice: { level: 0 },
  note: { level: 0, isBenign: true },
} as const satisfies Record<string, Pick<Problem, "level" | "isBenign">>;

/** Without `subject`, the resource and the node are the subject. */
export type Wording = Pick<Problem, "title"> & {
  readonly [Member in Exclude<keyof Problem, "code" | "blocks">]?: Problem[Member] | undefined;
};

export interface Rules {
  readonly severity: keyof typeof SEVERITIES;
  /** For the reference. */
  readonly meaning: string;
  /** Of a row that is a special case of another. Default: the row's key. */
  readonly code?: string;
  readonly blocks?: readonly Procedure[];
  /** `upgrade check` warns of it, although nobody has to act otherwise. */
  readonly concernsUpgrade?: true;
  /** It is also true for a moment during each failover, so `doctor` only notes it until the cluster has settled. */
  readonly isTransient?: true;
  /** A drained node or a restarted replica causes it, so during planned work its alert is marked as planned. */
  readonly followsPlannedWork?: true;
  /** It is about a file, or about the machine that reads it, so `doctor` leaves it out. */
  readonly isOfFile?: true;
  /** Its `releasedCode`, which it shares with other rows. */
  readonly family?: "machine" | "failover-at-risk";
  /** The member of `doctor --json` that lists it as advice. Default: `mistakes`. */
  readonly list?: "deprecations" | "unused" | "fencingRisks";
}

export interface Row<Facts extends unknown[] = never[]> extends Rules {
  readonly describe: (...facts: Facts) => Wording;
}

export type Section = Record<string, Row>;
export type Names = readonly string[];

/** The message is the title and the fix. */
export function withFix(title: string, fix?: string): Wording {
  return { title, fix, message: fix ? `${title}. ${fix}` : `${title}.` };
}

/** The fact is a whole message, which a validation, an event or another node has worded. */
export function quoting(title: string) {
  return (text: string, subject?: string): Wording => ({ title, cause: text, message: text, subject });
}
