// Score sheets: lists of terms with their running sums.

import { addScores, INFINITY } from "../../../model/values/score.ts";
import type { Node } from "../observe/state.ts";
import type { Source, Term } from "./placement.ts";

export interface Sheet {
  readonly terms: Term[];
  /** By `Node.index`. */
  readonly totals: number[];
}

export function termOf(nodes: readonly Node[], why: Source, scoreOn: (node: Node) => number): Term {
  return { scores: nodes.map(scoreOn), why };
}

/** A term that excludes the matching nodes, by default all. */
export function ban(nodes: readonly Node[], why: Source, matches: (node: Node) => boolean = () => true): Term {
  return { scores: nodes.map((node) => (matches(node) ? -INFINITY : 0)), why };
}

export function termOn(nodes: readonly Node[], why: Source, node: Node, score: number): Term {
  return termOf(nodes, why, (other) => (other === node ? score : 0));
}

export function sheetOf(nodes: readonly Node[], terms: readonly Term[]): Sheet {
  const sheet: Sheet = { terms: [], totals: nodes.map(() => 0) };
  for (const term of terms) add(sheet, term);
  return sheet;
}

export function copyOf({ terms, totals }: Sheet): Sheet {
  return { terms: terms.slice(), totals: totals.slice() };
}

export function scoreOn({ scores }: Pick<Term, "scores">, node: Node): number {
  return scores[node.index] ?? 0;
}

export function sumOn(terms: readonly Term[], node: Node): number {
  return terms.reduce((total, term) => addScores(total, scoreOn(term, node)), 0);
}

export function totalOn({ totals }: Sheet, node: Node): number {
  return totals[node.index] ?? 0;
}

/** Adds a term, unless it says nothing. */
export function add({ terms, totals }: Sheet, term: Term): void {
  let matters = false;
  for (let index = 0; index < totals.length; index += 1) {
    const score = term.scores[index] ?? 0;
    if (score === 0) continue;
    totals[index] = addScores(totals[index] ?? 0, score);
    matters = true;
  }
  if (matters) terms.push(term);
}

export function isMandatory(score: number): boolean {
  return Math.abs(score) >= INFINITY;
}
