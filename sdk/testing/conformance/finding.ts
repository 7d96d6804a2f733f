// Findings of the conformance kit: the violated rule, its reason, the observation and the source location.

/** A conformance rule. */
export interface Rule {
  /** The requirement. */
  readonly law: string;
  /** The consequence of a violation in a cluster. */
  readonly why: string;
}

/** A rule, with what the kit needs for its verdict. */
export interface KitRule extends Rule {
  /** The rule needs no injected fault, so it counts as checked whenever its scenario ends. */
  readonly faultless?: true;
  /** A clause that says why the rule was not checked, for a scenario whose fault never reached the plugin. */
  readonly unreached?: string;
}

/** A violation of a rule. */
export interface Finding extends Rule {
  /** Id of the rule. */
  readonly rule: string;
  /** The observed behavior. */
  readonly seen: string;
  /** `FILE:LINE:COLUMN` in the plugin, if known. */
  readonly at?: string;
}

/** Leads to a source location: an error by its stack trace, or a function by its definition. */
export type Origin = Error | PluginFunction | undefined;

/** Ends a scenario because the plugin has violated a rule. */
export class Violation extends Error {
  override readonly name = "Broken";
  readonly rule: string;
  readonly seen: string;
  /** Candidates for the source location. The first that leads into the plugin is used. */
  readonly origins: readonly Origin[];

  constructor(rule: string, seen: string, ...origins: readonly Origin[]) {
    super(`${rule}: ${seen}`);
    this.rule = rule;
    this.seen = seen;
    this.origins = origins;
  }

  withHint(hint: string): Violation {
    return new Violation(this.rule, `${this.seen.replace(/\.$/, "")}. ${hint}`, ...this.origins);
  }
}

/** Ends a scenario that the fake world cannot model. The message is the reason, and says what to add. */
export class NotChecked extends Error {
  override readonly name = "NotChecked";
}

/**
 * Ends a scenario in which the plugin has probably made a mistake, but may have a reason. The rule counts as not
 * checked.
 */
export class Advice extends Error {
  override readonly name = "Advice";
}

export type PluginFunction = (...args: never[]) => unknown;

export function formatFinding({ rule, law, why, seen, at }: Finding): string {
  const lines = [
    `${rule}: ${law}`,
    `  seen: ${seen}`,
    ...(at === undefined ? [] : [`  at:   ${at}`]),
    `  why:  ${why}`,
  ];
  return lines.join("\n");
}
