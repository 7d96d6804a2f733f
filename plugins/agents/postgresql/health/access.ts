// Finds what keeps clients from a server that answers the agent, which uses the Unix socket and a reserved connection.

import { LOOPBACK, whyUnreachable } from "../../shared/reachability.ts";
import { addressOf } from "../../shared/replication/parameters.ts";
import { readPeers } from "../../shared/replication/peers.ts";
import type { Ctx } from "../parameters.ts";
import type { Reading } from "../reading.ts";

const REMEDY = "Set listen_addresses = '*' on all nodes, and restart the resource.";

export async function accessProblem(ctx: Ctx, reading: Reading): Promise<string | undefined> {
  if (reading.isPrimary && reading.clients >= reading.maxClients)
    return `New clients are refused, because all ${reading.maxClients} connections are in use. Close some, or raise max_connections.`;

  const { listenAddresses: setting, isPrimary } = reading;
  if (setting.includes("*")) return undefined;

  const { addresses, port } = ctx.params;
  const hasPeers = !LOOPBACK.test(addressOf(addresses, ctx.node)) && (await readPeers(ctx)).length > 0;
  const problem = await whyUnreachable(ctx, { port, setting, hasPeers, isReplica: !isPrimary });
  return problem && `${problem} ${REMEDY}`;
}

/**
 * Whether no other machine can connect to this primary. Not listening on a virtual IP is no outage by itself, because a
 * pooler may listen there; so this checks it like a standby.
 */
export async function isCutOffPrimary(ctx: Ctx, reading: Reading): Promise<boolean> {
  return reading.isPrimary && (await accessProblem(ctx, { ...reading, isPrimary: false })) !== undefined;
}
