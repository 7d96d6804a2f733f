// Tries changes of a CIB: whether the wish comes true with them, and what they do besides. It is tried on an excerpt. Equal nodes are
// told apart by all that runs on them, so a change has to help wherever the rest of the resources is.

import { applyEdits } from "../../../../kernel/cib/edits.ts";
import type { Element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import type { Schedule } from "../../result.ts";
import type { Candidate } from "./candidate.ts";
import { type Effect, effectsOf, harmOf, type Wish } from "./effects.ts";
import type { Excerpt } from "./excerpt.ts";
import { isReached } from "./goal.ts";

/** How a plan is to be made. */
export interface PlanWish {
  /** With reasons. */
  readonly explain?: boolean;
  /** Resources that the CIB leaves out, counted by node. */
  readonly elsewhere?: Readonly<Record<string, number>>;
}

/** Makes the plan of a CIB; always at the same moment. */
export type Planner = (cib: Element, wish?: PlanWish) => Schedule;

/** More than there are resources in any excerpt. */
const MANY = 1_000_000;

/** See the head of the file. */
export class Trials {
  /** Plans of the whole that may still be made; one of an excerpt counts as its part. */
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

  /** All that is left out is where it speaks against the wish. */
  #elsewhere(): Readonly<Record<string, number>> {
    const there = this.#wish.goal !== "absent";
    return Object.fromEntries(this.#nodes.map((node) => [node, (node === this.#wish.node) === there ? MANY : 0]));
  }

  #reached(cib: Element, plan: Schedule): boolean {
    return isReached(cib, this.#resource, this.#wish.node, this.#wish.goal, plan);
  }

  /** What the edits do besides; undefined when they do not help, or nothing may be tried any more. */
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

  /** The same, with all resources looked at. */
  onWhole(edits: readonly CibEdit[], before?: Schedule): readonly Effect[] | undefined {
    const changed = applyEdits(this.#whole, edits);
    if (!changed.ok) return undefined;
    const plan = this.#plan(changed.cib, 1);
    if (!this.#reached(changed.cib, plan)) return undefined;
    return effectsOf(before ?? this.#plan(this.#whole, 1), plan, this.#wish);
  }

  /** How much a person gives up by changes that help; undefined when they do not. */
  cost(candidates: readonly Candidate[]): number | undefined {
    const effects = this.effects(editsOf(candidates));
    return effects === undefined ? undefined : weightOf(candidates) + harmOf(effects);
  }
}

/** All that they change. */
export function editsOf(candidates: readonly Candidate[]): CibEdit[] {
  return candidates.flatMap(({ edits }) => edits);
}

/** What they weigh by themselves. */
export function weightOf(candidates: readonly Candidate[]): number {
  return candidates.reduce((sum, { weight }) => sum + weight, 0);
}
