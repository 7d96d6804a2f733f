// Helpers for sorting lists.

import { sortInPlace } from "../../../kernel/objects.ts";

/** Sorts by lists of numbers, highest first. Equal items keep their order. */
export function ranked<Item>(items: readonly Item[], meritsOf: (item: Item) => readonly number[]): Item[] {
  if (items.length < 2) return items.slice();
  const rated = items.map((item) => ({ item, merits: meritsOf(item) }));
  return sortInPlace(rated, (left, right) => compareMerits(left.merits, right.merits)).map(({ item }) => item);
}

function compareMerits(left: readonly number[], right: readonly number[]): number {
  for (let index = 0; index < left.length; index += 1) {
    const difference = (right[index] ?? 0) - (left[index] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
