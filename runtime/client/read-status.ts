// Reads the cluster status without the CIB, which in a large cluster is more than ten times as long.

import type { ClusterStatus } from "../model/status/schema.ts";
import { hasCode } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { QUERY_TIMEOUT_MS } from "./timeouts.ts";

/** Has no events: `subscribe` delivers those. */
export async function readStatus(connection: Connection, timeoutMs = QUERY_TIMEOUT_MS): Promise<ClusterStatus> {
  try {
    return await connection.call("overview", {}, { timeoutMs });
  } catch (error) {
    if (!hasCode(error, "node-too-old")) throw error;
    // After a package upgrade, the node of the previous release is still running.
    const { statusOfReport } = await import("./status-of-report.ts");
    return statusOfReport(await connection.call("status", {}, { timeoutMs }));
  }
}
