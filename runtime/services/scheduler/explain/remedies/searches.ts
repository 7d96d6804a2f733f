// Runs the remedy searches of one report, with memoization and a shared budget.

import type { Element } from "../../../../kernel/cib/element.ts";
import { given } from "../../../../kernel/objects.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import type { Schedule } from "../../result.ts";
import { Excerpts } from "./excerpt.ts";
import { type Goal, isReached } from "./goal.ts";
import { type SearchResult, smallestChange } from "./smallest-change.ts";
import type { Planner } from "./trials.ts";

const MAX_SEARCHES = 200;
/** Budget of one report, in scheduled pairs of instance and node: a few seconds. */
const MAX_PAIRS = 400_000;
/** The part of the budget for side effects on unrelated resources. */
const MAX_FAR_PAIRS = 60_000;
/** A search with fewer trials finds nothing. */
const MIN_TRIALS = 8;
const MAX_TRIALS = 600;

export interface Planned {
  readonly cib: Element;
  readonly schedule: Planner;
}

export interface ChangeReport extends SearchResult {
  readonly goal: Goal;
}

export class Searches {
  readonly #planned: Planned;
  readonly #known = new Map<string, SearchResult>();
  readonly #trialsEach: number;
  /** Remaining full plans for finding side effects. */
  #far: number;
  /** Searches skipped because MAX_SEARCHES was reached. */
  readonly #left = new Set<string>();
  readonly #plan: Schedule;
  readonly #excerpts: Excerpts;

  constructor(planned: Planned, plan: Schedule, questions: number) {
    this.#planned = planned;
    this.#plan = plan;
    this.#excerpts = new Excerpts(planned.cib);
    const nodes = (plan.explanation?.instances ?? []).map((one) => one.nodes.length);
    const pairs = Math.max(1, ...nodes) * Math.max(1, plan.placements.length);
    const each = MAX_PAIRS / pairs / Math.max(1, Math.min(questions, MAX_SEARCHES));
    this.#trialsEach = Math.min(MAX_TRIALS, Math.max(MIN_TRIALS, each));
    this.#far = Math.max(1, Math.floor(MAX_FAR_PAIRS / pairs));
  }

  get unanswered(): number {
    return this.#left.size;
  }

  /** Empty if the goal is already reached, or the budget is spent. */
  find(instance: string, node: string, goal: Goal): ChangeReport[] {
    const resource = baseId(instance);
    const key = `${goal} ${resource} ${node}`;
    let result = this.#known.get(key);
    if (result === undefined) {
      const { cib, schedule } = this.#planned;
      if (isReached(cib, resource, node, goal, this.#plan)) return [];
      if (this.#known.size >= MAX_SEARCHES) {
        this.#left.add(key);
        return [];
      }
      const thorough = this.#far > 0;
      result = smallestChange({
        cib,
        resource,
        node,
        goal,
        schedule,
        thorough,
        excerpts: this.#excerpts,
        plan: this.#plan,
        maxTrials: this.#trialsEach,
      });
      if (thorough && result.change !== undefined) this.#far -= 1;
      this.#known.set(key, result);
    }
    return [{ goal, ...given({ change: result.change, none: result.none }) }];
  }
}
