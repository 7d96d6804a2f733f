// Plans in rounds, until the placement asks for nothing that cannot happen. Each round places the resources and derives
// their steps. A step that is blocked becomes a hold, which the next round's placement works around. So no resource
// makes way, or restarts, for a step that never runs. README.md in this directory has an example.

import { amended, flatMap, groupBy } from "../../../kernel/objects.ts";
import type { Cluster } from "../compile/cluster.ts";
import { assignmentOf, type Decisions, stepsOf } from "../explain/decisions.ts";
import { factOn } from "../observe/queries.ts";
import { holdOn } from "../place/holds.ts";
import { place } from "../place/place.ts";
import type { Assignment } from "../place/placement.ts";
import { type BlockedStep, chainOf, linkCounter, type Premise, type RoleStep } from "../steps/step.ts";
import { deriveSteps } from "../steps/steps.ts";
import { deferredSteps } from "./deferred.ts";

type Held = Decisions["holds"];

/** Bounds the time for a large cluster in which one node after another turns out to be blocked. */
const MAX_ROUNDS = 24;

export function decideFeasible(cluster: Cluster, known: Held = new Map()): Decisions {
  const first = round(cluster, known);

  let last = first;
  for (let count = 1; count < MAX_ROUNDS; count += 1) {
    const obstacles = obstaclesIn(last);
    if (obstacles.length === 0) break;
    last = round(cluster, withHolds(last.holds, last, obstacles));
  }

  // If every step of the first round is blocked, the cluster is at rest. It stays so, even if the holds have freed a
  // node that another resource would prefer.
  return last !== first && allSteps(first).every(isBlocked) && allSteps(last).some(interrupts) ? first : last;
}

function round(cluster: Cluster, holds: Held): Decisions {
  const placement = place(cluster, holds);
  return { cluster, placement, holds, steps: deriveSteps(cluster, placement, holds) };
}

export function withHolds(holds: Held, decisions: Decisions, steps: readonly BlockedStep[]): Held {
  const added = steps.map((step) => ({
    isEverywhere: isBlockedEverywhere(step),
    wanted: assignmentOf(decisions, step.instance),
    ...step,
  }));
  return groupBy([...holds.values(), added].flat(), ({ instance }) => instance);
}

/** For reports: an instance whose step is held has the assignment that it cannot reach. */
export function asWanted(decisions: Decisions): Decisions {
  const assignments = decisions.placement.assignments.slice();
  for (const [instance, held] of decisions.holds) {
    const blocked = stepsOf(decisions, instance).filter(isBlocked);
    const hold = held.find((step) => blocked.some(({ operation }) => operation === step.operation));
    if (hold !== undefined) assignments[instance.index] = hold.wanted;
  }
  return amended(decisions, { placement: { ...decisions.placement, assignments } });
}

export function allSteps({ steps }: Decisions): RoleStep[] {
  return flatMap(steps.paths, (path) => path.steps);
}

function isBlocked(step: RoleStep): step is BlockedStep {
  return step.blocked !== undefined;
}

export function goesDown({ operation }: RoleStep): boolean {
  return operation === "stop" || operation === "demote";
}

/** Whether the step stops or demotes a healthy copy. */
export function interrupts(step: RoleStep): boolean {
  const { instance, node, blocked, implied } = step;
  return goesDown(step) && !blocked && !implied && factOn(instance, node)?.failed === undefined;
}

/**
 * The blocked steps that are to be held next. A hold is never removed, and holding one step may free others. So each
 * round holds only the first of these classes that has any: steps that are put off (deferred.ts), the steps of
 * instances that cannot stop or be demoted, and starts and promotions.
 */
