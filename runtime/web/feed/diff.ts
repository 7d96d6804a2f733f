// Computes the patch between two JSON values. The page applies it (runtime/console/data/patch.ts).

import { isRecord } from "../../kernel/objects.ts";
import type { Patch } from "../contract.ts";

type Members = Readonly<Record<string, unknown>>;

/** Undefined if the values are equal. As in JSON, an undefined member counts as absent. */
export function diff(before: unknown, after: unknown): Patch | undefined {
  if (before === after) return undefined;
  if (Array.isArray(before) && Array.isArray(after)) return diffLists(before, after);
  if (isRecord(before) && isRecord(after)) return diffObjects(before, after);
  return { value: after };
}

function diffLists(before: readonly unknown[], after: readonly unknown[]): Patch | undefined {
  const items: [number, Patch][] = [];
  for (let index = 0; index < after.length; index += 1) {
    const patch = diff(before[index], after[index]);
    if (patch !== undefined) items.push([index, patch]);
  }
  return items.length === 0 && before.length === after.length ? undefined : { length: after.length, items };
}

function diffObjects(before: Members, after: Members): Patch | undefined {
  const members: [string, Patch][] = [];
  const removed: string[] = [];
  for (const name in after) {
    const patch = after[name] === undefined ? undefined : diff(own(before, name), after[name]);
    if (patch !== undefined) members.push([name, patch]);
  }
  for (const name in before) if (before[name] !== undefined && own(after, name) === undefined) removed.push(name);
  return members.length === 0 && removed.length === 0 ? undefined : { removed, members };
}

/** Reads only own members, because a resource may be named `constructor`. */
function own(object: Members, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}
