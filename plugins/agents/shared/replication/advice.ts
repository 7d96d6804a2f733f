// Builds the `status` advice for a copy that is not promoted. It suggests accepting data loss only when the cluster
// cannot recover by itself.
//
// A copy "qualifies" if the rules of the election (rules.ts) allow its promotion.

import { formatRefusal, prospects, termOf } from "./election.ts";
import { type Instance, readPeers, resourceId } from "./peers.ts";
import { readRecord } from "./record.ts";
import type { Refusal } from "./rules.ts";

/** An instance that is about to start, as after a failed monitor, appears within this time. */
const SETTLE_MS = 5_000;
/** State key: since when no copy has qualified, as `MILLISECONDS SITUATION`. */
const STUCK = "stuck";

export function reinitCommand(ctx: Instance): string {
  return `systole resource reinit ${resourceId(ctx)} --node ${ctx.node}`;
}

/** Whether the term (the count of promotions), the online nodes and the instances have not changed for `SETTLE_MS`. */
async function hasSettled(ctx: Instance): Promise<boolean> {
  const online = (await ctx.cluster.nodes()).filter((node) => node.online).map(({ name }) => name);
  const peers = (await readPeers(ctx)).map(({ node }) => node);
  const situation = `${termOf(await readRecord(ctx.record))}/${online}/${peers}`;
  const [sinceMs, noted] = (await ctx.state.get(STUCK))?.split(" ") ?? [];
  if (noted === situation) return Math.abs(Date.now() - Number(sinceMs)) >= SETTLE_MS;
  await ctx.state.set(STUCK, `${Date.now()} ${situation}`);
  return false;
}

/**
 * The reason why this copy is not promoted, followed by what to expect or do. `accept-loss` gives up writes, so it is
 * suggested only if no other copy qualifies, all have published their positions, and the situation has settled.
 */
export async function refusalAdvice(ctx: Instance, refusal: Refusal): Promise<string> {
  const text = formatRefusal(refusal);
  const { qualified, undecided, newer } = await prospects(ctx);
  if (qualified.length + undecided.length > 0 && (await ctx.state.get(STUCK)) !== undefined)
    await ctx.state.remove(STUCK);
  if (qualified.length > 0) return `${text} The data on ${qualified.join(", ")} qualifies.`;
  if (undecided.length > 0)
    return `${text} The position of ${undecided.join(", ")} is not known yet. If that lasts, see its server's log, or put it in standby.`;
  if (!(await hasSettled(ctx))) return text;
  const command = `systole resource action ${resourceId(ctx)} accept-loss --node ${ctx.node}`;
  if (refusal.code === "rival") return `${text} Compare the copies. To choose this one: ${command}`;
  const better = newer === undefined ? "" : ` The data on ${newer} is newer.`;
  return `${text}${better} Start a node that has the data. To accept the loss instead: ${command}`;
}