function obstaclesIn(decisions: Decisions): BlockedStep[] {
  const { holds } = decisions;
  const steps = allSteps(decisions);
  const deferred = deferredSteps(decisions, steps).filter((step) => !holdOn(holds, step.instance, step.operation));
  if (deferred.length > 0) return deferred;

  // The blocked steps that are not held yet. Only a held step has `wanted`.
  const fresh = steps.filter((step): step is BlockedStep => isBlocked(step) && !("wanted" in step));

  // Stops and demotions come first.
  const stays = (step: BlockedStep) => goesDown(step) && !holdOn(holds, step.instance, step.operation);
  const stuck = new Set(fresh.filter(stays).map(({ instance }) => instance));
  if (stuck.size > 0) return fresh.filter(({ instance }) => stuck.has(instance));

  // Blocked starts and promotions are worth another round only if they may harm another resource.
  const arrivals = fresh.filter((step) => !goesDown(step));
  if (arrivals.length === 0 || !mayCostOthers(decisions)) return [];

  // A second hold would stop a running copy. Such steps are held last, because the copy's restart or missing peer may
  // be due only to one of the other arrivals.
  const isCrowded = decisions.placement.assignments.some(isCrowdedOut);
  const missingIn = linkCounter(({ kind }) => isCrowded && kind === "missing");
  const postponementOf = ({ instance, blocked }: BlockedStep) =>
    instance.active.length === 0 ? 0 : 2 * missingIn(blocked) + Number(holdOn(holds, instance, "start") !== undefined);

  // Among the rest, hold those whose obstacle is least likely to disappear in a later round.
  const doubtsIn = linkCounter((link) => mayChange(decisions, link));
  return lowest(lowest(arrivals, postponementOf), ({ blocked }) => doubtsIn(blocked));
}

function lowest(steps: readonly BlockedStep[], rankOf: (step: BlockedStep) => number): BlockedStep[] {
  const byRank = groupBy(steps, rankOf);
  return byRank.get(Math.min(...byRank.keys())) ?? [];
}

/** Whether a blocked start or promotion may be the cause of an interruption, or keep a rival from its turn. */
function mayCostOthers(decisions: Decisions): boolean {
  const avoidableIn = linkCounter((link) => {
    if (link.kind === "placement") return assignmentOf(decisions, link.instance).node !== undefined;
    return link.kind === "derived" ? ["repeat-after", "cold-move"].includes(link.rule) : link.kind === "changed";
  });
  const costs = (step: RoleStep) =>
    isBlocked(step) ? step.operation === "promote" : interrupts(step) && avoidableIn(step.why) > 0;

  return allSteps(decisions).some(costs) || decisions.placement.assignments.some(isCrowdedOut);
}

/** Whether the instance has no node, and a lack of capacity or a negative colocation counts against it. */
function isCrowdedOut({ node, terms }: Assignment): boolean {
  if (node !== undefined) return false;
  return terms.some(({ why }) => why.kind === "capacity" || (why.kind === "colocation" && why.colocation.score < 0));
}

/**
 * Whether this reason for a blocked step may be gone in a later round: another copy may step in, or a rival may give
 * its node back.
 */
function mayChange(decisions: Decisions, link: Premise): boolean {
  if (link.kind === "placement") return isCrowdedOut(assignmentOf(decisions, link.instance));
  if (link.kind !== "derived" || link.tie === undefined) return link.kind === "full";
  return link.instance.service.pool !== undefined || link.tie.kind === "connection" || link.tie.kind === "host";
}

/**
 * Whether the step would be blocked on any other node too. What blocks a copy of a clone may be peculiar to its node.
 */
function isBlockedEverywhere({ instance: { service }, blocked }: BlockedStep): boolean {
  const cause = chainOf(blocked, ({ tie }) => tie !== undefined).at(-1);
  if (service.definition.kind !== "clone") return service.pool === undefined;
  if (cause?.kind !== "derived") return cause?.kind === "no-quorum";

  const lacksPrerequisite =
    cause.tie?.kind === "ordering" && (cause.claim === "no start" || cause.claim === "no promote");
  return cause.tie?.kind === "promotion" || (lacksPrerequisite && !service.definition.pool.interleave);
}
