// The verifier: checks a finished graph against the observed state, and drops what is unsafe. It shares no decision
// with the planner.
//
// README.md in this directory lists the checks. An "essential" action is one that is never dropped (`essentialsOf`).

import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { groupOf } from "../compile/accidents.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Group } from "../define/definitions.ts";
import { lacksQuorum } from "../observe/queries.ts";
import { bannedNodes, brokenColocations, brokenOrderings, overcommitments, strandedDependents } from "./constraints.ts";
import { earlyRecoveries, excessPrimaries, secondCopies } from "./copies.ts";
import { type Change, Course, changesRole, isArrival, isFence, type Objection, type Unit } from "./course.ts";
import {
  startsWithoutQuorum,
  startsWithoutTicket,
  ticketless,
  touchedUnmanaged,
  unreachableNodes,
} from "./permissions.ts";
import { Reachability } from "./precedence.ts";

/** Checks the constraints that a group implies: each member starts beside the one before it, and after it. */
function* brokenGroups(course: Course): Iterable<Objection> {
  for (const service of course.cluster.services) {
    const group = groupOf(service);
    if (group === undefined) continue;

    // The copies of an anonymous clone share their units.
    for (const { instances } of service.pool?.unique === false ? service.rows.slice(0, 1) : service.rows) {
      let previous: Unit | undefined;
      for (const member of course.unitsOf(instances)) {
        for (const change of member.changes) {
          const text = previous && faultOf(course, group, previous, change);
          if (text !== undefined) yield { change, text };
        }
        previous = member;
      }
    }
  }
}

function faultOf({ precedence }: Course, group: Group, previous: Unit, change: Change): string | undefined {
  const { id, operation, unit, node } = change;
  if (operation !== "start") return undefined;

  // A member that restarts in place splits the group no further. Without an order, it may be the first to start.
  const isApart =
    !previous.after.has(node) && !unit.before.has(node) && (group.ordered || previous.changes.some(isArrival));
  if (group.colocated && isApart) return `it must be with ${previous.id} (group ${group.id})`;

  const isLate = (first: Change) =>
    first.operation === "start" && first.node === node && !precedence.precedes(first.id, id);
  const isEarly = group.ordered && group.colocated && previous.changes.some(isLate);
  return isEarly ? `it does not follow the start of ${previous.id} (group ${group.id})` : undefined;
}

/** An action that fails several checks is reported for the first. */
const CHECKS = [
  ["unmanaged", touchedUnmanaged],
  ["unreachable", unreachableNodes],
  ["quorum", startsWithoutQuorum],
  ["ticket", startsWithoutTicket],
  ["fence", earlyRecoveries],
  ["second-copy", secondCopies],
  ["excess-primary", excessPrimaries],
  ["location", bannedNodes],
  ["colocation", brokenColocations],
  ["order", brokenOrderings],
  ["order", strandedDependents],
  ["group", brokenGroups],
  ["capacity", overcommitments],
] as const;

export interface Violation {
  readonly check: "cycle" | (typeof CHECKS)[number][0];
  readonly action: GraphAction;
  /** Completes "because ...". */
  readonly text: string;
}

export interface Verdict {
  /** What may run. It is the given graph if there is no violation. */
  readonly graph: TransitionGraph;
  readonly violations: readonly Violation[];
  /** For the id of each action that does not run, the violation that it has or depends on. */
  readonly dropped: ReadonlyMap<number, Violation>;
}

export function verify(cluster: Cluster, graph: TransitionGraph): Verdict {
  const violations: Violation[] = [];
  const dropped = new Map<number, Violation>();

  // Each round removes a real action or an edge, so the loop ends.
  for (let { synapses } = graph; ; ) {
    const precedence = new Reachability(synapses);
    const { runnable, stuck } = precedence;
    const verdict = { graph: synapses === graph.synapses ? graph : { ...graph, synapses }, violations, dropped };
    if (stuck.length === 0 && !synapses.some(({ action }) => changesRole(action))) return verdict;

    const course = new Course(cluster, precedence);
    const essential = essentialsOf(course, synapses);
    const found = violationsIn(course, essential);
    if (found.length === 0 && stuck.length === 0) return verdict;

    const lost = dependentsOf(precedence, found, essential);
    synapses = found.length === 0 ? released(synapses, runnable) : without(precedence, synapses, lost, essential);
    for (const violation of found) violations.push(violation);
    for (const [id, violation] of lost) if (!dropped.has(id)) dropped.set(id, violation);
  }
}

