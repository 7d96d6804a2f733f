// Tracks a standby that was promoted manually and not adopted by the cluster. It may hold the only copy of its commits, so it is never rewound.

import { isPromotedByHand, noteRival } from "../replication/election.ts";
import { readRecord } from "../replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { isStandby } from "./server.ts";

const RIVAL = "rival";

/** Needs a running server. Resolves with whether it is such a primary. */
export async function checkForRival(ctx: Ctx): Promise<boolean> {
  if ((await isStandby(ctx)) || !(await isPromotedByHand(ctx, await readRecord(ctx.record)))) return false;
  await ctx.state.set(RIVAL, "yes");
  await noteRival(ctx);
  return true;
}

export async function hasRivalData({ state }: Ctx): Promise<boolean> {
  return (await state.get(RIVAL)) !== undefined;
}

/** Called when the data was set aside, or has become the primary's. */
export async function clearRivalData(ctx: Ctx): Promise<void> {
  if (await hasRivalData(ctx)) await ctx.state.remove(RIVAL);
}
