// Runs the remedy searches of one report, with memoization and a shared budget.

import { baseId } from "../../../../model/cib/resources.ts";
import type { InstanceExplanation, NodeExplanation, Schedule } from "../../result.ts";
import { excerptsOf } from "./excerpt.ts";
import { type Goal, isReached } from "./goal.ts";
import { MAX_TRIALS, type Planned, type SearchResult, smallestChange } from "./smallest-change.ts";

const MAX_SEARCHES = 200;
/** Budget of one report, in scheduled pairs of instance and node: a few seconds. */
const MAX_PAIRS = 400_000;
/** An overview gets this part of the searches and of the budget. */
const OVERVIEW_SHARE = 0.1;
/** The part of the budget for side effects on unrelated resources. */
const MAX_FAR_PAIRS = 60_000;
/** A search with fewer trials finds nothing. */
const MIN_TRIALS = 8;

export interface ChangeReport extends SearchResult {
  readonly goal: Goal;
}

export interface NodeReport extends NodeExplanation {
  /** Empty where nothing was searched for. */
  readonly changes: readonly ChangeReport[];
}

export interface Searches {
  /** Omits the goals that are already reached, and those beyond the budget. */
  answer(instance: InstanceExplanation, node: NodeExplanation, goals: readonly Goal[]): NodeReport;
  /** The searches beyond the limit. */
  readonly skipped: ReadonlySet<string>;
}

/** `questions` is the number of searches to expect, among which the budget is divided. */
export function createSearches(
  { cib, schedule }: Planned,
  plan: Schedule,
  questions: number,
  isOverview = false,
): Searches {
  const scale = isOverview ? OVERVIEW_SHARE : 1;
  const maxSearches = MAX_SEARCHES * scale;
  const pairs = Math.max(1, (plan.explanation?.instances[0]?.nodes.length ?? 1) * plan.placements.length);
  const share = (MAX_PAIRS * scale) / pairs / Math.max(1, Math.min(questions, maxSearches));
  const common = { cib, schedule, plan, maxTrials: Math.min(MAX_TRIALS, Math.max(MIN_TRIALS, share)) };
  let fullPlansLeft = Math.max(1, Math.floor((MAX_FAR_PAIRS * scale) / pairs));

  const excerptOf = excerptsOf(cib);
  const known = new Map<string, ChangeReport[]>();
  const skipped = new Set<string>();
  const find = (resource: string, node: string, goal: Goal): ChangeReport[] => {
    const key = `${goal} ${resource} ${node}`;
    if (known.has(key) || isReached(cib, resource, node, goal, plan)) return known.get(key) ?? [];

    if (known.size < maxSearches) {
      const thorough = fullPlansLeft > 0;
      const result = smallestChange({ ...common, resource, node, goal, thorough, excerpt: excerptOf(resource) });
      if (result.change !== undefined) fullPlansLeft -= 1;
      known.set(key, [{ goal, ...result }]);
    } else skipped.add(key);
    return known.get(key) ?? [];
  };
  const answer: Searches["answer"] = ({ resource }, node, goals) => ({
    ...node,
    changes: goals.flatMap((goal) => find(baseId(resource), node.node, goal)),
  });
  return { answer, skipped };
}
