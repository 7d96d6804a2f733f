// Asks the members for what only each of them knows about a failover.

import type { Observation } from "../../protocol/peer/readiness.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

export async function observationsOf(connection: Connection): Promise<readonly Observation[]> {
  return (await connection.call("observations", {}, { timeoutMs: QUERY_TIMEOUT_MS })).observations;
}
