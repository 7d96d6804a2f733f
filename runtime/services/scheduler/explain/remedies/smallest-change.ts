// Searches for the smallest change that reaches a goal. Each trial edits the CIB and runs the scheduler, so the result
// is correct by construction, and no subset of it suffices.
//
// To save time, the trials run on an excerpt of the CIB (excerpt.ts). The result is then checked on the whole CIB.

import { assert } from "../../../../kernel/assert.ts";
import { applyEdits } from "../../../../kernel/cib/edits.ts";
import type { Element } from "../../../../kernel/cib/element.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import { given } from "../../../../kernel/objects.ts";
import { baseId } from "../../../../model/cib/resources.ts";
import { configuredNodes } from "../../../../model/cib/sections.ts";
import type { Reason, Schedule, ScheduleOptions } from "../../result.ts";
import { candidatesFor } from "./candidates.ts";
import { type Combination, cheapest, smallestSubset, type Trial, unions } from "./combinations.ts";
import { type Effect, effectsOf, fencedBy, type Objective } from "./effects.ts";
import { type Excerpt, excerptsOf } from "./excerpt.ts";
import { type Goal, isReached } from "./goal.ts";
import { neighboursOf } from "./neighbours.ts";
import {
  failedPreflight,
  lostCarrier,
  lostFencing,
  missingFenceDevice,
  missingQuorum,
  pingObstacle,
  stoppedCluster,
} from "./obstacles.ts";
import type { ChangePart } from "./proposal.ts";

export const MAX_TRIALS = 600;
/** More than there are resources in any excerpt. */
const MANY = 1_000_000;

export type PlanOptions = Pick<ScheduleOptions, "explain" | "elsewhere">;

/** Schedules a CIB, always at the same instant. */
export type Planner = (cib: Element, options?: PlanOptions) => Schedule;

export interface Planned {
  readonly cib: Element;
  readonly schedule: Planner;
}

export interface ChangeSearch extends Planned {
  /** A configured resource or an instance. */
  readonly resource: string;
  readonly node: string;
  /** Defaults to "runs". */
  readonly goal?: Goal;
  /** Reused if already computed for this CIB. */
  readonly excerpt?: Excerpt;
  /** Reused if already computed for this CIB. */
  readonly plan?: Schedule;
  /** In full plans; an excerpt costs its share. */
  readonly maxTrials?: number;
  /** Find the side effects on all resources, even if that needs a full plan. */
  readonly thorough?: boolean;
}

/** A minimal change that reaches the goal. */
export interface SmallestChange {
  readonly edits: readonly CibEdit[];
  /** The same edits, as steps for the operator. */
  readonly parts: readonly ChangePart[];
  /** Side effects, worst first. */
  readonly effects: readonly Effect[];
  /** Unrelated resources may move too; they were not checked. */
  readonly moreMayMove?: true;
}

export interface SearchResult {
  readonly change?: SmallestChange;
  /** Why no change was found. */
  readonly none?: Reason;
}

const NOTHING_KNOWN: Reason = { code: "nothing-known", text: "no setting affects that" };
const ENDED: Reason = {
  code: "search-ended",
  text: "the search ended early; ask for this resource and this node alone",
};

const editsOf = (parts: Combination): CibEdit[] => parts.flatMap(({ edits }) => edits);

