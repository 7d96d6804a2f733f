// Checks the constraints that a group implies: each member starts beside the one before it, and after it.
//
// A "unit" is a member, with its nodes `before` and `after` the plan. A "change" is one operation on it (course.ts).

import { groupOf } from "../compile/accidents.ts";
import type { Group } from "../define/definitions.ts";
import { type Change, type Course, isArrival, type Objection, type Unit } from "./course.ts";

export function* brokenGroups(course: Course): Iterable<Objection> {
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
