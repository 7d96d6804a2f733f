// Checks that a standby could log in to every other node. A running stream survives a change of the password or of
// pg_hba.conf, so otherwise only the next failover would reveal a refused login.

import { matchesSchema, parseJson, type Static, Type } from "systole/sdk";
import { readPeers } from "../shared/replication/peers.ts";
import type { Ctx } from "./parameters.ts";
import { connectionTo, PING, ping, replicationLoginError } from "./session.ts";

const LOGINS = "logins";
const CHECK_INTERVAL_MS = 60_000;
/** The interval after a refusal. It is shorter, so that a repair shows soon. */
const RETRY_INTERVAL_MS = 5_000;

const Logins = Type.Object({
  checkedMs: Type.Number(),
  /** The nodes that accept connections, but refuse this node's login. */
  refusedBy: Type.Array(Type.String()),
  reason: Type.String(),
});
type Logins = Static<typeof Logins>;

async function refusal(ctx: Ctx, node: string): Promise<{ node: string; reason: string }[]> {
  if ((await ping(ctx, `${connectionTo(ctx, node)} dbname=postgres`)) !== PING.accepting) return [];
  const reason = await replicationLoginError(ctx, node);
  return reason === undefined ? [] : [{ node, reason }];
}

/** The result of the last check, which is repeated when it is due. */
export async function checkLogins(ctx: Ctx): Promise<Logins> {
  const last = parseJson(await ctx.state.get(LOGINS));
  if (matchesSchema(Logins, last)) {
    const intervalMs = last.refusedBy.length === 0 ? CHECK_INTERVAL_MS : RETRY_INTERVAL_MS;
    if (Math.abs(Date.now() - last.checkedMs) < intervalMs) return last;
  }

  const online = (await ctx.cluster.nodes()).filter((node) => node.online).map(({ name }) => name);
  const peers = (await readPeers(ctx)).filter(({ node }) => online.includes(node));
  const refusals = (await Promise.all(peers.map(({ node }) => refusal(ctx, node)))).flat();
  const refusedBy = refusals.map(({ node }) => node);
  const logins = { checkedMs: Date.now(), refusedBy, reason: refusals[0]?.reason ?? "" };
  await ctx.state.set(LOGINS, JSON.stringify(logins), { lazy: true });
  return logins;
}

export function loginProblem({ refusedBy, reason }: Logins): string | undefined {
  if (refusedBy.length === 0) return undefined;
  return `It cannot log in to ${refusedBy.join(", ")}, so replication would stop at the next failover. Check listen_addresses, .pgpass and pg_hba.conf: ${reason}`;
}
