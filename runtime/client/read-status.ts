// Reads the cluster status without the CIB, which in a large cluster is more than ten times as long.

import { setTimeout as sleep } from "node:timers/promises";
import type { ClusterStatus } from "../model/status/schema.ts";
import type { Connection } from "./connection.ts";
import { QUERY_TIMEOUT_MS } from "./timeouts.ts";

/** How long to wait for the assessment. A quiet cluster of usual size is assessed within half of this time. */
const ASSESSMENT_WAIT_MS = 3_000;
const ASSESSMENT_POLL_MS = 250;

/** The cluster's status, without events: `subscribe` delivers those. */
export function readStatus(connection: Connection, timeoutMs = QUERY_TIMEOUT_MS): Promise<ClusterStatus> {
  return connection.call("overview", {}, { timeoutMs });
}

/**
 * Waits a moment until the cluster's assessment is current. Otherwise a check right after a change would miss the
 * problems that the assessment finds.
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
