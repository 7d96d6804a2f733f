// Selects the members of a view when not all nodes reach each other. A view must be a clique: a set of nodes that are
// all linked. The clique with the most votes wins. Its voters are chosen first, so nodes without a vote never decide
// who stays. Deterministic, so nodes with the same graph agree.

import { assert } from "../assert.ts";
import type { MemberRef } from "./datagram.ts";
import type { NodeId } from "./view.ts";

/**
 * Bounds the search. Only many one-way link failures need more than the first descent, and then agreement matters more
 * than the optimum.
 */
const MAX_SEARCH_STEPS = 4096;

export interface Voting {
  votesOf(id: NodeId): number;
}

export interface CliqueGraph {
  /** All nodes, by preference. */
  readonly order: readonly NodeId[];
  /** Whether two nodes reach each other. Must be symmetric. */
  readonly linked: (a: NodeId, b: NodeId) => boolean;
  /**
   * Whether two nodes are in one view now. Of the nodes without a vote, one that shares a view with a chosen voter
   * outweighs all those that do not.
   */
  readonly sharesView: (a: NodeId, b: NodeId) => boolean;
}

export function votesIn(voting: Voting, nodes: readonly { readonly id: NodeId }[]): number {
  return nodes.reduce((sum, { id }) => sum + voting.votesOf(id), 0);
}

/** Splits the graph into cliques, best first, and returns that of `self`. */
export function chooseClique({ order, linked, sharesView }: CliqueGraph, voting: Voting, self: NodeId): NodeId[] {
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

  const votes = order.map((id) => voting.votesOf(id));
  let remaining = order.map((_, index) => index);
  while (remaining.length > 0) {
    const candidates = remaining.filter((index) => votes[index] !== 0);
    const voters = heaviestClique(candidates, adjacent, votes);
    const others = remaining.filter((index) => voters.every((voter) => adjacent[voter * size + index] === 1));
    // Then the nodes without a vote are added. One that shares a view with a chosen voter outweighs all that do not.
    const weights = order.map(() => 1);
    for (const index of others)
      if (voters.some((voter) => sharesView(order[voter]!, order[index]!))) weights[index] = size;

    const clique = [...voters, ...heaviestClique(others, adjacent, weights)];
    const isConnected = clique.every((a) => clique.every((b) => a === b || adjacent[a * size + b] === 1));
    assert(isConnected, "all nodes of a chosen view must reach each other");
    if (clique.some((index) => order[index] === self)) return clique.map((index) => order[index]!);
    const taken = new Set(clique);
    remaining = remaining.filter((index) => !taken.has(index));
  }
  return [self];
}

/** Finds the clique with the highest weight, by branch and bound. Ties go to the lexicographically first. */
function heaviestClique(nodes: readonly number[], adjacent: Uint8Array, weights: readonly number[]): readonly number[] {
  const weigh = (indices: readonly number[]) => indices.reduce((sum, index) => sum + weights[index]!, 0);
  let bestWeight = 0;
  let best: readonly number[] = [];
  let steps = 0;
  const extend = (chosen: readonly number[], candidates: readonly number[]): void => {
    let bound = weigh(chosen) + weigh(candidates);
    if (candidates.length === 0) {
      if (bound > bestWeight) [best, bestWeight] = [chosen, bound];
      return;
    }
    for (let i = 0; i < candidates.length; i++) {
      if (bound <= bestWeight) return;
      bound -= weights[candidates[i]!]!;
      steps += 1;
      if (steps > MAX_SEARCH_STEPS && best.length > 0) return;
      const rowOffset = candidates[i]! * weights.length;
      const next: number[] = [];
      for (let j = i + 1; j < candidates.length; j++) {
        if (adjacent[rowOffset + candidates[j]!] === 1) next.push(candidates[j]!);
      }
      extend([...chosen, candidates[i]!], next);
    }
  };
  extend([], nodes);
  return best;
}

/** Positive if `chooseClique` would prefer `a`. `rank` gives a node's position in the preference order. */
export function compareCliques(
  a: readonly MemberRef[],
  b: readonly MemberRef[],
  voting: Voting,
  rank: (id: NodeId) => number = (id) => id,
): number {
  const ranksOf = (nodes: readonly MemberRef[]) => nodes.map(({ id }) => rank(id)).sort((x, y) => x - y);
  const isVoter = ({ id }: MemberRef) => voting.votesOf(id) > 0;
  return (
    votesIn(voting, a) - votesIn(voting, b) ||
    compareRanks(ranksOf(a.filter(isVoter)), ranksOf(b.filter(isVoter))) ||
    a.length - b.length ||
    compareRanks(ranksOf(a), ranksOf(b))
  );
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  const index = a.findIndex((rank, place) => rank !== b[place]);
  return (b[index] ?? 0) - (a[index] ?? 0);
}
