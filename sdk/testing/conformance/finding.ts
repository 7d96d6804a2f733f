// What a check has found: which rule is broken, why the rule is there, what was seen, and where it stands in the author's file.

/** One rule, as authors read it. */
export interface Rule {
  /** What must hold. */
  readonly law: string;
  /** What happens in a cluster when it does not. */
  readonly why: string;
}

/** A rule that a plugin breaks. */
export interface Finding extends Rule {
  /** Id of the rule. */
  readonly rule: string;
  /** What the plugin did. */
  readonly seen: string;
  /** `FILE:LINE:COLUMN` in the author's file, where it is known. */
  readonly at?: string;
}

/** Ends a scenario: the plugin has broken a rule. */
export class Broken extends Error {
  override readonly name = "Broken";
  readonly rule: string;
  /** What the plugin did. */
  readonly seen: string;
  /** Where: an error that was made there. */
  readonly trace: Error | undefined;
  /** Of the function that was called, where no trace leads into the author's file. */
  readonly work: Work | undefined;

  constructor(rule: string, seen: string, where: { readonly trace?: Error; readonly work?: Work } = {}) {
    super(`${rule}: ${seen}`);
    this.rule = rule;
    this.seen = seen;
    this.trace = where.trace;
    this.work = where.work;
  }
}

/** Ends a scenario that the author's world cannot play. The report passes the message on as advice: what is missing, and what to add. */
export class NotChecked extends Error {
  override readonly name = "NotChecked";
}

/** A function of a plugin. */
export type Work = (...args: never[]) => unknown;

/** The finding as people read it. */
export function textOf({ rule, law, why, seen, at }: Finding): string {
  const lines = [
    `${rule}: ${law}`,
    `  seen: ${seen}`,
    ...(at === undefined ? [] : [`  at:   ${at}`]),
    `  why:  ${why}`,
  ];
  return lines.join("\n");
}
