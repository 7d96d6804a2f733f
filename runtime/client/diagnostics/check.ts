// Rates the cluster status for monitoring systems.

import { problemsOf } from "../../advice/checks/status.ts";
import { merged, type Problem, problemLine } from "../../advice/problem.ts";
import { silentSlots } from "../../advice/status/check.ts";
import { problem } from "../../advice/table.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { Connection } from "../connection.ts";
import { readStatus, withAssessment } from "../read-status.ts";

/** Monitoring systems give a check 10 seconds or more. */
const CHECK_TIMEOUT_MS = 8_000;

export interface StatusCheck {
  readonly status: ClusterStatus;
  /** Most severe first. */
  readonly problems: readonly Problem[];
  /** The problems above level 0, each as one line. Level 1 is WARNING, and 2 is CRITICAL. */
  readonly findings: readonly { readonly level: 1 | 2; readonly text: string }[];
}

export async function checkStatus(connection: Connection): Promise<StatusCheck> {
  const first = await readStatus(connection, CHECK_TIMEOUT_MS);
  // The cluster's assessment of whether each service could fail over may lag behind a change. Wait for it only if
  // nothing else is wrong, because it can only turn OK into WARNING.
  const status = problemsOf(first).length === 0 ? await withAssessment(connection, first) : first;
  const problems = problemsOf(status);
  if (problems.length === 0 && status.readiness?.isFirst) return checkOf(status, [problem("not-assessed")]);
  if (problems[0]?.level === 2 || silentSlots(status).length === 0) return checkOf(status, problems);

  // A node lacks a replica, and only the scheduler knows whether one belongs there. The scheduler and the whole CIB are
  // costly, so they are loaded only in this case.
  const { dueReplicas } = await import("../../advice/checks/due-replicas.ts");
  const { statusOfReport } = await import("../../advice/status/status-of-report.ts");
  const report = await connection.call("status", {}, { timeoutMs: CHECK_TIMEOUT_MS });
  const current = statusOfReport(report);
  return checkOf(current, merged(problemsOf(current), dueReplicas(report.cib, current)));
}

export function checkOf(status: ClusterStatus, problems: readonly Problem[] = problemsOf(status)): StatusCheck {
  const findings = problems.flatMap((found) =>
    found.level === 0 ? [] : { level: found.level, text: problemLine(found) },
  );
  return { status, problems, findings };
}
