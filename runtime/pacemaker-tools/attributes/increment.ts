// Evaluates the values `value++` and `value+=N`, which add to the current value of an attribute.

import { clampScore, parseScore } from "../../model/values/score.ts";

/** Any other value is returned as it is. A current value that is no score counts as 0. */
export function expandIncrement(value: string, current: string | undefined): string {
  const match = /^value\+(?:\+$|=(.*))/s.exec(value);
  if (match === null) return value;
  return `${clampScore((parseScore(current ?? "0") ?? 0) + (parseScore(match[1] ?? "1") ?? 0))}`;
}
