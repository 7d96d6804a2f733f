// Parses NAME=VALUE pairs and intervals on the command line. A value may contain "=".

import { INTERVAL } from "../model/validate/values.ts";
import { parseIntervalMs } from "../model/values/duration.ts";
import { SystoleError } from "../os/errors.ts";

/** Accumulates a repeatable option. */
export const collect = (value: string, list: readonly string[] = []): readonly string[] => [...list, value];

export function readPairs(option: string, pairs: readonly string[] = []): (readonly [name: string, value: string])[] {
  return pairs.map((pair) => {
    const at = pair.indexOf("=");
    if (at > 0) return [pair.slice(0, at), pair.slice(at + 1)];
    const text = `"${pair}" is not NAME=VALUE, so nothing was changed. Write ${option} name=value, or ${option} name= to delete it.`;
    throw new SystoleError("usage", text);
  });
}

/** False means no monitor, and undefined the default. */
export function readInterval(interval: string | boolean | undefined): string | false | undefined {
  if (interval === false) return false;
  if (typeof interval !== "string") return undefined;
  if (INTERVAL.accepts(interval) && parseIntervalMs(interval) > 0) return interval;
  const text = `The interval of --monitor must be ${INTERVAL.wanted}; "${interval}" is none. Nothing was changed.`;
  throw new SystoleError("usage", text);
}
