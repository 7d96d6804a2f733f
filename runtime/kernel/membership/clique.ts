// Selects the members of a view as a maximum clique of the connectivity graph. Deterministic, so nodes with the same
// graph agree.

import type { NodeId } from "./view.ts";

/**
 * Bounds the search. Only many one-way link failures need more than the first descent, and then agreement matters more
 * than the optimum.
 */
const MAX_SEARCH_STEPS = 4096;

/**
 * Splits the graph into cliques, best first, and returns that of `self`. `order` lists all nodes by preference.
 * `linked` must be symmetric.
 */
export function chooseClique(
  order: readonly NodeId[],
  linked: (a: NodeId, b: NodeId) => boolean,
  self: NodeId,
): NodeId[] {
  const size = order.length;
  const adjacent = new Uint8Array(size * size);
  for (let i = 0; i < size; i++) {
    for (let j = i + 1; j < size; j++) {
      if (linked(order[i]!, order[j]!)) {
        adjacent[i * size + j] = 1;
        adjacent[j * size + i] = 1;
      }
    }
  }
  let remaining = order.map((_, index) => index);
  while (remaining.length > 0) {
    const clique = largestClique(remaining, adjacent, size);
    if (clique.some((index) => order[index] === self)) return clique.map((index) => order[index]!);
    const taken = new Set(clique);
    remaining = remaining.filter((index) => !taken.has(index));
  }
  return [self];
}

/** Ties go to the lexicographically first clique. */
function largestClique(nodes: readonly number[], adjacent: Uint8Array, size: number): readonly number[] {
  let best: readonly number[] = [];
  let steps = 0;
  const extend = (chosen: readonly number[], candidates: readonly number[]): void => {
    if (candidates.length === 0) {
      if (chosen.length > best.length) best = chosen;
      return;
    }
    for (let i = 0; i < candidates.length; i++) {
      if (chosen.length + candidates.length - i <= best.length) return;
      steps += 1;
      if (steps > MAX_SEARCH_STEPS && best.length > 0) return;
      const reachable = candidates[i]! * size;
      const next: number[] = [];
      for (let j = i + 1; j < candidates.length; j++) {
        if (adjacent[reachable + candidates[j]!] === 1) next.push(candidates[j]!);
      }
      extend([...chosen, candidates[i]!], next);
    }
  };
  extend([], nodes);
  return best;
}

/** Positive if `chooseClique` would prefer `a`. `rank` gives a node's position in the preference order. */
export function compareCliques(
  a: readonly NodeId[],
  b: readonly NodeId[],
  rank: (id: NodeId) => number = (id) => id,
): number {
  if (a.length !== b.length) return a.length - b.length;
  const ranksA = a.map(rank).sort((x, y) => x - y);
  const ranksB = b.map(rank).sort((x, y) => x - y);
  for (let i = 0; i < ranksA.length; i++) {
    const difference = ranksB[i]! - ranksA[i]!;
    if (difference !== 0) return difference;
  }
  return 0;
}
