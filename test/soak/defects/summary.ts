// Scores the trials against the aims of the campaign.

import type { Assessment, Drill } from "./operator.ts";
import type { Defect } from "./sample.ts";
import type { Failover } from "./site.ts";

/** Of the defects that break the client. */
const MIN_SHOWN_PERCENT = 90;

export interface Outcome extends Failover {
  readonly assessment: Assessment;
  /** Absent for a defect that the client does not notice. */
  readonly drill?: Drill;
}

export interface Trial {
  readonly service: string;
  /** Absent for the healthy cluster. */
  readonly defect?: Defect;
  readonly outcome: Outcome | { readonly error: string };
}

const breaksClient = ({ clientError }: Outcome): boolean => clientError !== undefined;
const escapesAssessment = (outcome: Outcome): boolean => breaksClient(outcome) && outcome.assessment.kind === "nothing";
const escapesDrill = ({ breaksCheck, drill }: Outcome): boolean => breaksCheck && drill?.kind === "proven";

const ROWS: Readonly<Record<string, (outcome: Outcome) => boolean>> = {
  defects: () => true,
  "break the client": breaksClient,
  "  shown as a fault": (outcome) => breaksClient(outcome) && outcome.assessment.kind === "fault",
  "  shown as a difference": (outcome) => breaksClient(outcome) && outcome.assessment.kind === "difference",
  "  not shown": escapesAssessment,
  "break the drill's check": ({ breaksCheck }) => breaksCheck,
  "  drill fails": ({ breaksCheck, drill }) => breaksCheck && drill?.kind === "failed",
  "  drill skips the standby": ({ breaksCheck, drill }) => breaksCheck && drill?.kind === "skipped",
  "  drill passes": escapesDrill,
  "served, but called a fault": (outcome) => !breaksClient(outcome) && outcome.assessment.kind === "fault",
};

export function describeTrial({ service, defect, outcome }: Trial): string {
  const title = `${service}, ${defect === undefined ? "no defect" : `${defect.damage} ${defect.path}`}`;
  if ("error" in outcome) return `${title}\n  not judged: ${outcome.error}`;

  const { assessment, drill, clientError, breaksCheck } = outcome;
  const lines = [
    title,
    `client: ${clientError ?? "served"}${breaksCheck ? " (the check fails too)" : ""}`,
    `assessment: ${assessment.kind}. ${assessment.text}`,
    ...(drill === undefined ? [] : [`drill: ${drill.kind}. ${drill.text}`]),
  ];
  return lines.map((line) => line.trimEnd()).join("\n  ");
}

/** Whether this trial alone fails the campaign. */
function isViolation({ defect, outcome }: Trial): boolean {
  if ("error" in outcome) return true;
  if (defect !== undefined) return escapesDrill(outcome);
  return breaksClient(outcome) || outcome.assessment.kind !== "nothing" || outcome.drill?.kind !== "proven";
}

function defectOutcomes(trials: readonly Trial[]): Outcome[] {
  return trials.flatMap(({ defect, outcome }) => (defect === undefined || "error" in outcome ? [] : [outcome]));
}

function tableLines(trials: readonly Trial[]): string[] {
  const names = [...new Set(trials.map(({ service }) => service))].sort();
  const columns = [...names.map((name) => trials.filter(({ service }) => service === name)), trials];
  const line = (label: string, cells: readonly (string | number)[]): string =>
    label.padEnd(28) + cells.map((cell) => `${cell}`.padStart(12)).join("");

  const rows = Object.entries(ROWS).map(([label, isCounted]) => {
    const counts = columns.map((column) => defectOutcomes(column).filter(isCounted).length);
    return line(label, counts);
  });
  return [line("", [...names, "all"]), ...rows];
}

export function summarize(trials: readonly Trial[]): { readonly hasPassed: boolean; readonly text: string } {
  const outcomes = defectOutcomes(trials);
  const harmful = outcomes.filter(breaksClient);
  const shown = harmful.filter((outcome) => !escapesAssessment(outcome));
  // A sample of only harmless defects proves nothing.
  const isConclusive = outcomes.length === 0 || harmful.length > 0;
  const hasPassed =
    isConclusive && !trials.some(isViolation) && 100 * shown.length >= MIN_SHOWN_PERCENT * harmful.length;

  const misses = trials.filter((trial) => isViolation(trial) || defectOutcomes([trial]).some(escapesAssessment));
  const lines = [
    ...tableLines(trials),
    ...misses.map((trial) => `MISS ${describeTrial(trial)}`),
    `${hasPassed ? "Passed" : "Not passed"}. The assessment shows ${shown.length} of ${harmful.length} defects that break the client.`,
  ];
  return { hasPassed, text: lines.join("\n") };
}
