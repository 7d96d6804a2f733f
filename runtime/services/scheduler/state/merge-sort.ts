// A merge sort with a fixed sequence of comparisons, for comparators that are not total orders, where the result depends on it. The first half is the smaller
// one, and wins ties.

export function mergeSort<Item>(items: readonly Item[], compare: (one: Item, other: Item) => number): Item[] {
  if (items.length < 2) return [...items];
  const middle = items.length >> 1;
  const left = mergeSort(items.slice(0, middle), compare);
  const right = mergeSort(items.slice(middle), compare);
  const merged: Item[] = [];
  let place = 0;
  for (const item of left) {
    for (; place < right.length; place += 1) {
      const other = right[place];
      if (other === undefined || compare(item, other) <= 0) break;
      merged.push(other);
    }
    merged.push(item);
  }
  return [...merged, ...right.slice(place)];
}
