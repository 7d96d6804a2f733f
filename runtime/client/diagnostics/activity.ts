// Reads the status with what the coordinator is doing, on whichever node the connection is.

import { given } from "../../kernel/objects.ts";
import { withOperations } from "../../model/status/operations.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { hasCode } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import { QUERY_TIMEOUT_MS } from "../timeouts.ts";

/** The activity is read first, so that an operation that ends meanwhile is still pending or has its result. */
export async function statusWithActivity(
  connection: Connection,
  readStatus: () => Promise<ClusterStatus>,
): Promise<ClusterStatus> {
  const activity = await readActivity(connection);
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

async function readActivity(connection: Connection) {
  try {
    return (await connection.call("activity", {}, { timeoutMs: QUERY_TIMEOUT_MS })).activity;
  } catch (error) {
    if (hasCode(error, "node-too-old")) return undefined;
    throw error;
  }
}
