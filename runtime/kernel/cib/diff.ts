// Computes the difference of two CIB versions in terms of Pacemaker's <diff format="2">.
//
// Shared subtrees are skipped, so the cost is proportional to the change and its siblings. Children are matched by name
// and id. If siblings are ambiguous, no path can address them, so their parent is deleted and recreated.

import type { CibChange, CibPath } from "../messages.ts";
import { indexOfChild } from "./child-index.ts";
import { type Element, sameAttributes, sameElements, sameKey } from "./element.ts";
import { stepOf } from "./version.ts";

/** The changes that turn `before` into `after`. The roots must have the same name. */
export function diffElements(before: Element, after: Element): CibChange[] {
  const changes: CibChange[] = [];
  if (!diffInto(changes, [], before, after)) {
    // The root cannot be replaced, so replace all its children.
    changes.length = 0;
    pushModify(changes, [], before, after);
    before.children.forEach((child, position) => {
      changes.push({ operation: "delete", path: [stepOf(child)], position });
    });
    after.children.forEach((child, position) => {
      changes.push({ operation: "create", path: [], position, element: child });
    });
  }
  return changes;
}

/** Appends the changes. Returns false if the children are ambiguous; the caller must then discard what was appended. */
function diffInto(changes: CibChange[], path: CibPath, before: Element, after: Element): boolean {
  if (before === after) return true;
  pushModify(changes, path, before, after);
  if (before.children === after.children) return true;
  const places = changedInPlace(before.children, after.children);
  if (places !== undefined) {
    for (const [position, fresh] of places) diffOne(changes, path, before.children[position], fresh, position);
    return true;
  }

  const { start, endBefore, endAfter } = changedRange(before.children, after.children);
  const old = before.children.slice(start, endBefore);
  const fresh = after.children.slice(start, endAfter);
  if (!distinct(old, before.children) || !distinct(fresh, after.children)) return sameElements(old, fresh);
  diffChildren(changes, path, { old, fresh, start });
  return true;
}

/** Fast path: the changed children, if none moved and new ones were only appended. Otherwise undefined. */
function changedInPlace(before: readonly Element[], after: readonly Element[]): [number, Element][] | undefined {
  if (after.length < before.length) return undefined;
  const places: [number, Element][] = [];
  for (let at = 0; at < after.length; at += 1) {
    const fresh = after[at];
    if (fresh === undefined || (at < before.length && fresh === before[at])) continue;
    if ((at < before.length && !sameKey(fresh, before[at])) || !isUnique(fresh, after)) return undefined;
    places.push([at, fresh]);
  }
  return places;
}

/** Diffs a child that kept its position, or creates a new one. */
function diffOne(
  changes: CibChange[],
  path: CibPath,
  old: Element | undefined,
  fresh: Element,
  position: number,
): void {
  if (old !== undefined) {
    const childPath = [...path, stepOf(fresh)];
    const mark = changes.length;
    if (diffInto(changes, childPath, old, fresh)) return;
    changes.length = mark;
    changes.push({ operation: "delete", path: childPath, position });
  }
  changes.push({ operation: "create", path, position, element: fresh });
}

/** Diffs a range of children, beginning at position `start`, in which some may be created, deleted or moved. */
function diffChildren(
  changes: CibChange[],
  path: CibPath,
  range: { readonly old: readonly Element[]; readonly fresh: readonly Element[]; readonly start: number },
): void {
  const places = new Map<string, number>();
  range.old.forEach((child, i) => {
    places.set(keyOf(child), i);
  });

  const kept: { readonly child: Element; readonly from: number; readonly to: number }[] = [];
  const insertions: CibChange[] = [];
  range.fresh.forEach((child, to) => {
    const from = places.get(keyOf(child));
    if (from === undefined) {
      insertions.push({ operation: "create", path, position: range.start + to, element: child });
      return;
    }
    places.delete(keyOf(child));
    kept.push({ child, from, to });
  });

  for (const from of places.values()) {
    const gone = range.old[from];
    if (gone) changes.push({ operation: "delete", path: [...path, stepOf(gone)], position: range.start + from });
  }

  const inOrder = longestIncreasingSubsequence(kept.map((pair) => pair.from));
  kept.forEach((pair, i) => {
    const old = range.old[pair.from];
    if (old === undefined) return;
    const childPath = [...path, stepOf(pair.child)];
    const position = range.start + pair.to;
    const mark = changes.length;
    if (!diffInto(changes, childPath, old, pair.child)) {
      changes.length = mark;
      changes.push({ operation: "delete", path: childPath, position: range.start + pair.from });
      insertions.push({ operation: "create", path, position, element: pair.child });
    } else if (!inOrder.has(i)) {
      insertions.push({ operation: "move", path: childPath, position });
    }
  });

  for (const change of insertions.sort((a, b) => positionOf(a) - positionOf(b))) changes.push(change);
}

function positionOf(change: CibChange): number {
  return change.operation === "modify" ? -1 : change.position;
}

/** Trims the common prefix and suffix, compared by identity. */
export function changedRange(before: readonly Element[], after: readonly Element[]) {
  let start = 0;
  let endBefore = before.length;
  let endAfter = after.length;
  while (start < endBefore && start < endAfter && before[start] === after[start]) start += 1;
  while (endBefore > start && endAfter > start && before[endBefore - 1] === after[endAfter - 1]) {
    endBefore -= 1;
    endAfter -= 1;
  }
  return { start, endBefore, endAfter };
}

function distinct(changed: readonly Element[], all: readonly Element[]): boolean {
  return changed.every((child) => isUnique(child, all));
}

function isUnique({ name, attributes: { id } }: Element, all: readonly Element[]): boolean {
  return indexOfChild(all, name, id, indexOfChild(all, name, id) + 1) < 0;
}

function keyOf(child: Element): string {
  return `${child.name} ${child.attributes["id"] ?? ""}${child.attributes["id"] === undefined ? "" : "#"}`;
}

/** The change of an element's own attributes. Undefined if they are equal. */
export function diffAttributes(path: CibPath, before: Element, after: Element): CibChange | undefined {
  if (sameAttributes(before, after)) return undefined;
  const set: Record<string, string> = {};
  const unset: string[] = [];
  for (const key of Object.keys(after.attributes).sort()) {
    const value = after.attributes[key];
    if (value !== undefined && value !== before.attributes[key]) set[key] = value;
  }
  for (const key of Object.keys(before.attributes).sort()) {
    if (after.attributes[key] === undefined) unset.push(key);
  }
  return { operation: "modify", path, set, unset };
}

function pushModify(changes: CibChange[], path: CibPath, before: Element, after: Element): void {
  const modify = diffAttributes(path, before, after);
  if (modify !== undefined) changes.push(modify);
}

/** Indices of a longest increasing subsequence: these children stay where they are, only the others move. */
function longestIncreasingSubsequence(values: readonly number[]): ReadonlySet<number> {
  const tails: number[] = [];
  const previous: number[] = [];
  values.forEach((value, i) => {
    let low = 0;
    let high = tails.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((values[tails[middle] ?? 0] ?? 0) < value) low = middle + 1;
      else high = middle;
    }
    previous[i] = low > 0 ? (tails[low - 1] ?? -1) : -1;
    tails[low] = i;
  });
  const rise = new Set<number>();
  for (let i = tails[tails.length - 1] ?? -1; i >= 0; i = previous[i] ?? -1) rise.add(i);
  return rise;
}
