// Bounded deduplication table of recently completed requests.

import type { CibVersion } from "../messages.ts";

/**
 * One iterator per map, positioned before its oldest key. A new iterator would first skip thousands of deleted entries.
 */
const oldest = new WeakMap<Map<string, CibVersion>, Iterator<string>>();

/** Records a completed request, and evicts the oldest one if there are more than `limit`. */
export function recordCompleted(recent: Map<string, CibVersion>, id: string, version: CibVersion, limit: number): void {
  recent.delete(id);
  recent.set(id, version);
  if (recent.size <= limit) return;
  const keys = oldest.get(recent) ?? recent.keys();
  oldest.set(recent, keys);
  const first = keys.next();
  if (!first.done) recent.delete(first.value);
}
