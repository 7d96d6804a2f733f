// The latest report of a monitor (`ResourceReport` of the SDK), as a transient node attribute: every node can read it, also one of an earlier release.

import { baseId } from "./cib/resources.ts";

export const REPORT_PREFIX = "systole-report-";

export interface Report {
  readonly degraded?: string;
  readonly detail?: string;
  readonly figures?: Readonly<Record<string, number>>;
}

/** The instances of a clone share one name. */
export function reportAttribute(resource: string): string {
  return `${REPORT_PREFIX}${baseId(resource)}`;
}

/** Null for a report that says nothing: the attribute is removed. */
export function reportText({ degraded, detail, figures }: Report): string | null {
  const text = JSON.stringify({ degraded, detail, figures });
  return text === "{}" ? null : text;
}
