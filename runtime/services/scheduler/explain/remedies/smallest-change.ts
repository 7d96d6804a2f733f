// Searches for the smallest change that reaches a goal. Each trial edits the CIB and runs the scheduler, so the result is correct by construction, and no
// subset of it suffices. The cheapest change wins, counting its weight and its side effects.

import { applyEdits } from "../../../../kernel/cib/edits.ts";
import type { Element } from "../../../../kernel/cib/element.ts";
import { formatPath } from "../../../../kernel/cib/version.ts";
import type { CibEdit } from "../../../../kernel/messages.ts";
import { given } from "../../../../kernel/objects.ts";
import { lastWritten } from "../../../../model/cib/moment.ts";
import { propertiesOf } from "../../../../model/cib/properties.ts";
import { baseId, primitiveIds } from "../../../../model/cib/resources.ts";
import { configuredNodes } from "../../../../model/cib/sections.ts";
import { stepTo } from "../../../../model/edits/plan.ts";
import { isTrue } from "../../../../model/values/text.ts";
import type { Reason, Schedule } from "../../result.ts";
import { candidatesFor } from "./candidates.ts";
import type { Effect } from "./effects.ts";
import { Excerpts } from "./excerpt.ts";
import { type Goal, isReached } from "./goal.ts";
import { neighboursOf } from "./neighbours.ts";
import { missingFenceDevice, pingObstacle } from "./obstacles.ts";
import type { Candidate, ChangePart } from "./proposal.ts";
import { editsOf, type Planner, Trials, weightOf } from "./trials.ts";

/** A change with more parts is no longer small. */
const MAX_PARTS = 5;
const DEFAULT_TRIALS = 600;
/** Reserved for verifying that the result is minimal. */
const RESERVED_TRIALS = 64;
/** A single change this cheap is accepted without trying combinations. */
const CHEAP_ENOUGH = 5;

export interface ChangeSearch {
  readonly cib: Element;
  /** A configured resource or an instance. */
  readonly resource: string;
  readonly node: string;
  /** Defaults to "runs". */
  readonly goal?: Goal;
  readonly schedule: Planner;
  /** Reused if already computed for this CIB. */
  readonly excerpts?: Excerpts;
  /** Reused if already computed for this CIB. */
  readonly plan?: Schedule;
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

/** Returns an empty result if the goal is already reached. */
export function smallestChange(search: ChangeSearch): SearchResult {
  const { cib, resource, node, goal = "runs", schedule, maxTrials = DEFAULT_TRIALS } = search;
  const plan = search.plan ?? schedule(cib);
  if (isReached(cib, resource, node, goal, plan)) return {};
  const refused = noChanges(cib);
  if (refused !== undefined) return { none: refused };
  const excerpt = (search.excerpts ?? new Excerpts(cib)).of(resource);
  const neighbours = neighboursOf(excerpt.cib, resource);
  const [own] = neighbours;
  const primitives = own === undefined ? [] : primitiveIds(own.place.element);
  const nodes = configuredNodes(cib);
  const query = {
    resource,
    objective: { primitives, node, goal },
    nodes: nodes.map(({ attributes }) => attributes["uname"] ?? attributes["id"] ?? ""),
  };
  const trials = new Trials(cib, excerpt, query, schedule, maxTrials - 1);
  const candidates = candidatesFor(excerpt.cib, neighbours, node, goal);
  const unfenced = candidates.length === 0 ? undefined : missingFenceDevice(cib);
  if (unfenced !== undefined) return { none: unfenced };
  const found = findBest(trials, candidates);
  if (found === undefined) return { none: whyNone({ ...search, cib: excerpt.cib }, trials, candidates) };
  const change = describeChange(search, trials, found, plan, excerpt.whole);
  const deleted = change.parts.flatMap(({ deletes }) => deletes ?? []);
  const ping = pingObstacle(cib, plan, { resource, node, deleted });
  return ping === undefined ? { change } : { none: ping };
}

/** A partition without quorum accepts no changes. */
function noChanges(cib: Element): Reason | undefined {
  const policy = propertiesOf(cib, lastWritten(cib)).noQuorumPolicy;
  if (isTrue(cib.attributes["have-quorum"]) || policy === "ignore") return undefined;
  const text = "this partition has no quorum, and without it nothing can be changed. Start the nodes that are missing";
  return { code: "no-quorum", text };
}

function describeChange(
  search: ChangeSearch,
  trials: Trials,
  found: readonly Candidate[],
  plan: Schedule,
  whole: boolean,
): SmallestChange {
  const far = !whole && search.thorough !== false;
  // With the other resources' real placement, fewer parts may suffice.
  const onWhole = (list: readonly Candidate[]) => trials.onWhole(editsOf(list), plan);
  const needed = far ? (smallestPart(found, (part) => onWhole(part) !== undefined) ?? found) : found;
  const edits = editsOf(needed);
  const parts = needed.map(({ text, command, deletes, edits: own }) => ({
    text,
    ...given({ command, deletes }),
    edits: own,
  }));
  const everywhere = far ? onWhole(needed) : undefined;
  const effects = everywhere ?? trials.effects(edits) ?? [];
  return { edits, parts, effects, ...(whole || everywhere !== undefined ? {} : { moreMayMove: true }) };
}

/** Why nothing was found: the budget ran out, or no candidate removes the obstacle. */
function whyNone(search: ChangeSearch, trials: Trials, candidates: readonly Candidate[]): Reason {
  const { cib, resource, node, goal, schedule } = search;
  if (candidates.length === 0)
    return { code: "nothing-known", text: "there is nothing that could be changed for that" };
  if (trials.left <= 0) {
    return { code: "search-ended", text: "the search ended early; ask for this resource and this node alone" };
  }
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
  return { ...left, code: "nothing-helps", text: `${what}, because still ${left.text}` };
}

class Best {
  candidates: readonly Candidate[] | undefined;
  cost = Number.POSITIVE_INFINITY;
  readonly #trials: Trials;