/** Searches for the change. Returns an empty result if the goal is already reached. */
export function smallestChange(search: ChangeSearch): SearchResult {
  const { cib, resource, node, goal = "runs", schedule, plan = schedule(cib), maxTrials = MAX_TRIALS } = search;
  if (isReached(cib, resource, node, goal, plan)) return {};

  const standstill = missingQuorum(cib) ?? (goal === "absent" ? undefined : stoppedCluster(cib));
  if (standstill !== undefined) return { none: standstill };

  const excerpt = search.excerpt ?? excerptsOf(cib)(resource);
  const neighbours = neighboursOf(excerpt.cib, resource);
  // A cleanup would hide the failure for which a node is being fenced, while the service may still run there.
  const fenced: ReadonlySet<string | undefined> = fencedBy(plan);
  const candidates = candidatesFor(excerpt.cib, neighbours, node, goal).filter(({ cleansUp }) => !fenced.has(cleansUp));
  const objective = { resource, primitives: neighbours[0]?.primitives ?? [], node, goal };
  const obstacle =
    lostCarrier(cib, plan, objective) ??
    lostFencing(cib, plan, objective) ??
    (candidates.length === 0 ? NOTHING_KNOWN : missingFenceDevice(cib)) ??
    (goal === "absent" ? undefined : failedPreflight(cib, objective.primitives, node));
  if (obstacle !== undefined) return { none: obstacle };

  let trialsLeft = maxTrials - 1;
  // A trial applies a combination of changes and plans again. It returns the side effects, or undefined if the goal is
  // missed. It costs the fraction of the resources that it plans (`share`).
  const trialOn = ({ cib: original, share }: Excerpt, known?: Schedule): Trial => {
    const planOf = (document: Element) => {
      trialsLeft -= share;
      return schedule(document, share === 1 ? {} : { elsewhere: worstLoad(cib, objective) });
    };
    let before = known;
    return (parts) => {
      const changed = applyEdits(original, editsOf(parts));
      const after = changed.ok ? planOf(changed.cib) : undefined;
      if (after === undefined || !isReached(original, resource, node, goal, after)) return undefined;
      before ??= planOf(original);
      return effectsOf(before, after, objective);
    };
  };

  const onExcerpt = trialOn(excerpt);
  const tried = new Map<Combination, ReturnType<Trial>>();
  const trial: Trial = (parts) => (trialsLeft > 0 ? tried.set(parts, onExcerpt(parts)).get(parts) : undefined);
  const found = cheapest(candidates, trial, () => trialsLeft);
  if (found === undefined)
    return { none: trialsLeft > 0 ? remainingObstacle({ ...search, cib: excerpt.cib }, candidates) : ENDED };

  // With the other resources' real placement, fewer parts may suffice.
  const onWhole = excerpt.share < 1 && search.thorough !== false ? trialOn({ cib, share: 1 }, plan) : undefined;
  const needed = (onWhole && smallestSubset(found, onWhole)) ?? found;
  const deleted = needed.flatMap(({ deletes }) => deletes ?? []);
  const ping = pingObstacle(cib, plan, objective, deleted);
  if (ping !== undefined) return { none: ping };

  const parts = needed.map(({ text, command, deletes, edits }) => given({ text, command, deletes, edits }));
  const everywhere = onWhole?.(needed);
  const effects = everywhere ?? tried.get(found);
  assert(effects !== undefined, "a change is found by a trial that succeeds");

  const unready = failedPreflight(cib, arrivalsOn(node, effects), node);
  if (unready !== undefined) return { none: unready };

  const change = { edits: editsOf(needed), parts, effects };
  return { change: excerpt.share === 1 || everywhere !== undefined ? change : { ...change, moreMayMove: true } };
}

/** The primitives that the side effects bring to the node. */
function arrivalsOn(target: string, effects: readonly Effect[]): string[] {
  const arrivals = effects.filter(({ effect, node, to }) => (effect === "starts" ? node : to) === target);
  return arrivals.flatMap(({ resource }) => resource ?? []);
}

/**
 * The loads to assume for the resources that an excerpt omits. They break ties between nodes, so they are put where
 * they work against the goal.
 */
function worstLoad(cib: Element, { node, goal }: Objective): Record<string, number> {
  const names = configuredNodes(cib).map(({ attributes: { id = "", uname = id } }) => uname);
  const loaded = names.filter((name) => (goal === "absent" ? name !== node : name === node));
  return Object.fromEntries(loaded.map((name) => [name, MANY]));
}

/** What is still in the way after all candidates are applied. */
function remainingObstacle({ cib, resource, node, goal, schedule }: ChangeSearch, candidates: Combination): Reason {
  const [all = candidates] = unions(candidates);
  const changed = applyEdits(cib, editsOf(all));
  const plan = changed.ok ? schedule(changed.cib, { explain: true }) : undefined;
  const own = plan?.explanation?.instances.filter((one) => baseId(one.resource) === baseId(resource)) ?? [];

  const blocked = own.flatMap(({ actions }) => actions).find(({ state }) => state === "blocked")?.because[0];
  // The instance to promote usually runs there already.
  const unpromoted = goal === "promoted" ? own.find((one) => one.node === node)?.because : undefined;
  const promotion = unpromoted?.find(({ code }) => /promotion|promoted|target-role/.test(code));
  const excluded = promotion ?? own.flatMap(({ nodes }) => nodes).find((one) => one.node === node)?.excluded;

  const what = `all ${candidates.length} candidate changes together do not suffice`;
  const left = blocked ?? excluded;
  if (left === undefined) return { code: "nothing-helps", text: what };
  return { ...left, code: "nothing-helps", text: `${what}: even then, ${left.text}` };
}