/** The actions that always run: fences, and the stops and demotions for a lost quorum or ticket. */
function essentialsOf(course: Course, synapses: readonly Synapse[]): ReadonlySet<number> {
  const { cluster } = course;
  const changes = lacksQuorum(cluster) ? course.changes : ticketless(course).flatMap((unit) => unit.changes);

  const retreats = changes.filter(({ operation }) => operation === "stop" || operation === "demote");
  const fences = synapses.filter(({ action }) => isFence(action)).map(({ action }) => action);
  return new Set([...retreats, ...fences].map(({ id }) => id));
}

function violationsIn(course: Course, essential: ReadonlySet<number>): Violation[] {
  const { runnable, stuck } = course.precedence;
  if (stuck.length > 0) {
    const actions = stuck.map(({ action }) => action).filter(({ id, kind }) => kind !== "pseudo" && !essential.has(id));
    return actions.map((action) => ({ check: "cycle", action, text: "it would wait forever" }));
  }

  const objections = new Map<number, Omit<Violation, "action">>();
  for (const [check, objectionsOf] of CHECKS) {
    for (const { change, text } of objectionsOf(course)) {
      const { id } = beginningOf(change);
      if (!essential.has(id) && !objections.has(id)) objections.set(id, { check, text });
    }
  }
  if (objections.size === 0) return [];
  return runnable.flatMap(({ action }) => {
    const objection = objections.get(action.id);
    return objection === undefined ? [] : { ...objection, action };
  });
}

/** The operation to drop for an objection. A migration that must not arrive must not leave either. */
function beginningOf(change: Change): Change {
  if (change.operation !== "migrate_from") return change;
  return change.unit.changes.find(({ operation }) => operation === "migrate_to") ?? change;
}

/** The offending actions and all that waits for them, up to an essential action. */
function dependentsOf(
  precedence: Reachability,
  violations: readonly Violation[],
  essential: ReadonlySet<number>,
): Map<number, Violation> {
  const lost = new Map(violations.map((violation) => [violation.action.id, violation]));

  // The iteration includes what it adds.
  for (const [id, violation] of lost) {
    for (const follower of precedence.followersOf(id))
      if (!essential.has(follower) && !lost.has(follower)) lost.set(follower, violation);
  }
  return lost;
}

/**
 * The graph without the `lost` actions. One that an essential action waits for becomes a barrier instead, which keeps
 * the order among the essential ones.
 */
function without(
  precedence: Reachability,
  synapses: readonly Synapse[],
  lost: ReadonlyMap<number, Violation>,
  essential: ReadonlySet<number>,
): Synapse[] {
  const awaited = new Set(essential);
  for (const id of awaited) for (const input of precedence.inputsOf(id)) awaited.add(input);

  return synapses.flatMap((synapse): Synapse | [] => {
    const { id } = synapse.action;
    if (!lost.has(id)) return synapse;
    if (!awaited.has(id)) return [];

    const operationKey = `dropped_${synapse.action.operationKey}`;
    return { ...synapse, action: { id, kind: "pseudo", operation: "barrier", operationKey, attributes: {} } };
  });
}

/**
 * For a graph in which only essential actions and barriers are stuck: removes their edges to each other and to what is
 * missing, so that they can run.
 */
function released(synapses: readonly Synapse[], runnable: readonly Synapse[]): Synapse[] {
  const free = new Set(runnable.map(({ action }) => action.id));
  return synapses.map((synapse) => ({ ...synapse, inputs: synapse.inputs.filter((id) => free.has(id)) }));
}
