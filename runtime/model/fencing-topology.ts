// Whom a <fencing-level> is for. Levels that name their target in the same way make up one topology, and one topology counts for a node.
// Source of the rules: Pacemaker's fencer, which looks for the node's own name first and takes the first other topology that fits.

import type { Element } from "../kernel/cib/element.ts";
import { readPattern } from "./values/pattern.ts";
import { sameText } from "./values/text.ts";

/** Attributes of a level that say whom it is for. */
const TARGETS = ["target", "target-pattern", "target-attribute", "target-value"] as const;

/** The topologies that fit a node, as the levels they consist of. Only the first counts. */
export function topologiesFor(
  levels: readonly Element[],
  node: string,
  attributes: Readonly<Record<string, string>>,
): readonly (readonly Element[])[] {
  const own = levels.filter((level) => sameText(level.attributes["target"], node));
  if (own.length > 0) return [own];
  const topologies = new Map<string, Element[]>();
  for (const level of levels) {
    const key = TARGETS.map((name) => level.attributes[name] ?? "").join("\n");
    const topology = topologies.get(key);
    if (topology !== undefined) topology.push(level);
    else if (fits(level, node, attributes)) topologies.set(key, [level]);
  }
  return [...topologies.values()];
}

function fits(level: Element, node: string, attributes: Readonly<Record<string, string>>): boolean {
  if (level.attributes["target"] !== undefined) return false;
  const text = level.attributes["target-pattern"];
  if (text !== undefined) {
    const pattern = readPattern(text);
    return "match" in pattern && pattern.match(node) !== undefined;
  }
  const name = level.attributes["target-attribute"];
  return name !== undefined && attributes[name] !== undefined && attributes[name] === level.attributes["target-value"];
}
