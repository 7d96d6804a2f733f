// Evaluates the values `value++` and `value+=N`, which add to the current value of an attribute.

import { parseScore } from "../../model/values/score.ts";
import { incremented } from "../../services/attributes/edits.ts";

/** The amount that `value++` or `value+=N` adds; undefined for any other value. */
export function incrementOf(value: string): number | undefined {
  const match = /^value\+(?:\+$|=(.*))/s.exec(value);
  return match === null ? undefined : (parseScore(match[1] ?? "1") ?? 0);
}

/** Adds an increment to the current value. A value that is not an increment is returned unchanged. */
export function expandIncrement(value: string, current: string | undefined): string {
  const increment = incrementOf(value);
  return increment === undefined ? value : incremented(current, increment);
}
