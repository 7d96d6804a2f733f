// The clients of a server: whether they can reach it, and the end of their connections when it is demoted.

import { LOOPBACK, whyUnreachable } from "../shared/reachability.ts";
import { addressOf } from "../shared/replication/parameters.ts";
import { type Condition, readPeers } from "../shared/replication/peers.ts";
import { type Connection, expectSuccess } from "./client.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, replicaOf, withServerBriefly } from "./server.ts";

/** State key: the server was demoted, and has followed no primary since. */
const DEMOTED = "demoted";
const WILDCARDS = "* -::*";

async function needsNoPassword(ctx: Ctx): Promise<boolean> {
  const { aclUser, password, ...params } = ctx.params;
  if (aclUser === undefined) return password === undefined;

  const reply = await withServerBriefly({ ...ctx, params }, (redis) => redis.attempt("PING")).catch(() => undefined);
  return reply?.isError === false;
}

/** Why clients on other machines cannot use a server that serves the agent. */
export async function accessProblem(ctx: Ctx, redis: Connection, reading: Reading): Promise<string | undefined> {
  const { addresses, configuration, port } = ctx.params;
  if (LOOPBACK.test(addressOf(addresses, ctx.node))) return undefined;

  const bind = await liveSetting(redis, "bind");
  if (bind !== WILDCARDS) {
    const hasPeers = (await readPeers(ctx)).length > 0;
    const problem = await whyUnreachable(ctx, { port, setting: bind, hasPeers, isReplica: !reading.isPrimary });
    if (problem !== undefined) return `${problem} Set \`bind ${WILDCARDS}\` in ${configuration}.`;
  }

  // Before version 7, any `bind` turns the protection off.
  const isProtected =
    (reading.majorVersion >= 7 || bind === "") && (await liveSetting(redis, "protected-mode")) === "yes";
  if (!isProtected || !(await needsNoPassword(ctx))) return undefined;
  return `Redis refuses clients on other machines: it is in protected mode. Set \`requirepass\` in ${configuration}, and the parameter \`password\`.`;
}

/**
 * Whether this is a primary to which no other machine can connect. False for a single server, which may have only local
 * clients. It is checked like a replica, so that not listening on a virtual IP does not count.
 */
export async function isCutOffPrimary(ctx: Ctx, redis: Connection, reading: Reading): Promise<boolean> {
  if (!reading.isPrimary || (await readPeers(ctx)).length === 0) return false;
  return (await accessProblem(ctx, redis, { ...reading, isPrimary: false })) !== undefined;
}

export async function conditionOf(ctx: Ctx, redis: Connection, reading: Reading): Promise<Condition> {
  return (await accessProblem(ctx, redis, reading)) === undefined ? "sound" : "unreachable";
}

/** Makes the primary a detached replica, and closes every connection but those of replicas, which may still read. */
export async function detachFromClients(ctx: Ctx, redis: Connection): Promise<void> {
  const closes = ["normal", "pubsub"].map((type) => ["CLIENT", "KILL", "TYPE", type]);
  const replies = await redis.pipeline(...closes, replicaOf(ctx, undefined));
  expectSuccess("REPLICAOF", replies.slice(closes.length));
  await ctx.state.set(DEMOTED, "yes", { lazy: true });

  const refusal = replies.find(({ isError }) => isError);
  if (refusal !== undefined)
    ctx.log.warn(`Clients stay connected to the former primary: ${refusal.text}. Allow the agent +client|kill.`);
}

/**
 * Closes the connections of a demoted primary before it follows its successor. The cluster's replicas have left by now.
 * The rest are foreign replicas, and clients that have reconnected while there was no primary.
 */
export async function closeRemainingClients({ state }: Ctx, redis: Connection): Promise<void> {
  if ((await state.get(DEMOTED)) !== "yes") return;
  await redis.attempt("CLIENT", "KILL", "SKIPME", "yes");
  await state.set(DEMOTED, "no", { lazy: true });
}
