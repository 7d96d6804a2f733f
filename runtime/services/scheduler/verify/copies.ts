// Checks that at no point of a plan a resource has too many copies or primaries, or is recovered before its fence.
//
// A `distrusted` node is unclean.

import { isAnonymous, lacksQuorum, requiresFencing } from "../observe/queries.ts";
import type { Node } from "../observe/state.ts";
import { type Change, type Course, isArrival, type Objection, type Unit } from "./course.ts";

/**
 * Whether a copy on a lost node does not count. With requires=quorum or nothing, the administrator accepts that it may
 * survive.
 */
function isWrittenOff({ cluster }: Course, unit: Unit, node: Node): boolean {
  return !requiresFencing(unit) && (cluster.distrusted.has(node) || node.presence === "offline");
}

/** A clone's copy that starts where it is already adds no copy, and takes over from no other node. */
function isRestartOfCopy({ unit, node }: Change): boolean {
  return isAnonymous(unit) && unit.before.has(node);
}

/** A partition without quorum cannot fence, but may go on recovering what runs in it. */
function runsInPartitionWithoutQuorum({ cluster }: Course, { before }: Unit): boolean {
  return lacksQuorum(cluster) && [...before.keys()].some(({ presence }) => presence === "online");
}

/**
 * Whether a clone's copies only move within a partition without quorum. The partition ends with no more of them, so
 * none takes over from the other side.
 */
function isMoveWithoutQuorum({ cluster }: Course, unit: Unit): boolean {
  const count = (roles: Unit["after"]) => [...roles.keys()].filter(({ presence }) => presence === "online").length;
  return lacksQuorum(cluster) && isAnonymous(unit) && count(unit.after) <= count(unit.before);
}

function namesOf(nodes: Iterable<Node>): string {
  return [...nodes].map(({ name }) => name).join(" and ");
}

/**
 * Objects to a start while the resource may still be active on another node or, for an anonymous clone, on clone-max
 * others.
 */
export function* secondCopies(course: Course): Iterable<Objection> {
  for (const change of course.changes) {
    const { operation, unit, node } = change;
    if (operation !== "start") continue;

    const limit = isAnonymous(unit) ? (unit.service.pool?.size ?? 1) : 1;
    const earlier = unit.changes.slice(0, unit.changes.indexOf(change)).filter(isArrival);
    const others = new Set(earlier.map((arrival) => arrival.node));
    for (const other of unit.before.keys()) {
      if (!isWrittenOff(course, unit, other) && !course.hasEndedBefore(unit, other, change)) others.add(other);
    }
    // What has not been probed may be active.
    for (const probe of isAnonymous(unit) ? [] : unit.probes) {
      if (probe.node.kind === "member" && !course.precedence.precedes(probe.id, change.id)) others.add(probe.node);
    }
    others.delete(node);

    if (others.size >= limit && !isRestartOfCopy(change))
      yield { change, text: `it may still be active on ${namesOf(others)}` };
  }
}

/**
 * Objects to a promotion while promoted-max other copies may be promoted, from before the plan or by an earlier
 * operation in it.
 */
export function* excessPrimaries(course: Course): Iterable<Objection> {
  const promotions = new Map<Unit["primitive"], Change[]>();
  for (const change of course.changes) {
    const { operation, unit, node } = change;
    if (operation !== "promote") continue;

    const earlier = promotions.get(unit.primitive) ?? [];
    promotions.set(unit.primitive, [...earlier, change]);
    const primaries = new Map(earlier.map((other) => [`${other.unit.id} ${other.node.index}`, other.node]));
    for (const peer of course.unitsOf(unit.service.rows.flatMap((row) => row.instances))) {
      for (const [other, role] of peer.primitive === unit.primitive ? peer.before : []) {
        if (role !== "Promoted" || isWrittenOff(course, peer, other)) continue;
        if (!course.hasEndedBefore(peer, other, change, ["demote", "stop"]))
          primaries.set(`${peer.id} ${other.index}`, other);
      }
    }
    primaries.delete(`${unit.id} ${node.index}`);

    if (primaries.size < (unit.service.pool?.promotedMax ?? 0)) continue;
    const names = namesOf(primaries.values());
    yield { change, text: primaries.size === 0 ? "it may have no primary" : `it may still be promoted on ${names}` };
  }
}

/** Nothing takes over from an unclean node before that is off. */
export function* earlyRecoveries(course: Course): Iterable<Objection> {
  for (const node of course.cluster.distrusted.keys()) {
    for (const change of course.changes) {
      const { operation, unit } = change;
      if ((operation !== "start" && operation !== "promote") || !requiresFencing(unit)) continue;
      if (isRestartOfCopy(change) && (operation === "start" || unit.before.get(change.node) === "Promoted")) continue;
      if (node.presence === "offline" && isMoveWithoutQuorum(course, unit)) continue;

      // A member that has not reported on the resource may run it. A restart in place makes that no worse.
      const isUnknown =
        !unit.before.has(change.node) &&
        !runsInPartitionWithoutQuorum(course, unit) &&
        node.kind === "member" &&
        !unit.instances.some(({ facts }) => facts.some((fact) => fact.node === node));
      // A pool's copy in an unclean guest does not hold up the copies on other nodes.
      const ranThere =
        unit.before.has(node) && (node.kind !== "guest" || change.node === node || unit.service.pool === undefined);
      if ((ranThere || isUnknown) && !course.isDownBefore(node, change))
        yield { change, text: `it may be active on ${node.name}, which is not fenced by then` };
    }
  }
}
