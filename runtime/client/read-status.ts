// Reads the cluster status without the CIB, which in a large cluster is more than ten times as long.

import type { ClusterStatus } from "../model/status/schema.ts";
import { SystoleError } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { statusOfReport } from "./status-of-report.ts";

/** A node answers from memory. By default, its peers give it up after a third of this. */
const TIMEOUT_MS = 10_000;

/** Has no events: `subscribe` delivers those. */
export async function readStatus(connection: Connection, timeoutMs = TIMEOUT_MS): Promise<ClusterStatus> {
  try {
    return await connection.call("overview", {}, { timeoutMs });
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code !== "node-too-old") throw error;
    // After a package upgrade, the node of the previous release is still running.
    return statusOfReport(await connection.call("status", {}, { timeoutMs }));
  }
}
