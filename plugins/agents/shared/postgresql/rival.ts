// A standby that was promoted by hand, and that the cluster has not adopted as the primary. Only it may have its commits, so it is never rewound.

import { isPromotedByHand, noteRival } from "../replication/election.ts";
import { readRecord } from "../replication/record.ts";
import type { Ctx } from "./parameters.ts";
import { isStandby } from "./server.ts";

const RIVAL = "rival";

/** Only while the server runs. Resolves with whether it is such a primary. */
export async function checkForRival(ctx: Ctx): Promise<boolean> {
  if ((await isStandby(ctx)) || !(await isPromotedByHand(ctx, await readRecord(ctx.record)))) return false;
  await ctx.state.set(RIVAL, "yes");
  await noteRival(ctx);
  return true;
}

export async function hasRivalData({ state }: Ctx): Promise<boolean> {
  return (await state.get(RIVAL)) !== undefined;
}

/** The data was set aside, or is the primary's. */
export async function clearRivalData(ctx: Ctx): Promise<void> {
  if (await hasRivalData(ctx)) await ctx.state.remove(RIVAL);
}
