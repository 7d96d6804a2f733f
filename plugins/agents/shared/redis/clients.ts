// The clients of a primary: whether they can reach it, and the end of their connections when it is demoted.

import { addressOf } from "../replication/parameters.ts";
import { type Connection, expectSuccess } from "./client.ts";
import { liveSetting } from "./login.ts";
import type { Ctx } from "./parameters.ts";
import { type Reading, replicaOf, withServerBriefly } from "./server.ts";

/** State key: the server was demoted, and has followed no primary since. */
const DEMOTED = "demoted";
const LOOPBACK = /^-?(127\.[\d.]+|::1|localhost)$/;

async function needsNoPassword(ctx: Ctx): Promise<boolean> {
  const { aclUser, password, ...params } = ctx.params;
  if (aclUser === undefined) return password === undefined;

  const reply = await withServerBriefly({ ...ctx, params }, (redis) => redis.attempt("PING")).catch(() => undefined);
  return reply?.isError === false;
}

/** A secondary address may be another service's virtual IP, so it counts only while the server has no client. */
async function missesVirtualIp({ run }: Ctx, bind: string, { hasClients }: Reading): Promise<boolean> {
  const bound = bind.split(" ").map((address) => address.replace(/^-/, ""));
  if (hasClients || bound.some((address) => ["", "*", "0.0.0.0"].includes(address))) return false;

  const shown = await run("ip", ["-4", "-o", "address", "show", "secondary"]).catch(() => undefined);
  return shown?.stdout.match(/(?<=inet )[\d.]+/g)?.every((address) => !bound.includes(address)) === true;
}

/** Why clients on other machines cannot use a server that serves the agent. */
export async function accessProblem(ctx: Ctx, redis: Connection, reading: Reading): Promise<string | undefined> {
  const { addresses, configuration } = ctx.params;
  if (LOOPBACK.test(addressOf(addresses, ctx.node))) return undefined;

  const bind = await liveSetting(redis, "bind");
  if (bind.split(" ").every((address) => LOOPBACK.test(address)) || (await missesVirtualIp(ctx, bind, reading)))
    return `Redis listens only on ${bind}, so clients cannot connect to any other address. Set \`bind * -::*\` in ${configuration}.`;

  // Before version 7, any `bind` turns the protection off.
  const isProtected =
    (reading.majorVersion >= 7 || bind === "") && (await liveSetting(redis, "protected-mode")) === "yes";
  if (!isProtected || !(await needsNoPassword(ctx))) return undefined;
  return `Redis refuses clients on other machines: it is in protected mode. Set \`requirepass\` in ${configuration}, and the parameter \`password\`.`;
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
 * Before a former primary follows its successor. The cluster's replicas have left by now. The rest are foreign replicas,
 * and clients that have reconnected while there was no primary.
 */
export async function closeRemainingClients({ state }: Ctx, redis: Connection): Promise<void> {
  if ((await state.get(DEMOTED)) !== "yes") return;
  await redis.attempt("CLIENT", "KILL", "SKIPME", "yes");
  await state.set(DEMOTED, "no", { lazy: true });
}
