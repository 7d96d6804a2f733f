// Converts the lifetime of a move, a standby or a maintenance into its end.

import { expiryAt } from "../model/edits/move.ts";
import { parseIntervalMs, parseIsoDuration, parseMilliseconds } from "../model/values/duration.ts";
import { SystoleError } from "../os/errors.ts";

/** Takes `30min` or `PT1H`. @throws SystoleError `invalid-duration` */
export function endOfLifetime(lifetime: string): string {
  const parsed = lifetime.startsWith("P") ? parseIsoDuration(lifetime) : parseMilliseconds(lifetime);
  const lifetimeMs = parseIntervalMs(lifetime);
  if (parsed === undefined || lifetimeMs <= 0) {
    const text = `"${lifetime}" is not a duration, so nothing was changed. Give one such as 30min or PT1H.`;
    throw new SystoleError("invalid-duration", text);
  }
  return expiryAt(Date.now() + lifetimeMs);
}
