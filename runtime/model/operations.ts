// Inheritance of operations from a resource template.

import type { Element } from "../kernel/cib/element.ts";

const DEFAULT_ROLES: ReadonlySet<string> = new Set(["started", "unpromoted", "slave"]);

/**
 * The name and the role of an operation. The interval is no part of it, so that a primitive can change that of its
 * template.
 */
function purposeOf({ attributes: { name, role = "Started" } }: Element): string {
  return DEFAULT_ROLES.has(role.toLowerCase()) ? `${name}` : `${name} ${role}`;
}

/** The operations of a template that those of its primitive do not replace. */
export function inheritedOperations(own: readonly Element[], template: readonly Element[]): readonly Element[] {
  const replaced = new Set(own.map(purposeOf));
  return template.filter((operation) => !replaced.has(purposeOf(operation)));
}

/** Operations that never recur, whatever their interval. */
export const NOT_RECURRING: ReadonlySet<string> = new Set([
  ...["stop", "start", "demote", "promote", "reload-agent", "migrate_to", "migrate_from"],
]);
