// Runs the checks of a plugin and builds the report, which `systole conform` prints and the kits' tests assert.

import { AssertionError } from "node:assert/strict";
import { inspect } from "node:util";
import { Evidence, UNREACHED } from "./evidence.ts";
import {
  Advice,
  type Finding,
  formatFinding,
  type KitRule,
  NotChecked,
  type PluginFunction,
  type Rule,
  Violation,
} from "./finding.ts";
import { CALL_RULES, DEFINITION_RULES } from "./rules.ts";
import { formatLocation, locationOfFunction, locationOfTrace, type SourceLocation } from "./source-location.ts";

/** What the setups of all kits have in common. */
export interface KitSetup {
  /**
   * The edition of the rules to enforce. A violation of a later rule is only a warning, so that an upgrade fails no
   * test. Default: the latest, which is 3. A lower number counts as 3.
   */
  readonly edition?: number;
}

export const LATEST_EDITION = { edition: 3 } as const satisfies KitSetup;

/** The result for one rule: passed, failed or not checked. It passes only if its fault has reached the plugin. */
export type Verdict =
  | { readonly rule: string; readonly is: "kept" }
  | { readonly rule: string; readonly is: "broken"; readonly finding: Finding }
  /** `because`: the reason, or the id of the failed rule that prevented this check. */
  | { readonly rule: string; readonly is: "unchecked"; readonly because: string };

/** The conformance results of a plugin. */
export interface ConformanceReport {
  /** Such as `resource agent my-agent`. */
  readonly plugin: string;
  readonly verdicts: readonly Verdict[];
  /**
   * Probable mistakes that violate no rule, and checks that the fake world was too simple for. Absent if there are
   * none.
   */
  readonly advice?: readonly string[];
  /** Violations of rules after the setup's `edition`. Those count as not checked. Absent if there are none. */
  readonly warnings?: readonly Finding[];
}

/** One scenario for a rule. It rejects if the plugin violates the rule. */
export type Check = readonly [rule: string, prove: () => Promise<void>];

/** After a violation of one of these, further checks would only repeat it or be slow. */
const FATAL_RULES = [
  ...["is-well-defined", "promotion-is-whole", "lets-others-run", "obeys-the-signal", "awaits-its-work"],
  ...["monitor-answers", "start-works", "forgets-nothing", "off-is-seen"],
];

/** For each rule, the rules whose violation would also violate it. */
const PREREQUISITES: Readonly<Record<string, readonly string[]>> = {
  "stops-what-is-left": ["sees-what-is-left", "sees-its-death", "stop-leaves-nothing"],
  "silence-is-not-stopped": ["unseen-is-not-stopped", "errors-are-not-stopped"],
  "unseen-is-not-demoted": ["unseen-is-not-stopped", "promote-works"],
  "start-heeds-its-check": ["sees-errors", "frozen-is-failed"],
  "errors-hide-no-trouble": ["unseen-is-not-stopped", "sees-errors"],
  "preflight-says-ready": ["preflight-changes-nothing"],
  "preflight-sees-a-lack": ["preflight-changes-nothing", "preflight-says-ready"],
  "applies-new-parameters": ["reload-keeps-it-running"],
  "stop-again": ["stop-leaves-nothing"],
  "sees-its-death": ["stop-again"],
  "can-be-cut-off": ["start-again", "stop-leaves-nothing", "stop-again", "sees-its-death"],
  "remembers-nothing-wrong": ["sees-its-death"],
  "ends-in-time": ["stop-leaves-nothing"],
  "stops-a-hung-service": ["stop-leaves-nothing", "ends-in-time"],
  "busy-is-not-failed": ["ends-in-time", "promote-works"],
  "lets-it-save": ["stop-leaves-nothing", "ends-in-time"],
  "stop-needs-no-file": ["stop-leaves-nothing", "ends-in-time"],
  "errors-are-not-stopped": ["unseen-is-not-stopped", "sees-what-is-left"],
  "waits-for-its-daemon": ["ends-in-time"],
  "stops-no-other": ["stopped-at-first", "stop-leaves-nothing"],
  "matches-whole-names": ["stopped-at-first", "stops-no-other", "switches-off", "switches-no-other"],
  "probes-without-software": ["stopped-at-first"],
  "restarts-unpromoted": ["starts-unpromoted", "promote-works", "sees-its-death"],
  "error-is-not-off": ["never-guesses-off", "unreached-is-not-off"],
  "paused-is-not-off": ["never-guesses-off", "switches-off", "off-is-true"],
  "unknown-target-is-not-off": ["never-guesses-off", "unreached-is-not-off", "error-is-not-off"],
  "send-never-throws": ["arrives-whole"],
  "never-the-same-tag": ["one-replaces-it"],
  "nothing-after-the-signal": ["unseen-is-not-stopped", "unreached-is-not-off"],
};

/** Tells a test that it gets stricter rules than it has asked for. */
export function adviceOnEdition({ edition }: KitSetup): string[] {
  if (edition === undefined || edition >= LATEST_EDITION.edition) return [];
  return [`The kit has no edition ${edition}, so it has enforced the latest. Remove \`edition\` from the setup.`];
}

