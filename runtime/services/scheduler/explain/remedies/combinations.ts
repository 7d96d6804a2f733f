// Finds the cheapest combination of candidates that helps, counting its weight and its side effects.

import { formatPath } from "../../../../kernel/cib/version.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import { stepTo } from "../../../../model/edits/plan.ts";
import { type Effect, harmOf } from "./effects.ts";
import type { Candidate } from "./proposal.ts";

/** A change with more parts is no longer small. */
const MAX_PARTS = 5;
/** Reserved for verifying that the result is minimal. */
const RESERVED_TRIALS = 64;
/** A single change this cheap is accepted without trying combinations. */
const CHEAP_ENOUGH = 5;

export type Combination = readonly Candidate[];

/** Plans with a combination applied, and returns its side effects. Undefined if the combination does not help. */
export type Trial = (combination: Combination) => readonly Effect[] | undefined;

function weightOf(combination: Combination): number {
  return combination.reduce((sum, { weight }) => sum + weight, 0);
}

/** Tries single changes, then combinations that could be cheaper. */
export function cheapest(candidates: Combination, trial: Trial, trialsLeft: () => number): Combination | undefined {
  let best: Combination | undefined;
  let bestCost = Number.POSITIVE_INFINITY;
  const offer = (parts: Combination): void => {
    const weight = weightOf(parts);
    const effects = parts.length > 0 && parts.length <= MAX_PARTS && weight < bestCost ? trial(parts) : undefined;
    if (effects === undefined || weight + harmOf(effects) >= bestCost) return;
    best = parts;
    bestCost = weight + harmOf(effects);
  };
  const offerEach = (size: number, remaining: Combination, chosen: Combination): void => {
    for (const [i, next] of remaining.entries()) {
      if (remaining.length - i < size || trialsLeft() <= RESERVED_TRIALS) return;
      if (chosen.some((other) => exclude(other, next))) continue;
      if (size === 1) offer([...chosen, next]);
      else offerEach(size - 1, remaining.slice(i + 1), [...chosen, next]);
    }
  };

  const sorted = candidates.toSorted((one, other) => one.weight - other.weight);
  for (const candidate of sorted) offer([candidate]);
  if (bestCost <= CHEAP_ENOUGH) return best;

  // Apply as many candidates as possible at once, and drop those that are not needed.
  const lighter = sorted.filter(({ weight }) => weight < bestCost);
  const [together] = unions(lighter)
    .flatMap((union) => (trial(union) ? [withoutNeedless(union, trial)] : []))
    .sort((one, other) => weightOf(one) - weightOf(other));
  if (together !== undefined) offer(together);

  // Try all smaller combinations, or all pairs if that has not helped.
  const limit = Math.min(MAX_PARTS, together === undefined ? 2 : together.length - 1);
  for (let size = 2; size <= limit; size += 1) offerEach(size, lighter, []);
  return best === undefined || trialsLeft() < 2 ** best.length ? undefined : smallestSubset(best, trial);
}

/** Drops each candidate without which the rest still helps, the heaviest first. */
function withoutNeedless(union: Combination, trial: Trial): Combination {
  return union.reduceRight((kept, candidate) => {
    const fewer = kept.filter((each) => each !== candidate);
    return trial(fewer) ? fewer : kept;
  }, union);
}

/**
 * The subset that still helps with the fewest parts, and then the least weight. Each bit pattern selects one subset.
 */
export function smallestSubset(parts: Combination, trial: Trial): Combination | undefined {
  const subsets = Array.from({ length: 2 ** parts.length - 1 }, (_, i) => parts.filter((_, k) => ((i + 1) >> k) & 1));
  return subsets.sort((one, other) => one.length - other.length || weightOf(one) - weightOf(other)).find(trial);
}

function target(edit: CibEdit): string {
  if (edit.edit === "put") return formatPath([...edit.parent, stepTo(edit.element)]);
  return edit.edit === "replace-configuration" ? "" : formatPath(edit.path);
}

/** A put or delete affects the whole subtree. */
function covers(edit: CibEdit, other: CibEdit): boolean {
  return edit.edit !== "set" && target(other).startsWith(`${target(edit)}/`);
}

/** Edits of one element collide, unless they set different attributes. */
function collide(one: CibEdit, other: CibEdit): boolean {
  if (target(one) !== target(other)) return covers(one, other) || covers(other, one);
  if (one.edit !== "set" || other.edit !== "set") return true;
  return Object.keys(one.attributes).some((name) => name in other.attributes);
}

/** True if two candidates cannot be combined. */
function exclude(one: Candidate, other: Candidate): boolean {
  if (one.instead !== undefined && one.instead === other.instead) return true;
  return one.edits.some((mine) => other.edits.some((its) => collide(mine, its)));
}

/** Keeps the first of mutually exclusive candidates. */
function compatible(candidates: readonly Candidate[]): Candidate[] {
  const kept: Candidate[] = [];
  for (const candidate of candidates) if (!kept.some((other) => exclude(candidate, other))) kept.push(candidate);
  return kept;
}

/**
 * Maximal compatible sets: preferring the lighter or the heavier of exclusive candidates, first without and then with
 * raised limits.
 */
export function unions(candidates: Combination): Combination[] {
  const lists = [compatible(candidates), compatible(candidates.toReversed()).reverse()];
  const all = [...lists.map((list) => list.filter(({ widens }) => widens !== true)), ...lists];
  const distinct = new Map(all.map((union) => [union.map((one) => candidates.indexOf(one)).join(), union]));
  return [...distinct.values()];
}
