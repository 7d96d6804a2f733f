// Decides what counts as a catch: only a kit's verdict that a rule is violated.

import Type, { type Static } from "typebox";
import { Value } from "typebox/value";
import { Verdict } from "../../../runtime/authoring/verdict.ts";
import { tryOrUndefined } from "../../../runtime/os/best-effort.ts";

export type Kit = "quick" | "real";

export const Outcome = Type.Union([
  Type.Object({ is: Type.Literal("passed") }),
  Type.Object({ is: Type.Literal("caught"), rules: Type.Array(Type.String()), detail: Type.String() }),
  Type.Object({ is: Type.Literal("inconclusive"), detail: Type.String() }),
]);
export type Outcome = Static<typeof Outcome>;

const Output = Type.Object({
  reports: Type.Array(Type.Object({ verdicts: Type.Array(Verdict), needs: Type.Optional(Type.String()) })),
});

/** The kit also reports this rule for a plugin that does not compile, or whose sandbox does not start. */
const LOAD_RULE = "is-well-defined";

/** `text`: the output of `systole conform --json`, or why there is none. */
export function outcomeOf(text: string): Outcome {
  const output: unknown = tryOrUndefined(() => JSON.parse(text));
  if (!Value.Check(Output, output)) return { is: "inconclusive", detail: text.trim() };

  const verdicts = output.reports.flatMap((report) => report.verdicts);
  const findings = verdicts.flatMap((verdict) => (verdict.is === "broken" ? [verdict.finding] : []));
  const rules = [...new Set(findings.map(({ rule }) => rule))];
  const detail = findings.map(({ rule, seen }) => `${rule}: ${seen}`).join("; ");
  if (rules.includes(LOAD_RULE)) return { is: "inconclusive", detail };
  if (rules.length > 0) return { is: "caught", rules, detail };

  const hasRun = verdicts.some(({ is }) => is === "kept") && output.reports.every(({ needs }) => needs === undefined);
  return hasRun ? { is: "passed" } : { is: "inconclusive", detail: "the rules were not checked" };
}

/** A busy machine can violate a rule in real time, so a catch counts only if a second run repeats it. */
export async function confirmedOutcome(run: () => Promise<Outcome>): Promise<Outcome> {
  const first = await run();
  if (first.is !== "caught") return first;

  const second = await run();
  if (second.is !== "caught") return second;

  const rules = second.rules.filter((rule) => first.rules.includes(rule));
  return rules.length > 0 ? { ...second, rules } : { is: "inconclusive", detail: "two runs violated different rules" };
}
