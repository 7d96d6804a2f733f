// Formats the results of an exploration: the outcomes of the steps, and the findings by class.

import { groupBy } from "../../../runtime/kernel/objects.ts";
import type { Finding, Results } from "./explorer.ts";
import { formatSequence, ORIGINS, STEP_KINDS } from "./sequence.ts";

const OUTCOMES = ["done", "refused", "impossible"];
const TOTALS = [
  "sequences",
  "redundant",
  "failed before the upgrade",
  "repairs",
  "acknowledged changes",
  "checks of the next loss",
];
/** Findings are of one class if their texts begin alike, apart from names and numbers. */
const CLASS_CHARACTERS = 100;
const MAX_FURTHER_EXAMPLES = 5;

function classOf({ check, text }: Finding): string {
  return `${check} ${text.replace(/(n|change-)?\d+(, (n|change-)\d+)*/g, "#").slice(0, CLASS_CHARACTERS)}`;
}

function byLength({ sequence: a }: Finding, { sequence: b }: Finding): number {
  const byOrigin = ORIGINS.indexOf(a.origin) - ORIGINS.indexOf(b.origin);
  return a.steps.length - b.steps.length || byOrigin || formatSequence(a).localeCompare(formatSequence(b));
}

function classLines(findings: readonly Finding[], listsAll: boolean): string[] {
  const [shortest] = findings;
  if (shortest === undefined) return [];

  const [example, ...others] = new Set(findings.map(({ sequence }) => formatSequence(sequence)));
  const ending = shortest.ending === undefined ? "" : ` (ending: ${shortest.ending})`;
  return [
    `${findings.length} x ${shortest.check}${ending}: ${shortest.text}`,
    `  npm run soak -- procedures --replay ${example}`,
    ...others.slice(0, listsAll ? undefined : MAX_FURTHER_EXAMPLES).map((sequence) => `  also ${sequence}`),
  ];
}

export function formatResults({ findings, counts }: Results, listsAll: boolean): string {
  const row = (title: string, cells: readonly (string | number)[]) =>
    title.padEnd(11) + cells.map((cell) => `${cell}`.padStart(11)).join("");
  const steps = STEP_KINDS.flatMap((kind) => {
    const cells = OUTCOMES.map((outcome) => counts[`${kind} ${outcome}`] ?? 0);
    return cells.some(Boolean) ? [row(kind, cells)] : [];
  });

  const classes = [...groupBy(findings.toSorted(byLength), classOf).values()];
  const totals = TOTALS.map((key) => `${counts[key] ?? 0} ${key}`).join(", ");
  return [
    row("step", OUTCOMES),
    ...steps,
    ...classes.flatMap((members) => classLines(members, listsAll)),
    `${totals}; ${findings.length} findings in ${classes.length} classes`,
  ].join("\n");
}
