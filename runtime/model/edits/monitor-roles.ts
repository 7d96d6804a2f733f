// Adjusts a resource's monitors when it becomes promotable or stops being so. A monitor for another role never runs.

import { childNamed, childrenNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { mapChildren } from "../cib/sections.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { isPromotedRole, isUnpromotedRole } from "../values/text.ts";
import { adviceOf, advisedId } from "./advised-timeouts.ts";
import type { IdMaker } from "./plan.ts";

const isPromoted = ({ attributes }: Element): boolean => isPromotedRole(attributes["role"]);
const isUnpromoted = ({ attributes }: Element): boolean => isUnpromotedRole(attributes["role"]);
const isMonitor = ({ attributes }: Element): boolean => attributes["name"] === "monitor";

/** Adds a monitor for the promoted role, which a monitor without a role does not cover. */
export function withPromotedMonitor(primitive: Element, fresh: IdMaker): Element {
  return withOperations(primitive, (operations) => {
    const monitors = operations.filter(isMonitor);
    const [first] = monitors;
    if (first === undefined || monitors.some(isPromoted)) return operations;
    const longest = Math.max(...monitors.map(({ attributes }) => parseIntervalMs(attributes["interval"])));
    // Two monitors of one resource cannot have the same interval.
    const interval = `${longest / 1_000 + 1}s`;
    const id = fresh(advisedId(`${primitive.attributes["id"]}-monitor-promoted`, adviceOf(first)));
    return [...operations, withChildren(withAttributes(first, { id, interval, role: "Promoted" }), [])];
  });
}

/**
 * Removes the monitor of the promoted role, unless there is no other monitor, and the roles of the remaining
 * operations.
 */
export function withoutMonitorRoles(primitive: Element): Element {
  return withOperations(primitive, (operations) => {
    const monitors = operations.filter(isMonitor);
    const kept = monitors.filter((monitor) => !isPromoted(monitor));
    const plain = kept.length === 0 ? monitors : kept;
    return operations
      .filter((operation) => !isMonitor(operation) || plain.includes(operation))
      .map((operation) =>
        isPromoted(operation) || isUnpromoted(operation) ? withAttributes(operation, { role: undefined }) : operation,
      );
  });
}

function withOperations(primitive: Element, change: (operations: readonly Element[]) => readonly Element[]): Element {
  const section = childNamed(primitive, "operations");
  if (section === undefined) return primitive;
  const next = withChildren(section, change(childrenNamed(section, "op")));
  return mapChildren(primitive, (child) => (child === section ? next : child));
}
