// Matches <fencing-level> elements to nodes. Levels with the same target specification form one topology, and one
// topology applies to a node. Source of the rules: Pacemaker's fencer, which tries the node's name first, then the
// first other topology that matches.

import type { Element } from "../kernel/cib/element.ts";
import { readPattern } from "./values/pattern.ts";
import { sameText } from "./values/text.ts";

const TARGETS = ["target", "target-pattern", "target-attribute", "target-value"] as const;

/** The topologies that match a node, each as a list of its levels. Only the first applies. */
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
