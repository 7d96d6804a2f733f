// Adds to the status what the coordinator is doing at the moment. It works through a connection to any node.

import { given } from "../../kernel/objects.ts";
import { withOperations } from "../../model/status/operations.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/**
 * Reads the activity before the status, so that an operation that ends between the two reads is shown as pending or
 * with its result, and is never missing.
 */
export async function statusWithActivity(
  connection: Connection,
  readStatus: () => Promise<ClusterStatus>,
): Promise<ClusterStatus> {
  const { activity } = await connection.call("activity", {}, { timeoutMs: QUERY_TIMEOUT_MS });
  const status = await readStatus();
  if (activity === undefined) return status;

  const { transition, inFlight, operations } = activity;
  const known = new Set(inFlight.map(({ what }) => what));
  return {
    ...withOperations(status, operations),
    ...given({ transition: transition && { ...transition, moves: [...transition.moves] } }),
    inFlight: [...inFlight, ...status.inFlight.filter(({ what }) => !known.has(what))],
  };
}
