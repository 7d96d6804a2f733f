// Takes a cluster straight to the placement on which it comes to rest, which is one that no further plan changes.
//
// Placement is greedy, and depends on where resources run, so the next plan may overturn this one. A resource would
// then be interrupted twice. So before a healthy instance is interrupted, the next plans are computed in advance, until
// a placement recurs. Of those that recur, the plan goes to the one with the fewest interruptions. From there the same
// search finds none with fewer, so the cluster stays.
//
// "Plans come to rest" in README.md has the reasons. A projection is the cluster as the next plan would find it
// (projection.ts).

import type { Cluster } from "../compile/cluster.ts";
import { assignmentOf, type Decisions } from "../explain/decisions.ts";
import type { Instance } from "../observe/state.ts";
import { ranked } from "../place/lists.ts";
import { place } from "../place/place.ts";
import type { Assignment, Source } from "../place/placement.ts";
import { isInterchangeable, swapToStay } from "../place/rows.ts";
import { scoreOn } from "../place/terms.ts";
import { deriveSteps } from "../steps/steps.ts";
import { projectionOf } from "./projection.ts";
import { allSteps, goesDown, interrupts } from "./rounds.ts";

/** If no placement recurs within this many plans, each of them is a candidate. */
const MAX_PLANS = 12;

/** Returns the `direct` plan, or one that leads to the placement on which the cluster would come to rest. */
export function atRest(direct: Decisions, decideNext: (cluster: Cluster) => Decisions): Decisions {
  const steps = allSteps(direct);
  if (!steps.some(interrupts)) return direct;

  const next = projectionOf(direct);
  if (!steps.some(({ blocked }) => blocked) && isStable(direct, next)) return direct;

  const plans = [direct];
  const outcomes = [outcomeOf(direct.cluster, direct)];
  // The index of the plan whose outcome has come up again, or -1.
  let recurrence = -1;
  for (let last = direct; recurrence < 0 && plans.length < MAX_PLANS; ) {
    last = decideNext(last === direct ? next : projectionOf(last));
    const outcome = outcomeOf(direct.cluster, last);
    recurrence = outcomes.indexOf(outcome);
    outcomes.push(outcome);
    if (recurrence < 0) plans.push(last);
  }

  const candidates = plans.slice(Math.max(0, recurrence)).flatMap((plan) => shortcut(direct, plan) ?? []);
  return ranked(candidates, (candidate) => [-allSteps(candidate).filter(interrupts).length])[0] ?? direct;
}

/** Whether the next placement is the same. That is the usual case, and is found without deriving steps. */
function isStable(direct: Decisions, next: Cluster): boolean {
  const { assignments } = place(next);
  return direct.steps.paths.every(
    ({ node, role }, index) => assignments[index]?.node?.index === node?.index && assignments[index]?.role === role,
  );
}

/**
 * A key that is equal for two plans if they leave each instance that is not frozen on the same node and in the same
 * role.
 */
function outcomeOf({ instances }: Cluster, { steps }: Decisions): string {
  const places = instances
    .filter(({ frozen }) => frozen === undefined)
    .map((instance) => {
      const { node, role } = steps.paths[instance.index] ?? {};
      return `${isInterchangeable(instance.service) ? instance.primitive.id : instance.id} ${node?.index} ${role}`;
    });
  return places.sort().join();
}

/** A plan from the present state to where `later` ends. Undefined if one plan cannot get there. */
function shortcut(direct: Decisions, later: Decisions): Decisions | undefined {
  if (later === direct) return direct;

  const { cluster } = direct;
  const ends = new Map(
    cluster.instances.map((instance) => {
      const { node, role = "Stopped" } = later.steps.paths[instance.index] ?? {};
      return [instance, { node: node && cluster.nodes[node.index], role }];
    }),
  );
  for (const service of cluster.services) swapToStay(service, ends);

  const assignments = [...ends].map(([instance, end]): Assignment => {
    const assignment = assignmentOf(direct, instance);
    const isSame = instance.frozen !== undefined || (end.node === assignment.node && end.role === assignment.role);
    return isSame ? assignment : { ...assignment, ...end, why: { kind: "rest" } };
  });
  if (assignments.some(isPremature)) return undefined;

  const isAsBefore = ({ index }: Instance) => assignments[index]?.why.kind !== "rest";
  const holds = new Map([...direct.holds].filter(([instance, steps]) => isAsBefore(instance) || steps.some(goesDown)));
  const placement = { ...direct.placement, assignments };
  const decisions = { cluster, placement, holds, steps: deriveSteps(cluster, placement, holds) };

  // Each running instance must reach its end. A stopped one need not: its start may have been possible only on the way,
  // which is no reason to take that way.
  const arrives = ({ node, role }: Assignment, index: number) => {
    const path = decisions.steps.paths[index];
    return cluster.instances[index]?.active.length === 0 || (path?.node === node && path?.role === role);
  };
  return assignments.every(arrives) ? decisions : undefined;
}

/** The obstacles that a projection no longer has, but which hold until the plan has really run. */
const TRANSIENT_OBSTACLES: ReadonlySet<Source["kind"]> = new Set([
  "unavailable",
  "unreached",
  "multiple-active",
  "shutdown-lock",
  "recovery",
  "no-promotion-score",
]);

/** Whether the shortcut assigns a node or a role that one of those obstacles still forbids. */
function isPremature({ node, role, terms, promotion, why }: Assignment): boolean {
  if (why.kind !== "rest" || node === undefined) return false;

  const bans = terms.filter((term) => scoreOn(term, node) < 0);
  return [...bans, ...((role === "Promoted" && promotion?.terms) || [])].some((term) =>
    TRANSIENT_OBSTACLES.has(term.why.kind),
  );
}
