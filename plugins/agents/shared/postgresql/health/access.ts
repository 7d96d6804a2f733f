// Finds what keeps clients from a server that answers the agent, which uses the Unix socket and a reserved connection.

import { addressOf } from "../../replication/parameters.ts";
import { readPeers } from "../../replication/peers.ts";
import type { Ctx } from "../parameters.ts";
import type { Reading } from "../reading.ts";

const LOOPBACK = /^(127\.|::1$|localhost$)/;
const REMEDY = "Set listen_addresses = '*' on all nodes, and restart the resource.";

/** The permanent addresses of the node. One that its interface got after another may be a virtual IP. */
async function nodeAddresses({ run }: Ctx): Promise<{ address: string; isAdded: boolean }[]> {
  const { stdout } = await run("ip", ["-o", "address", "show", "scope", "global"]);
  const rows = [...stdout.matchAll(/^(\d+: \S+ +inet6?) ([^\s/]+)(.*)/gm)];
  const groups = rows.map(([, group]) => group);

  return rows.flatMap(([, group, address = "", flags = ""], index) => {
    // Linux lists the oldest IPv4 address first, and the oldest IPv6 address last.
    const oldest = address.includes(":") ? groups.lastIndexOf(group) : groups.indexOf(group);
    return flags.includes(" dynamic ") ? [] : [{ address, isAdded: index !== oldest }];
  });
}

/** A server binds its addresses only at its start, when a virtual IP is still elsewhere. */
async function listenerProblem(
  ctx: Ctx,
  { listenAddresses, isPrimary, clients }: Reading,
): Promise<string | undefined> {
  const { addresses, port } = ctx.params;
  const configured = listenAddresses.toLowerCase().split(/[\s,]+/);
  if (configured.includes("*")) return undefined;

  const { stdout } = await ctx.run("ss", ["-Hltn", "sport", "=", `:${port}`]);
  const bound = [...stdout.matchAll(/\s\[?(\S+?)\]?:\d+\s/g)].map(([, host = ""]) => host);
  const isLocal = bound.every((host) => LOOPBACK.test(host)) && !LOOPBACK.test(addressOf(addresses, ctx.node));
  if (isLocal && (await readPeers(ctx)).length > 0) return `No other machine can connect to port ${port}. ${REMEDY}`;
  if (!isPrimary) return undefined;

  const isBound = (address: string) =>
    [address, "*", address.includes(":") ? "::" : "0.0.0.0"].some((host) => bound.includes(host));
  const present = await nodeAddresses(ctx);
  // An added address may be another service's, so it counts only if clients show no other way in.
  const isReached = clients > 0 || present.some(({ address, isAdded }) => isAdded && isBound(address));
  const missed = present.find(
    ({ address, isAdded }) => !isBound(address) && (configured.includes(address) || (isAdded && !isReached)),
  );
  return missed && `Clients cannot connect to ${missed.address}, because the server does not listen there. ${REMEDY}`;
}

export async function accessProblem(ctx: Ctx, reading: Reading): Promise<string | undefined> {
  if (reading.isPrimary && reading.clients >= reading.maxClients)
    return `New clients are refused, because all ${reading.maxClients} connections are in use. Close some, or raise max_connections.`;

  // Without iproute2, nothing is known.
  return await listenerProblem(ctx, reading).catch(() => undefined);
}
