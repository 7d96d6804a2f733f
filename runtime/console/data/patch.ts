// Applies a patch of the feed (runtime/web/feed/diff.ts).

import type { Patch } from "../../web/contract.ts";

/** Unchanged parts keep their identity, so that a view can skip them. */
export function applyPatch<Value>(before: Value, patch: Patch): Value;
export function applyPatch(before: unknown, patch: Patch): unknown {
  if ("value" in patch) return patch.value;
  if ("items" in patch) {
    const items: unknown[] = Array.isArray(before) ? before.slice(0, patch.length) : [];
    for (const [index, change] of patch.items) items[index] = applyPatch(items[index], change);
    return items;
  }
  // A map, because a member may be named `__proto__`.
  const members = new Map<string, unknown>(Object.entries(before ?? {}));
  for (const name of patch.removed) members.delete(name);
  for (const [name, change] of patch.members) members.set(name, applyPatch(members.get(name), change));
  return Object.fromEntries(members);
}
