// Scores of all nodes, stored sparsely: among many remote nodes, most resources can run on few.

import type { Node } from "../observe/state.ts";

export interface Scores {
  /** The nodes with a score of their own, in the order of `Node.index`. */
  readonly listed: readonly Node[];
  /** By position in `listed`. */
  readonly values: readonly number[];
  /** The score of each node that is not listed. */
  readonly others: number;
}

export const NO_SCORES: Scores = { listed: [], values: [], others: 0 };

export function scoreIn({ listed, values, others }: Scores, { index }: Node): number {
  if (listed[index]?.index === index) return values[index] ?? others;

  let low = 0;
  let high = listed.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const found = listed[middle]?.index ?? index;
    if (found === index) return values[middle] ?? others;
    if (found < index) low = middle + 1;
    else high = middle;
  }
  return others;
}

export function isNeutral({ values, others }: Scores): boolean {
  return others === 0 && values.every((score) => score === 0);
}
