// Inheritance of operations from a resource template.

/** Operations that never recur, whatever their interval. */
export const NOT_RECURRING: ReadonlySet<string> = new Set([
  ...["stop", "start", "demote", "promote", "reload-agent", "migrate_to", "migrate_from"],
]);
