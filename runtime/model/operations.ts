// Inheritance of operations from a resource template.

import type { Element } from "../kernel/cib/element.ts";

/** An operation overrides one of the template with the same name and kind of role. */
function operationSlot(operation: Element): string {
  const role = operation.attributes["role"];
  const special = role !== undefined && !["started", "unpromoted", "slave"].includes(role.toLowerCase());
  return `${operation.attributes["name"]}-${special ? role : ""}`;
}

export function inheritedOperations(own: readonly Element[], template: readonly Element[]): readonly Element[] {
  const taken = new Set(own.map(operationSlot));
  return template.filter((operation) => !taken.has(operationSlot(operation)));
}

/** Operations that never recur, whatever their interval. */
export const NOT_RECURRING: ReadonlySet<string> = new Set([
  ...["stop", "start", "demote", "promote", "reload-agent", "migrate_to", "migrate_from"],
]);
