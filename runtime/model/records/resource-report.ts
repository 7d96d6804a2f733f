// The latest report of a monitor (`ResourceReport` of the SDK), as a transient node attribute: every node can read it.

import type { FailoverReport } from "../../../sdk/failover-report.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { baseId } from "../cib/resources.ts";
import { oneLine } from "../one-line.ts";
import { tryParseJson } from "../values/text.ts";

export const REPORT_PREFIX = "systole-report-";
/** The attribute with a node's vetoes against a switchover. See runtime/advice/standbys/vetoes.ts. */
export const VETOES_ATTRIBUTE = "systole-vetoes";

export interface Report {
  readonly degraded?: string;
  readonly unavailable?: string;
  readonly warning?: string;
  readonly detail?: string;
  readonly figures?: Readonly<Record<string, number>>;
  readonly failover?: FailoverReport;
  /** The monitor cannot tell, and `degraded` says why. */
  readonly assumed?: true;
}

/** Begins the `degraded` of an instance that runs, but would not survive a restart. Agents use it too. */
export const UNSTARTABLE = "It cannot be started here again:";
/** Follows UNSTARTABLE if a secret has changed, and its new value does not work. */
export const WRONG_SECRET = "its agent finds it only with the former value of";

/** The name of the attribute with a resource's report. The instances of a clone share one name. */
export function reportAttribute(resource: string): string {
  return `${REPORT_PREFIX}${baseId(resource)}`;
}

/** Null for an empty report, which removes the attribute. */
export function reportText(report: Report): string | null {
  const { degraded, unavailable, warning, detail, figures, failover, assumed } = report;
  const text = JSON.stringify({ degraded, unavailable, warning, detail, figures, failover, assumed });
  return text === "{}" ? null : text;
}

const MAX_FIGURES = 16;
const MAX_DETAIL_CHARACTERS = 120;
const FIGURE_NAME = /^[a-z][A-Za-z0-9]{0,63}$/;

/** Anyone can set an attribute, so malformed members are dropped. */
export function readReport(text: string | undefined): Omit<Report, "failover"> {
  const parsed = text === undefined ? undefined : tryParseJson(text);
  if (!isRecord(parsed)) return {};
  const { degraded, unavailable, warning, detail, figures, assumed } = parsed;
  const numbers = Object.entries(isRecord(figures) ? figures : {})
    .filter((entry): entry is [string, number] => FIGURE_NAME.test(entry[0]) && Number.isFinite(entry[1]))
    .slice(0, MAX_FIGURES);
  return given({
    degraded: typeof degraded === "string" ? oneLine(degraded) : undefined,
    unavailable: typeof unavailable === "string" ? oneLine(unavailable) : undefined,
    warning: typeof warning === "string" ? oneLine(warning) : undefined,
    detail: typeof detail === "string" ? oneLine(detail, MAX_DETAIL_CHARACTERS) || undefined : undefined,
    figures: numbers.length === 0 ? undefined : Object.fromEntries(numbers),
    assumed: assumed === true || undefined,
  });
}
