// Reads the cluster status without the CIB, which in a large cluster is more than ten times as long.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterStatus } from "../model/status/schema.ts";
import { hasCode } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { QUERY_TIMEOUT_MS } from "./timeouts.ts";

/** A quiet cluster of usual size is assessed within half of this. */
const ASSESSMENT_WAIT_MS = 3_000;
const ASSESSMENT_POLL_MS = 250;

/** Has no events: `subscribe` delivers those. */
export async function readStatus(connection: Connection, timeoutMs = QUERY_TIMEOUT_MS): Promise<ClusterStatus> {
  try {
    const status = await connection.call("overview", {}, { timeoutMs });
    if (status.reportedProblems !== undefined || status.problems.length + status.leftBehind.length === 0) return status;
  } catch (error) {
    if (!hasCode(error, "node-too-old")) throw error;
  }

  // After a package upgrade, an older node is still running. Its overview has problems and overrides only as text.
  const { statusOfReport } = await import("../advice/status/status-of-report.ts");
  return statusOfReport(await connection.call("status", {}, { timeoutMs }));
}

/**
 * Waits a moment for an assessment that is due, so that a change does not hide a fault from the check that follows it.
 */
export async function withAssessment(connection: Connection, first: ClusterStatus): Promise<ClusterStatus> {
  const untilMs = performance.now() + ASSESSMENT_WAIT_MS;
  let status = first;
  while (status.readiness?.isCurrent === false && performance.now() < untilMs) {
    await sleep(ASSESSMENT_POLL_MS);
    status = await readStatus(connection);
  }
  return status;
}
