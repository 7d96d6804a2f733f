// The size of a configuration once its references are expanded. A small document can refer to one large set thousands
// of times.

import type { Element } from "../../kernel/cib/element.ts";

const REFERENCES = ["id-ref", "template"] as const;
/** The longest chain of references: a primitive names a template, which names a set, which names a rule or a pair. */
const LONGEST_CHAIN = 3;

/**
 * Counts elements, with each `id-ref` and `template` expanded. Takes linear time. Each pass uses the sizes that the
 * previous pass has found, and so expands one more link of a chain.
 */
export function expandedSize(configuration: Element): number {
  let sizes = new Map<string, number>();
  let total = 0;
  for (let depth = 0; depth <= LONGEST_CHAIN; depth += 1) {
    const referred = sizes;
    const found = new Map<string, number>();
    const sizeOf = ({ attributes, children }: Element): number => {
      let size = 1;
      for (const name of REFERENCES) size += referred.get(attributes[name] ?? "") ?? 0;
      for (const child of children) size += sizeOf(child);
      const { id } = attributes;
      if (id) found.set(id, Math.max(size, found.get(id) ?? 0));
      return size;
    };
    const before = total;
    total = sizeOf(configuration);
    if (total === before) break;
    sizes = found;
  }
  return total;
}
