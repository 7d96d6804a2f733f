// Requests that were carried out lately, so that one which is asked again is not carried out again.

import type { CibVersion } from "../messages.ts";

/** Each stands before the oldest key of its map. A new iterator would first pass over the thousands that were deleted. */
const oldest = new WeakMap<Map<string, CibVersion>, Iterator<string>>();

/** Adds one, and forgets the oldest when there are more than `most`. */
export function remember(recent: Map<string, CibVersion>, id: string, version: CibVersion, most: number): void {
  recent.delete(id);
  recent.set(id, version);
  if (recent.size <= most) return;
  const keys = oldest.get(recent) ?? recent.keys();
  oldest.set(recent, keys);
  const first = keys.next();
  if (!first.done) recent.delete(first.value);
}