  constructor(trials: Trials) {
    this.#trials = trials;
  }

  /** Skips the trial if its weight alone exceeds the best total cost. */
  offer(list: readonly Candidate[]): void {
    if (list.length === 0 || list.length > MAX_PARTS || weightOf(list) >= this.cost) return;
    const cost = this.#trials.cost(list) ?? Number.POSITIVE_INFINITY;
    if (cost >= this.cost) return;
    this.candidates = list;
    this.cost = cost;
  }
}

/** Tries single changes, then combinations that could be cheaper. */
function findBest(trials: Trials, candidates: readonly Candidate[]): readonly Candidate[] | undefined {
  const best = new Best(trials);
  const sorted = [...candidates].sort((one, other) => one.weight - other.weight);
  for (const candidate of sorted) best.offer([candidate]);
  if (best.cost <= CHEAP_ENOUGH) return best.candidates;
  const lighter = sorted.filter(({ weight }) => weight < best.cost);
  const together = fromUnions(trials, lighter);
  if (together !== undefined) best.offer(together);
  const limit = Math.min(MAX_PARTS, together === undefined ? 2 : together.length - 1);
  for (let size = 2; size <= limit; size += 1) combine(trials, best, lighter, size);
  return best.candidates === undefined || trials.left < 2 ** best.candidates.length
    ? undefined
    : smallestPart(best.candidates, (part) => helps(trials, part));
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

/** Maximal compatible sets: preferring the lighter or the heavier of exclusive candidates, first without and then with raised limits. */
function unions(candidates: readonly Candidate[]): (readonly Candidate[])[] {
  const harsh = new Set(compatible([...candidates].reverse()));
  const lists = [compatible(candidates), candidates.filter((candidate) => harsh.has(candidate))];
  return [...lists.map((list) => list.filter(({ widens }) => widens !== true)), ...lists];
}

/** Minimises each union that helps, and returns the lightest result. */
function fromUnions(trials: Trials, candidates: readonly Candidate[]): readonly Candidate[] | undefined {
  let best: readonly Candidate[] | undefined;
  const tried = new Set<string>();
  for (const union of unions(candidates)) {
    const key = union.map((candidate) => candidates.indexOf(candidate)).join(" ");
    if (tried.has(key)) continue;
    tried.add(key);
    const found = fromAll(trials, union);
    if (found !== undefined && weightOf(found) < (best === undefined ? Number.POSITIVE_INFINITY : weightOf(best)))
      best = found;
  }
  return best;
}

const helps = (trials: Trials, list: readonly Candidate[]) => trials.effects(editsOf(list)) !== undefined;

/** Applies all candidates, then drops the unnecessary ones, heaviest first. */
function fromAll(trials: Trials, candidates: readonly Candidate[]): readonly Candidate[] | undefined {
  let kept = candidates;
  if (!helps(trials, kept)) return undefined;
  for (const candidate of [...candidates].reverse()) {
    const fewer = kept.filter((each) => each !== candidate);
    if (helps(trials, fewer)) kept = fewer;
  }
  return kept;
}

function combine(
  trials: Trials,
  best: Best,
  candidates: readonly Candidate[],
  size: number,
  chosen: readonly Candidate[] = [],
  from = 0,
): void {
  if (size === 0) best.offer(chosen);
  if (size === 0) return;
  for (let i = from; i <= candidates.length - size && trials.left > RESERVED_TRIALS; i += 1) {
    const next = candidates[i];
    if (next === undefined || chosen.some((other) => exclude(other, next))) continue;
    combine(trials, best, candidates, size - 1, [...chosen, next], i + 1);
  }
}

function smallestPart(
  candidates: readonly Candidate[],
  help: (part: readonly Candidate[]) => boolean,
): readonly Candidate[] | undefined {
  const subsets = Array.from({ length: 2 ** candidates.length - 1 }, (_, i) =>
    candidates.filter((_candidate, k) => ((i + 1) >> k) & 1),
  );
  subsets.sort((one, other) => one.length - other.length || weightOf(one) - weightOf(other));
  return subsets.find(help);
}
