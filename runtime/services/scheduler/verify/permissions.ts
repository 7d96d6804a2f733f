// Checks that the cluster may act at all: on that node, with its quorum and tickets, and on that resource.

import { isWithheld } from "../compile/tickets.ts";
import { isOffLimits, lacksQuorum } from "../observe/queries.ts";
import { type Change, type Course, isArrival, type Objection, type Unit } from "./course.ts";

function raisesRole(change: Change): boolean {
  return isArrival(change) || change.operation === "promote";
}

/** Objects to operations on members that cannot run them. Other nodes are exempt: the same plan may connect them. */
export function* unreachableNodes({ cluster, changes }: Course): Iterable<Objection> {
  for (const change of changes) {
    const { node } = change;
    if (node.kind !== "member") continue;

    if (node.presence === "offline") yield { change, text: `${node.name} is offline` };
    else if (cluster.distrusted.has(node) && raisesRole(change))
      yield { change, text: `${node.name} has to be fenced` };
  }
}

export function* startsWithoutQuorum({ cluster, changes }: Course): Iterable<Objection> {
  if (!lacksQuorum(cluster)) return;

  const policy = cluster.definitions.properties.noQuorumPolicy;
  for (const change of changes.filter(raisesRole)) {
    const { operation, unit } = change;
    if (unit.primitive.settings.requires === "nothing") continue;

    // Under freeze, a partition goes on recovering what it has. Under demote, that holds for unpromoted copies.
    const running = [...unit.before].filter(
      ([node, role]) => node.presence === "online" && (operation !== "promote" || role === "Promoted"),
    );
    const mayRecover =
      policy === "freeze" || (policy === "demote" && operation !== "promote" && unit.service.pool?.promotable === true);
    if (!mayRecover || running.length === 0) yield { change, text: "this partition has no quorum" };
  }
}

/** The units that depend on a ticket that this site must not use. */
export function ticketless(course: Course): Unit[] {
  return course.unitsOf(
    course.cluster.ticketDependencies.filter(isWithheld).flatMap(({ subject }) => subject.rows.flat()),
  );
}

export function* startsWithoutTicket(course: Course): Iterable<Objection> {
  for (const dependency of course.cluster.ticketDependencies.filter(isWithheld)) {
    const { subject, role, ticket } = dependency;
    for (const change of course.unitsIn(subject, role === "Promoted").flatMap((unit) => unit.changes)) {
      const needsTicket = role === "Promoted" ? change.operation === "promote" : raisesRole(change);
      if (needsTicket) yield { change, text: `this site does not hold the ticket ${ticket.id}` };
    }
  }
}

export function* touchedUnmanaged({ changes }: Course): Iterable<Objection> {
  for (const change of changes) {
    const { unit, node } = change;
    const isFrozenThere = ({ frozen, active }: (typeof unit.instances)[number]) =>
      frozen !== undefined && (unit.instances.length === 1 || active.some((fact) => fact.node === node));

    if (unit.instances.some((instance) => isOffLimits(instance, node)))
      yield { change, text: `${node.name} is in maintenance` };
    else if (!unit.primitive.settings.managed || unit.instances.some(isFrozenThere))
      yield { change, text: "it is not managed" };
  }
}
