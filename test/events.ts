// Matches events by code and fields, because their texts may be reworded at any time.

import type { ClusterEvent } from "../runtime/services/messages.ts";

/** The fields that an event must have, for example `{ code: "fenced", node: "n2" }`. */
export type EventPattern = Partial<Omit<ClusterEvent, "text">>;

/** Whether `value` has every field of `pattern`. */
export function hasFields<T extends object>(value: T, pattern: Partial<NoInfer<T>>): boolean {
  return Object.entries(pattern).every(([name, wanted]) => Reflect.get(value, name) === wanted);
}
