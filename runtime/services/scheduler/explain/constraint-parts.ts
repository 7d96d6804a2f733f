// Maps rules and resource sets to their constraints, and finds when a date rule next changes.

import type { Element } from "../../../kernel/cib/element.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { ruleHolds } from "../../../model/values/rule.ts";
import { ruleInput } from "../state/attributes.ts";
import type { Cluster, PartOfConstraint } from "../state/state.ts";

export function partsOfConstraints(cluster: Cluster): ReadonlyMap<string, PartOfConstraint> {
  const parts = new Map<string, PartOfConstraint>();
  const section = configSection(cluster.cib, "constraints");
  for (const owner of section?.children ?? []) {
    const constraint = owner.attributes["id"] ?? "";
    for (const reference of owner.children) {
      if (reference.name !== "rule" && reference.name !== "resource_set") continue;
      const part = cluster.resolve(reference) ?? reference;
      const at = part.name === "rule" ? changesAt(cluster, part) : undefined;
      const changes = at === undefined ? {} : { changesInSeconds: at - cluster.now };
      const attributes = part.name === "rule" ? [...new Set(attributesOf(part))] : [];
      parts.set(part.attributes["id"] ?? "", { constraint, ...changes, attributes });
    }
  }
  return parts;
}

function attributesOf(part: Element): string[] {
  const { attribute } = part.attributes;
  const own = part.name === "expression" && attribute !== undefined && !attribute.startsWith("#") ? [attribute] : [];
  return [...own, ...part.children.flatMap(attributesOf)];
}

function changesAt(cluster: Cluster, rule: Element): number | undefined {
  let first: number | undefined;
  const note = (at: number) => {
    if (at > cluster.now && at < (first ?? at + 1)) first = at;
  };
  // Other terms may short-circuit the date on some nodes, so all nodes are evaluated.
  for (const node of cluster.sortedNodes) {
    ruleHolds(rule, ruleInput(cluster, { nodeAttributes: node.attributes, changesAt: note }));
  }
  return first;
}
