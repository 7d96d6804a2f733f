// Asks the members for what only each of them knows about a failover.

import { hasCode } from "../../os/errors.ts";
import type { Observation } from "../../protocol/peer/readiness.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/** Empty if the connected node runs an earlier release. */
export async function observationsOf(connection: Connection): Promise<readonly Observation[]> {
  try {
    return (await connection.call("observations", {}, { timeoutMs: QUERY_TIMEOUT_MS })).observations;
  } catch (error) {
    if (hasCode(error, "node-too-old")) return [];
    throw error;
  }
}
