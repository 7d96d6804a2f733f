// Terms and sheets. A term is one contribution to the scores of the nodes, such as that of a location constraint. A
// sheet is the list of an instance's terms, with their running total for each node.

import { addScores, INFINITY } from "../../../model/values/score.ts";
import type { Node } from "../observe/state.ts";
import type { Source, Term } from "./placement.ts";
import { isNeutral, type Scores, scoreIn } from "./scores.ts";

export interface Sheet {
  readonly terms: Term[];
  /** A node that is not listed is banned, which no further term can change. */
  readonly totals: Scores & { readonly values: number[] };
}

/** A term with scores for some nodes, in the order of `Node.index`. */
export function termOf(listed: readonly Node[], why: Source, scoreOn: (node: Node) => number): Term {
  return { scores: { listed, values: listed.map(scoreOn), others: 0 }, why };
}

/** A term that excludes the matching nodes, by default all. */
export function ban(nodes: readonly Node[], why: Source, matches?: (node: Node) => boolean): Term {
  return termOf(matches === undefined ? nodes : nodes.filter(matches), why, () => -INFINITY);
}

/** A term that excludes all nodes but the allowed ones, which are in the order of `Node.index`. */
export function banOthers(nodes: readonly Node[], why: Source, allowed: readonly Node[]): Term {
  const others = allowed.length < nodes.length ? -INFINITY : 0;
  return { scores: { listed: allowed, values: allowed.map(() => 0), others }, why };
}

export function termOn(why: Source, node: Node, score: number): Term {
  return { scores: { listed: [node], values: [score], others: 0 }, why };
}

export function sheetOf(nodes: readonly Node[], terms: readonly Term[]): Sheet {
  // Keep totals only for the nodes that the most restrictive term allows.
  let listed = nodes;
  for (const { scores } of terms)
    if (scores.others <= -INFINITY && scores.listed.length < listed.length) listed = scores.listed;

  const sheet: Sheet = { terms: [], totals: { listed, values: listed.map(() => 0), others: -INFINITY } };
  for (const term of terms) add(sheet, term);
  return sheet;
}

export function copyOf({ terms, totals }: { readonly terms: readonly Term[]; readonly totals: Scores }): Sheet {
  const { listed, values, others } = totals;
  return { terms: terms.slice(), totals: { listed, values: values.slice(), others } };
}

export function scoreOn({ scores }: Pick<Term, "scores">, node: Node): number {
  return scoreIn(scores, node);
}

export function sumOn(terms: readonly Term[], node: Node): number {
  return terms.reduce((total, term) => addScores(total, scoreOn(term, node)), 0);
}

export function totalOn({ totals }: Sheet, node: Node): number {
  return scoreIn(totals, node);
}

/** The nodes that no negative total excludes. */
export function allowedNodes({ totals: { listed, values } }: Sheet): Node[] {
  return listed.filter((_, at) => (values[at] ?? 0) >= 0);
}

/** Adds a term, unless it says nothing. */
export function add({ terms, totals: { listed, values } }: Sheet, term: Term): void {
  if (isNeutral(term.scores)) return;

  terms.push(term);
  for (let at = 0; at < listed.length; at += 1) {
    const node = listed[at];
    const score = node === undefined ? 0 : scoreOn(term, node);
    if (score !== 0) values[at] = addScores(values[at] ?? 0, score);
  }
}

export function isMandatory(score: number): boolean {
  return Math.abs(score) >= INFINITY;
}
