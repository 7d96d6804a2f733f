// Checks an outlet that reports "off" against its power meter. The report is only the commanded state, and the contacts
// of a relay can weld. A meter can refute "off", but not prove it, because a meter may show 0 under load.

import { AgentError, type BaseContext, pollUntil, Type } from "systole/sdk";

/** Above the noise of a meter, and below the smallest computer. */
const DEFAULT_OFF_WATTS = 1;
/** A meter averages over a second or two. */
const METER_LAG = { interval: 250, timeoutMs: 3_000 };

export const meterParameters = {
  maxOffWatts: Type.Optional(
    Type.Integer({
      description: `An outlet whose meter shows more watts than this is not off; ${DEFAULT_OFF_WATTS} if unset`,
      minimum: 0,
    }),
  ),
};

export type MeterContext = Pick<BaseContext<{ readonly maxOffWatts?: number }>, "params" | "sleep">;

/**
 * Throws if the outlet still draws power. `readWatts` resolves with undefined if there is no meter. `outlet` begins the
 * message.
 */
export async function requireNoLoad(
  ctx: MeterContext,
  outlet: string,
  readWatts: () => Promise<number | undefined>,
): Promise<void> {
  const { maxOffWatts = DEFAULT_OFF_WATTS } = ctx.params;
  let watts = 0;
  const isIdle = await pollUntil(ctx, METER_LAG, async () => {
    watts = (await readWatts()) ?? watts;
    return watts <= maxOffWatts;
  });
  if (isIdle) return;

  throw new AgentError(
    "generic",
    `${outlet} is switched off, but draws ${watts} W, so it does not count as off. Check whether its relay is stuck. If its meter also measures other loads, raise maxOffWatts.`,
  );
}
