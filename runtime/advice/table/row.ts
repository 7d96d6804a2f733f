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

/** The text and the subject of a problem. Without `subject`, the resource and the node are the subject. */
export type Wording = Pick<Problem, "title"> & {
  readonly [Member in Exclude<keyof Problem, "code" | "blocks">]?: Problem[Member] | undefined;
};

export interface Rules {
  readonly severity: keyof typeof SEVERITIES;
  /** The description in docs/reference/problems.md. */
  readonly meaning: string;
  /** The problem's code, if the row is a special case of another. Default: the row's key. */
  readonly code?: string;
  /** The procedures that do not begin while the problem exists. */
  readonly blocks?: readonly Procedure[];
  /** `upgrade check` warns of it, although nobody has to act otherwise. */
  readonly concernsUpgrade?: true;
  /** It is also true for a moment during each failover, so `doctor` only notes it until the cluster has settled. */
  readonly isTransient?: true;
  /** A drained node or a restarted replica causes it, so during planned work its alert is marked as planned. */
  readonly followsPlannedWork?: true;
  /** It is about a file, or about the machine that reads it, so `doctor` leaves it out. */
  readonly isOfFile?: true;
  /** The code that the row shares with others in the lists that keep their released codes (`releasedCode`). */
  readonly family?: "machine" | "failover-at-risk";
  /** The member of `doctor --json` that lists it as advice. Default: `mistakes`. */
  readonly list?: "deprecations" | "unused" | "fencingRisks";
}

export interface Row<Facts extends unknown[] = never[]> extends Rules {
  readonly describe: (...facts: Facts) => Wording;
}

export type Section = Record<string, Row>;
export type Names = readonly string[];

/** A wording whose message is the title, followed by the fix. */
export function withFix(title: string, fix?: string): Wording {
  return { title, fix, message: fix ? `${title}. ${fix}` : `${title}.` };
}

/** A `describe` for a problem whose whole message comes from elsewhere: a validation, an event or another node. */
export function quoting(title: string) {
  return (text: string, subject?: string): Wording => ({ title, cause: text, message: text, subject });
}
