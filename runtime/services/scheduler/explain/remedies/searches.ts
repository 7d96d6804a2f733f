// The searches for changes of one report: each question once, all together within bounds.

import type { Element } from "../../../../kernel/cib/element.ts";
import { given } from "../../../../kernel/objects.ts";
import type { Schedule } from "../../result.ts";
import { stripInstance } from "../../state/tree.ts";
import { Excerpts } from "./excerpt.ts";
import { type Goal, isReached } from "./goal.ts";
import { type SearchResult, smallestChange } from "./smallest-change.ts";
import type { Planner } from "./trials.ts";

/** Changes are searched for so many questions in one report. */
const MAX_SEARCHES = 200;
/** Pairs of instance and node that all plans of a report may look at: some seconds' work. */
const MAX_PAIRS = 400_000;
/** Of these, so many for what resources do that nothing ties to the one that was asked about. */
const MAX_FAR_PAIRS = 60_000;
/** A search that may make fewer plans of the whole finds nothing. */
const MIN_TRIALS = 8;
const MAX_TRIALS = 600;

/** A CIB, and what its plans are made with. */
export interface Planned {
  readonly cib: Element;
  readonly schedule: Planner;
}

/** What would change a place, for one wish. */
export interface ChangeReport extends SearchResult {
  /** To run there, to be promoted there, not to run there. */
  readonly goal: Goal;
}

/** See the head of the file. */
export class Searches {
  readonly #planned: Planned;
  readonly #known = new Map<string, SearchResult>();
  readonly #trialsEach: number;
  /** Plans of the whole that may still be made to see what others do. */
  #far: number;
  /** Questions that came when enough had been searched for. */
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

  /** So many questions were left. */
  get unanswered(): number {
    return this.#left.size;
  }

  /** Empty when it is so already, or too much was asked for. */
  find(instance: string, node: string, goal: Goal): ChangeReport[] {
    const resource = stripInstance(instance);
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
