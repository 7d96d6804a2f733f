// Tests CIB changes on an excerpt: whether they reach the goal, and their side effects. Ties between nodes depend on all resources, so a change must help
// wherever the omitted ones run.

import { applyEdits } from "../../../../kernel/cib/edits.ts";
import type { Element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import type { Schedule } from "../../result.ts";
import type { Candidate } from "./candidate.ts";
import { type Effect, effectsOf, harmOf, type Wish } from "./effects.ts";
import type { Excerpt } from "./excerpt.ts";
import { isReached } from "./goal.ts";

export interface PlanWish {
  readonly explain?: boolean;
  /** The number of omitted resources on each node. */
  readonly elsewhere?: Readonly<Record<string, number>>;
}

/** Schedules a CIB, always at the same instant. */
export type Planner = (cib: Element, wish?: PlanWish) => Schedule;

/** More than there are resources in any excerpt. */
const MANY = 1_000_000;

export class Trials {
  /** The remaining budget in full plans; an excerpt costs its share. */
  left: number;
  readonly #whole: Element;
  readonly #excerpt: Excerpt;
  readonly #resource: string;
  readonly #wish: Wish;
  readonly #planner: Planner;
  readonly #nodes: readonly string[];
  #before: Schedule | undefined;

  constructor(
    whole: Element,
    excerpt: Excerpt,
    asked: { readonly resource: string; readonly wish: Wish; readonly nodes: readonly string[] },
    planner: Planner,
    left: number,
  ) {
    this.left = left;
    this.#whole = whole;
    this.#excerpt = excerpt;
    this.#resource = asked.resource;
    this.#wish = asked.wish;
    this.#nodes = asked.nodes;
    this.#planner = planner;
  }

  #plan(cib: Element, share: number, wish?: PlanWish): Schedule {
    this.left -= share;
    return this.#planner(cib, wish);
  }

  /** Places all omitted resources where they work against the goal. */
  #elsewhere(): Readonly<Record<string, number>> {
    const there = this.#wish.goal !== "absent";
    return Object.fromEntries(this.#nodes.map((node) => [node, (node === this.#wish.node) === there ? MANY : 0]));
  }

  #reached(cib: Element, plan: Schedule): boolean {
    return isReached(cib, this.#resource, this.#wish.node, this.#wish.goal, plan);
  }

  /** The side effects; undefined if the edits do not help, or the budget is spent. */
  effects(edits: readonly CibEdit[]): readonly Effect[] | undefined {
    if (this.left <= 0) return undefined;
    const { cib, whole, share } = this.#excerpt;
    const changed = applyEdits(cib, edits);
    if (!changed.ok) return undefined;
    const wish = whole ? {} : { elsewhere: this.#elsewhere() };
    const plan = this.#plan(changed.cib, share, wish);
    if (!this.#reached(changed.cib, plan)) return undefined;
    this.#before ??= this.#plan(cib, share, wish);
    return effectsOf(this.#before, plan, this.#wish);
  }

  /** Like `effects`, on the full CIB. */
  onWhole(edits: readonly CibEdit[], before?: Schedule): readonly Effect[] | undefined {
    const changed = applyEdits(this.#whole, edits);
    if (!changed.ok) return undefined;
    const plan = this.#plan(changed.cib, 1);
    if (!this.#reached(changed.cib, plan)) return undefined;
    return effectsOf(before ?? this.#plan(this.#whole, 1), plan, this.#wish);
  }

  /** Weight plus side effects; undefined if the candidates do not help. */
  cost(candidates: readonly Candidate[]): number | undefined {
    const effects = this.effects(editsOf(candidates));
    return effects === undefined ? undefined : weightOf(candidates) + harmOf(effects);
  }
}

export function editsOf(candidates: readonly Candidate[]): CibEdit[] {
  return candidates.flatMap(({ edits }) => edits);
}

export function weightOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((sum, { weight }) => sum + weight, 0);
}
