// Parses NAME=VALUE pairs and intervals on the command line. A value may contain "=".

import { INTERVAL } from "../model/validate/values.ts";
import { parseIntervalMs } from "../model/values/duration.ts";
import { type ErrorCode, SystoleError } from "../os/errors.ts";

/** Accumulates a repeatable option. */
export const collect = (value: string, list: readonly string[] = []): readonly string[] => [...list, value];

type Pair = readonly [name: string, value: string];

function splitPair(pair: string, code: ErrorCode, problem: string): Pair {
  const at = pair.indexOf("=");
  if (at < 1) throw new SystoleError(code, problem);
  return [pair.slice(0, at), pair.slice(at + 1)];
}

export function readPairs(option: string, pairs: readonly string[] = []): Pair[] {
  const problem = `is not NAME=VALUE, so nothing was changed. Write ${option} name=value, or ${option} name= to delete it.`;
  return pairs.map((pair) => splitPair(pair, "usage", `"${pair}" ${problem}`));
}

/** The parameters of an agent that runs without a cluster. */
export function parseParameters(pairs: readonly string[], code: ErrorCode): Record<string, string> {
  return Object.fromEntries(pairs.map((pair) => splitPair(pair, code, `Write parameters as NAME=VALUE, not ${pair}.`)));
}

/** Validates the value of --monitor. Returns false for no monitor, and undefined for the default interval. */
export function readInterval(interval: string | boolean | undefined): string | false | undefined {
  if (interval === false) return false;
  if (typeof interval !== "string") return undefined;
  if (INTERVAL.accepts(interval) && parseIntervalMs(interval) > 0) return interval;
  const text = `The interval of --monitor must be ${INTERVAL.wanted}; "${interval}" is none. Nothing was changed.`;
  throw new SystoleError("usage", text);
}
