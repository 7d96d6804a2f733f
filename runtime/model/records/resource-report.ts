// The latest report of a monitor (`ResourceReport` of the SDK), as a transient node attribute: every node can read it.

import type { FailoverReport } from "../../../sdk/failover-report.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { baseId } from "../cib/resources.ts";
import { DOUBT_TEXTS } from "../history/doubts.ts";
import { oneLine } from "../one-line.ts";
import { tryParseJson } from "../values/text.ts";

export const REPORT_PREFIX = "systole-report-";
/** The attribute with a node's vetoes against a switchover. See runtime/advice/standbys/vetoes.ts. */
export const VETOES_ATTRIBUTE = "systole-vetoes";

/**
 * - `unstartable`: the instance would not survive a restart.
 * - `wrong-secret`: that is because a secret has changed, and its new value does not work.
 * - `failed-reload`: its last reload has failed.
 * - `uncallable`: its agent cannot be called, so it is not monitored.
 * - `failed-job`: it is a timer, and its job has failed.
 */
export const DEGRADATION_CAUSES = ["unstartable", "wrong-secret", "failed-reload", "uncallable", "failed-job"] as const;
export type DegradationCause = (typeof DEGRADATION_CAUSES)[number];

export interface Report {
  readonly degraded?: string;
  /** The causes of `degraded` on which the cluster acts. Read it with `isDegradedBy`. */
  readonly degradedBy?: readonly DegradationCause[];
  readonly unavailable?: string;
  readonly warning?: string;
  readonly detail?: string;
  readonly figures?: Readonly<Record<string, number>>;
  readonly failover?: FailoverReport;
  /** The monitor cannot tell, and `degraded` says why. */
  readonly assumed?: true;
}

/** Begins the `degraded` of an unstartable instance. Never reword it: agents state that cause with these words. */
export const UNSTARTABLE = "It cannot be started here again:";

/** The words for each cause in `degraded`. Nodes below `FEATURES.degradationCauses` read and write only these. */
export const CAUSE_TEXTS: Readonly<Record<DegradationCause, string>> = {
  unstartable: UNSTARTABLE,
  "wrong-secret": "its agent finds it only with the former value of",
  "failed-reload": "Reload failed, and the service keeps running",
  uncallable: DOUBT_TEXTS.uncallable,
  "failed-job": ".service has not succeeded since",
};

export function isDegradedBy(report: Pick<Report, "degraded" | "degradedBy">, cause: DegradationCause): boolean {
  const { degraded = "", degradedBy } = report;
  return degradedBy?.includes(cause) ?? degraded.includes(CAUSE_TEXTS[cause]);
}

/** Puts `text` before the reason that the report has already, and adds the causes. */
export function withDegradation(report: Report | undefined, text: string, ...causes: DegradationCause[]): Report {
  const degradedBy = [...new Set([...causes, ...(report?.degradedBy ?? [])])];
  return { ...report, degraded: `${text} ${report?.degraded ?? ""}`.trim(), degradedBy };
}

/** Adds the cause that an agent has stated in words. */
export function withStatedCause(report: Report): Report {
  const stated = (["unstartable", "failed-job"] as const).filter((one) => report.degraded?.includes(CAUSE_TEXTS[one]));
  return stated.length > 0 ? { ...report, degradedBy: stated } : report;
}

/** The name of the attribute with a resource's report. The instances of a clone share one name. */
export function reportAttribute(resource: string): string {
  return `${REPORT_PREFIX}${baseId(resource)}`;
}

/** Null for an empty report, which removes the attribute. */
export function reportText(report: Report): string | null {
  const { degraded, unavailable, warning, detail, figures, failover, assumed } = report;
  // Even an empty list is written, because a reader falls back on the text without one.
  const degradedBy = degraded === undefined ? undefined : (report.degradedBy ?? []);
  const text = JSON.stringify({ degraded, degradedBy, unavailable, warning, detail, figures, failover, assumed });
  return text === "{}" ? null : text;
}

const MAX_FIGURES = 16;
export const MAX_DETAIL_CHARACTERS = 120;
const FIGURE_NAME = /^[a-z][A-Za-z0-9]{0,63}$/;

/** Anyone can set an attribute, so malformed members are dropped. */
export function readReport(text: string | undefined): Omit<Report, "failover"> {
  const parsed = text === undefined ? undefined : tryParseJson(text);
  if (!isRecord(parsed)) return {};
  const { degraded, degradedBy, unavailable, warning, detail, figures, assumed } = parsed;
  const numbers = Object.entries(isRecord(figures) ? figures : {})
    .filter((entry): entry is [string, number] => FIGURE_NAME.test(entry[0]) && Number.isFinite(entry[1]))
    .slice(0, MAX_FIGURES);
  return given({
    degraded: typeof degraded === "string" ? oneLine(degraded) : undefined,
    degradedBy: Array.isArray(degradedBy)
      ? DEGRADATION_CAUSES.filter((cause) => degradedBy.includes(cause))
      : undefined,
    unavailable: typeof unavailable === "string" ? oneLine(unavailable) : undefined,
    warning: typeof warning === "string" ? oneLine(warning) : undefined,
    detail: typeof detail === "string" ? oneLine(detail, MAX_DETAIL_CHARACTERS) || undefined : undefined,
    figures: numbers.length === 0 ? undefined : Object.fromEntries(numbers),
    assumed: assumed === true || undefined,
  });
}
