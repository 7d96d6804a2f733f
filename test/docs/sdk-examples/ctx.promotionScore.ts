import type { Context } from "systole/sdk";

export const permissions = { promotionScore: true } as const;

/** Without a score, this instance is not promoted. */
export async function offer(
  { promotionScore }: Context<unknown, typeof permissions>,
  isUpToDate: boolean,
): Promise<void> {
  await promotionScore(isUpToDate ? 100 : undefined);
}
