// Lists the plugins that a CIB uses. Their processes start early, because the first call may come during a failover.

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

/** The <resources> section. It stays the same object while the resources are unchanged. */
export function resourcesOf(cib: Element): Element | undefined {
  return childNamed(childNamed(cib, "configuration"), "resources");
}

export function usedPlugins(resources: Element): readonly PluginReference[] {
  const found = new Map<string, PluginReference>();
  collect(resources, found);
  return [...found.values()];
}
