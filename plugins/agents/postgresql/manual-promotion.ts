// Tracks a standby that was promoted manually and not adopted by the cluster. It may hold the only copy of its commits,
// so it is never rewound.

import { isManuallyPromoted, recordManualPromotion } from "../shared/replication/election.ts";
import { readRecord } from "../shared/replication/record.ts";
import { isStandby } from "./files.ts";
import type { Ctx } from "./parameters.ts";

const MANUAL_PROMOTION_KEY = "rival";

/** Needs a running server. Resolves with whether it is such a primary. */
export async function checkManualPromotion(ctx: Ctx): Promise<boolean> {
  if ((await isStandby(ctx)) || !(await isManuallyPromoted(ctx, await readRecord(ctx.record)))) return false;
  await ctx.state.set(MANUAL_PROMOTION_KEY, "yes");
  await recordManualPromotion(ctx);
  return true;
}

export async function hasManualPromotion({ state }: Ctx): Promise<boolean> {
  return (await state.get(MANUAL_PROMOTION_KEY)) !== undefined;
}

/** Called when the data was set aside, or has become the primary's. */
export async function clearManualPromotion(ctx: Ctx): Promise<void> {
  if (await hasManualPromotion(ctx)) await ctx.state.remove(MANUAL_PROMOTION_KEY);
}
