// Tests CIB changes on an excerpt: whether they reach the goal, and their side effects. Ties between nodes depend on all resources, so a change must help
// wherever the omitted ones run.

import { applyEdits } from "../../../../kernel/cib/edits.ts";
import type { Element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import type { Schedule } from "../../result.ts";
import { type Effect, effectsOf, harmOf, type Objective } from "./effects.ts";
import type { Excerpt } from "./excerpt.ts";
import { isReached } from "./goal.ts";
import type { Candidate } from "./proposal.ts";

export interface PlanOptions {
  readonly explain?: boolean;
  /** The number of omitted resources on each node. */
  readonly elsewhere?: Readonly<Record<string, number>>;
}

/** Schedules a CIB, always at the same instant. */
export type Planner = (cib: Element, options?: PlanOptions) => Schedule;

/** More than there are resources in any excerpt. */
const MANY = 1_000_000;

export class Trials {
  /** The remaining budget in full plans; an excerpt costs its share. */
  left: number;
  readonly #whole: Element;
  readonly #excerpt: Excerpt;
  readonly #resource: string;
  readonly #objective: Objective;
  readonly #planner: Planner;
  readonly #nodes: readonly string[];
  #before: Schedule | undefined;

  constructor(
    whole: Element,
    excerpt: Excerpt,
    query: { readonly resource: string; readonly objective: Objective; readonly nodes: readonly string[] },
    planner: Planner,
    left: number,
  ) {
    this.left = left;
    this.#whole = whole;
    this.#excerpt = excerpt;
    this.#resource = query.resource;
    this.#objective = query.objective;
    this.#nodes = query.nodes;
    this.#planner = planner;
  }

  #plan(cib: Element, share: number, options?: PlanOptions): Schedule {
    this.left -= share;
    return this.#planner(cib, options);
  }

  /** Places all omitted resources where they work against the goal. */
  #elsewhere(): Readonly<Record<string, number>> {
    const there = this.#objective.goal !== "absent";
    return Object.fromEntries(this.#nodes.map((node) => [node, (node === this.#objective.node) === there ? MANY : 0]));
  }

  #reached(cib: Element, plan: Schedule): boolean {
    return isReached(cib, this.#resource, this.#objective.node, this.#objective.goal, plan);
  }

  /** The side effects; undefined if the edits do not help, or the budget is spent. */
  effects(edits: readonly CibEdit[]): readonly Effect[] | undefined {
    if (this.left <= 0) return undefined;
    const { cib, whole, share } = this.#excerpt;
    const changed = applyEdits(cib, edits);
    if (!changed.ok) return undefined;
    const options = whole ? {} : { elsewhere: this.#elsewhere() };
    const plan = this.#plan(changed.cib, share, options);
    if (!this.#reached(changed.cib, plan)) return undefined;
    this.#before ??= this.#plan(cib, share, options);
    return effectsOf(this.#before, plan, this.#objective);
  }

  /** Like `effects`, on the full CIB. */
  onWhole(edits: readonly CibEdit[], before?: Schedule): readonly Effect[] | undefined {
    const changed = applyEdits(this.#whole, edits);
    if (!changed.ok) return undefined;
    const plan = this.#plan(changed.cib, 1);
    if (!this.#reached(changed.cib, plan)) return undefined;
    return effectsOf(before ?? this.#plan(this.#whole, 1), plan, this.#objective);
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
