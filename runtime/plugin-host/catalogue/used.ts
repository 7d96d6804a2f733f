// Which plugins a CIB uses. Their processes are started as soon as the CIB says so: when one is needed for the first time, it
// may be in the midst of a failover.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import type { PluginReference } from "../types.ts";

function collect(element: Element, found: Map<string, PluginReference>): void {
  for (const kind of SANDBOXED_KINDS) {
    const name = KINDS[kind].usedBy(element);
    if (name !== undefined) found.set(`${kind} ${name}`, { kind, name });
  }
  for (const child of element.children) collect(child, found);
}

/** The resources of a CIB, as one object that stays the same while they do. */
export function resourcesOf(cib: Element): Element | undefined {
  return childNamed(childNamed(cib, "configuration"), "resources");
}

/** The agents and fence devices that these resources name. */
export function usedPlugins(resources: Element): readonly PluginReference[] {
  const found = new Map<string, PluginReference>();
  collect(resources, found);
  return [...found.values()];
}
