// Rates the cluster status for monitoring systems.

import { type Finding, findingsOf, silentSlots } from "../../advice/status/check.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { Connection } from "../connection.ts";
import { readStatus, withAssessment } from "../read-status.ts";

/** Monitoring systems give a check 10 seconds or more. */
const CHECK_TIMEOUT_MS = 8_000;

export interface StatusCheck {
  readonly status: ClusterStatus;
  /** Most severe first. */
  readonly findings: readonly Finding[];
}

export async function checkStatus(connection: Connection): Promise<StatusCheck> {
  const first = await readStatus(connection, CHECK_TIMEOUT_MS);
  // The assessment can only turn OK into WARNING.
  const status = findingsOf(first).length === 0 ? await withAssessment(connection, first) : first;
  const findings = findingsOf(status);
  if (findings[0]?.level === 2 || silentSlots(status).length === 0) return { status, findings };
  // The whole CIB and the scheduler are costly, and most checks need neither.
  const { dueReplicas } = await import("../../advice/checks/due-replicas.ts");
  const { statusOfReport } = await import("../../advice/status/status-of-report.ts");
  const report = await connection.call("status", {}, { timeoutMs: CHECK_TIMEOUT_MS });
  const current = statusOfReport(report);
  return { status: current, findings: [...findingsOf(current), ...dueReplicas(report.cib, current)] };
}
