// The sentences that say what the readiness verdict rests on: comparisons of files, and proofs. A proof is a successful
// drill, a test move of a service to a standby. The status, `what-if`, `doctor` and the console share these sentences.

import { groupBy } from "../../kernel/objects.ts";
import type { StyledText } from "../../model/status/format.ts";
import type { Evidence } from "../../model/status/readiness-schema.ts";
import { abridged, counted } from "../../model/values/wording.ts";

const MAX_NAMES = 8;
/** The most lines that are shown of the proofs, and again of the differences. */
const MAX_LINES = 6;
const AGE_UNITS = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
] as const;

type Proof = Evidence["proofs"][number];

/** How long the service did not answer in a drill, and how that was checked. */
export function checkText({ gapMs, isConnectOnly }: Pick<Proof, "gapMs" | "isConnectOnly">): string {
  if (gapMs === undefined) return "without a check";
  return `${(gapMs / 1_000).toFixed(1)} s${isConnectOnly ? ", by a TCP connect only" : ""}`;
}

/** "proven on n2, 3 days ago, 0.4 s" */
function proofText({ node, epochMs, ...check }: Proof, nowEpochMs: number): string {
  const ageMs = nowEpochMs - epochMs;
  const unit = AGE_UNITS.find(([, unitMs]) => ageMs >= unitMs);
  const age = unit === undefined ? "just now" : `${counted(Math.floor(ageMs / unit[1]), unit[0])} ago`;
  return `proven on ${node}, ${age}, ${checkText(check)}`;
}

/** Resources that were drilled together share a line. */
function proofTexts({ proofs }: Evidence, nowEpochMs: number): string[] {
  const byResource = [...groupBy(proofs, ({ resource }) => resource)];
  const byText = groupBy(byResource, ([, group]) => group.map((proof) => proofText(proof, nowEpochMs)).join("; "));
  const texts = [...byText].map(([text, group]) => {
    const names = group.map(([resource]) => resource);
    return `${abridged(names, MAX_NAMES)}: ${text}.`;
  });
  return texts.length > MAX_LINES
    ? [...texts.slice(0, MAX_LINES), '"systole what-if --json" lists all proofs.']
    : texts;
}

export function differenceTexts(evidence: Evidence | undefined): string[] {
  const texts = (evidence?.differences ?? []).slice(0, MAX_LINES).map(({ resource, text }) => `${resource}: ${text}`);
  return texts.length === 0 ? [] : [...texts, '"systole compare" shows all differences, and can accept them.'];
}

export function evidenceLines(evidence: Evidence | undefined, nowEpochMs: number): StyledText[] {
  if (evidence === undefined) return [];

  const { compared } = evidence;
  const equal = compared.length === 0 ? [] : [`Compared: the files of ${abridged(compared, MAX_NAMES)} match.`];
  return [
    ...[...equal, ...proofTexts(evidence, nowEpochMs)].map((text): StyledText => ({ text, tone: "plain" })),
    ...differenceTexts(evidence).map((text): StyledText => ({ text, tone: "warn" })),
  ];
}
