// Reads cluster properties without evaluating rules (`literalValue`). This is for the properties that all nodes must
// read alike, whatever their release and clock, such as those that decide how votes are counted.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { memoize } from "../../kernel/objects.ts";
import { literalValue } from "./attribute-sets.ts";

/**
 * Caches the values of each <crm_config> by name. The coordinator reads them in every step, and the section can hold
 * thousands of records.
 */
const knownIn = memoize((_section: Element) => new Map<string, string | undefined>());

export function literalProperty(cib: Element, name: string): string | undefined {
  return literalPropertyIn(childNamed(cib, "configuration"), name);
}

/** Like `literalProperty`, for a <configuration>. */
export function literalPropertyIn(configuration: Element | undefined, name: string): string | undefined {
  const section = childNamed(configuration, "crm_config");
  if (section === undefined) return undefined;

  const known = knownIn(section);
  if (!known.has(name)) known.set(name, literalValue(section, "cluster_property_set", name));
  return known.get(name);
}