/** Runs all checks. A check fails by throwing Violation or by an assertion; `work` is the default source location. */
export async function runChecks(
  plugin: string,
  rules: Readonly<Record<string, KitRule>>,
  checks: readonly Check[],
  setup: KitSetup & { readonly world?: unknown },
  work?: PluginFunction,
): Promise<ConformanceReport> {
  const all: Readonly<Record<string, KitRule>> = { ...rules, ...CALL_RULES };
  const evidence = new Evidence();
  const broken = new Map<string, Finding>();
  const unchecked = new Map<string, string>();
  const advice = adviceOnEdition(setup);

  /** Why no further scenario can run. */
  let obstacle: string | undefined;

  // Explains a violation that follows a request for which there was no fake. If the author gave a world, the violation
  // stands with a hint, because the plugin may have asked for the wrong thing. Without a world, nothing more is
  // checked.
  const explain = (error: unknown): unknown => {
    const { lack } = evidence;
    if (lack === undefined || !(error instanceof Violation) || error.rule in CALL_RULES) return error;
    if (setup.world !== undefined) return error.withHint(`The fake world lacks ${lack}.`);

    obstacle = `The plugin needs a fake. Give the setup a \`world\` with ${lack}.`;
    return new NotChecked(obstacle);
  };

  // Files the error of a scenario as not checked, or as a violation.
  const judge = (scenario: string, error: unknown): void => {
    const violated = error instanceof Violation ? error.rule : scenario;
    // A single scenario covers all rules of the definition, so its error counts for the rule that it names.
    const rule = scenario in DEFINITION_RULES && violated in DEFINITION_RULES ? violated : scenario;

    if (error instanceof NotChecked || error instanceof Advice) {
      unchecked.set(rule, error.message);
      advice.push(error instanceof Advice ? error.message : `${rule} was not fully checked. ${error.message}`);
    } else {
      const found = toViolation(error, rule, work);
      if (!broken.has(found.rule)) broken.set(found.rule, findingOf(found, all));
      if (found.rule !== rule) unchecked.set(rule, found.rule);
    }
  };

  for (const [rule, runCheck] of checks) {
    const cause = [...FATAL_RULES, ...(PREREQUISITES[rule] ?? [])].find((earlier) => broken.has(earlier)) ?? obstacle;
    if (cause !== undefined) unchecked.set(rule, cause);
    else await evidence.collect(rule, runCheck).catch((error: unknown) => judge(rule, explain(error)));
  }

  if (broken.has("is-well-defined")) unchecked.set("knows-its-members", "is-well-defined");

  const listed = [...Object.keys(DEFINITION_RULES), ...checks.map(([rule]) => rule), ...Object.keys(CALL_RULES)];
  const ids = [...listed, ...evidence.rules, ...broken.keys()];
  const fatal = FATAL_RULES.find((rule) => broken.has(rule));
  const verdicts = [...new Set(ids.filter((rule) => rule in all))].map((rule): Verdict => {
    const finding = broken.get(rule);
    if (finding !== undefined) return { rule, is: "broken", finding };

    const isReached = all[rule]?.faultless === true || evidence.rules.has(rule);
    const because = unchecked.get(rule) ?? (isReached ? undefined : (fatal ?? all[rule]?.unreached ?? UNREACHED));
    return because === undefined ? { rule, is: "kept" } : { rule, is: "unchecked", because };
  });
  return { plugin, verdicts, ...(advice.length === 0 ? {} : { advice }) };
}

/**
 * Turns an error into a violation. If `work` is given, every error is blamed on that plugin function. Otherwise an
 * unexpected error is a bug in the kit or the fake world, and is thrown.
 */
function toViolation(error: unknown, rule: string, work: PluginFunction | undefined): Violation {
  if (error instanceof Violation) return error;
  if (work === undefined) throw error;
  if (!(error instanceof AssertionError))
    return new Violation(rule, `it failed: ${error instanceof Error ? error.message : String(error)}`, work);
  const { generatedMessage, message, actual, expected } = error;
  const show = (value: unknown): string => inspect(value, { breakLength: Number.POSITIVE_INFINITY });
  return new Violation(rule, generatedMessage ? `${show(actual)}, and not ${show(expected)}` : message, work);
}

function findingOf(broken: Violation, rules: Readonly<Record<string, Rule>>): Finding {
  const known = rules[broken.rule];
  if (known === undefined) throw new Error(`there is no rule ${broken.rule}`);
  let place: SourceLocation | undefined;
  for (const origin of broken.origins)
    place ??= typeof origin === "function" ? locationOfFunction(origin) : locationOfTrace(origin);
  return {
    rule: broken.rule,
    law: known.law,
    why: known.why,
    seen: broken.seen,
    ...(place === undefined ? {} : { at: formatLocation(place) }),
  };
}

/** Returns the violations in a report. */
export function findingsIn({ verdicts }: ConformanceReport): Finding[] {
  return verdicts.flatMap((verdict) => (verdict.is === "broken" ? [verdict.finding] : []));
}

/** The error of a failing conformance test. Its message is the finding. */
export class NotConforming extends Error {
  override readonly name = "NotConforming";

  constructor(finding: Finding) {
    super(formatFinding(finding));
    // The message has the location in the plugin. The kit's own stack would not help.
    this.stack = this.message;
  }
}
