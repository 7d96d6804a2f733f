// Reads the failover candidates that a primary has published in its report.

import { type FailoverReport, parseFailoverReport } from "../../sdk/failover-report.ts";
import { isRecord } from "../kernel/objects.ts";
import { tryParseJson } from "../model/values/text.ts";

/** `attribute`: the value of a report's node attribute. */
export function reportedFailover(attribute: string | undefined): FailoverReport | undefined {
  const report = tryParseJson(attribute ?? "");
  return isRecord(report) ? parseFailoverReport(report["failover"]) : undefined;
}
