// The meta attributes that are privileged settings. `remote-grants` lets an agent write cluster properties and the
// attributes of other nodes, and `compare-paths` has root list any directory.

import type { Element } from "../../kernel/cib/element.ts";
import { spreads } from "./privileged-settings.ts";

export function spreadsOption(option: "remote-grants" | "compare-paths", before: Element, after: Element): boolean {
  // A narrow value can override a wide one.
  const kind = { isPrivileged: (name: string) => name === option, isOverride: () => true, inheritsDefaults: true };
  return spreads(kind, before, after);
}
