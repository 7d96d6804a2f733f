// The meta attributes that are privileged settings (privileged-settings.ts). `remote-grants` lets an agent write
// cluster properties and the attributes of other nodes, and `compare-paths` makes a node list any directory as root.

import type { Element } from "../../kernel/cib/element.ts";
import { spreads } from "./privileged-settings.ts";

/** Whether the change from `before` to `after` lets this meta attribute reach a new place. */
export function spreadsOption(option: "remote-grants" | "compare-paths", before: Element, after: Element): boolean {
  // Every other value counts as an override, because a narrow value can override a wide one.
  const kind = { isPrivileged: (name: string) => name === option, isOverride: () => true, inheritsDefaults: true };
  return spreads(kind, before, after);
}
