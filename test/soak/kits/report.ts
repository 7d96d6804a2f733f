// The listing of a mutant, and the campaign's report.

import { HARMS, type Label } from "./labels.ts";
import type { Outcome } from "./outcome.ts";
import type { Mutant } from "./sample.ts";
import type { Outcomes } from "./trials.ts";

const AIM_PERCENT = 90;

export interface Result {
  readonly mutant: Mutant;
  readonly label: Label | undefined;
  /** Undefined if the plugin does not pass unmutated. */
  readonly outcomes: Outcomes | undefined;
}

/** A heading, and the mutation as a diff. */
export function formatMutant({ id, subject, mutation }: Mutant, contextLines: number): string {
  const { file, source, operator, start, end, replacement } = mutation;
  const before = source.slice(0, start).split("\n");
  const after = source.slice(end).split("\n");
  const linesWith = (text: string) => `${before.at(-1)}${text}${after[0]}`.split("\n");

  return [
    `${id}: ${operator} at ${file}:${before.length}${file === subject.file ? "" : `, as part of ${subject.file}`}`,
    ...before.slice(-1 - contextLines, -1).map((line) => `  ${line}`),
    ...linesWith(source.slice(start, end)).map((line) => `- ${line}`),
    ...linesWith(replacement).map((line) => `+ ${line}`),
    ...after.slice(1, 1 + contextLines).map((line) => `  ${line}`),
  ].join("\n");
}

export function formatOutcome(outcome: Outcome): string {
  if (outcome.is === "passed") return "passed";
  return outcome.is === "caught" ? `violates ${outcome.rules.join(", ")}` : `inconclusive: ${outcome.detail}`;
}

function has({ outcomes = {} }: Result, wanted: Outcome["is"]): boolean {
  return Object.values(outcomes).some(({ is }) => is === wanted);
}

const isCaught = (result: Result): boolean => has(result, "caught");
const isHarmful = ({ label }: Result): boolean => label !== undefined && label.harm !== "none";

/** Rounded down, so that a missed aim does not look met. */
function caughtPercent(results: readonly Result[]): number {
  return Math.floor((100 * results.filter(isCaught).length) / results.length);
}

export function meetsAim(results: readonly Result[]): boolean {
  const harmful = results.filter(isHarmful);
  const isComplete = results.every(({ label, outcomes }) => label !== undefined && outcomes !== undefined);
  return isComplete && (harmful.length === 0 || caughtPercent(harmful) >= AIM_PERCENT);
}

function formatSurvivor({ mutant, label, outcomes = {} }: Result): string {
  return [
    formatMutant(mutant, 0),
    `  harm: ${label === undefined ? "not labelled" : `${label.harm}. ${label.reason}`}`,
    ...Object.entries(outcomes).map(([kit, outcome]) => `  ${kit} kit: ${formatOutcome(outcome)}`),
  ].join("\n");
}

function formatRate(title: string, results: readonly Result[]): string {
  if (results.length === 0) return `${title}: no mutants`;
  const byRealKit = results.filter(({ outcomes }) => outcomes?.real?.is === "caught").length;
  return `${title}: ${results.filter(isCaught).length} of ${results.length} caught (${caughtPercent(results)} %), ${byRealKit} only with the real service`;
}

export function formatReport(results: readonly Result[]): string {
  const judged = results.filter(({ outcomes }) => outcomes !== undefined);
  const survivors = judged.filter((result) => !isCaught(result));
  const names = [...new Set(results.map(({ mutant }) => mutant.subject.name))].sort();
  const rateOf = (title: string, isWanted: (result: Result) => boolean) => formatRate(title, results.filter(isWanted));

  const summary = [
    ...names.map((name) => rateOf(name, ({ mutant }) => mutant.subject.name === name)),
    "",
    ...HARMS.map((harm) => rateOf(harm, ({ label }) => label?.harm === harm)),
    "",
    `Inconclusive, counted as survivors: ${survivors.filter((result) => has(result, "inconclusive")).length}`,
    `Not judged, because the unmutated plugin does not pass: ${results.length - judged.length}`,
    formatRate("All mutants", results),
    rateOf(`Harmful mutants (aim: ${AIM_PERCENT} %)`, isHarmful),
  ];
  const harmfulLast = survivors.toSorted((a, b) => Number(isHarmful(a)) - Number(isHarmful(b)));
  return [`Survivors: ${survivors.length}`, ...harmfulLast.map(formatSurvivor), summary.join("\n")].join("\n\n");
}
