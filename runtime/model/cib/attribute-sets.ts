// Attribute sets (instance_attributes, meta_attributes, cluster_property_set, utilization): precedence, rules and
// id-ref. Source of the order: Pacemaker Explained, "score" of meta_attributes and instance_attributes.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { NONE } from "../../kernel/objects.ts";
import { type RuleInput, ruleHolds } from "../values/rule.ts";
import { parseScore } from "../values/score.ts";
import { sameText } from "../values/text.ts";

/** Follows id-ref; undefined for a dangling reference. */
export type Resolver = RuleInput["resolve"];

/** Builds its index of ids lazily. */
export function makeResolver(root: Element): Resolver {
  let index: Map<string, Element> | undefined;
  return (element) => {
    const reference = element.attributes["id-ref"];
    if (reference === undefined) return element;
    if (index === undefined) {
      index = new Map();
      addIds(root, index);
    }
    const target = index.get(`${element.name} ${reference}`);
    const name = element.attributes["name"];
    if (target === undefined || name === undefined || element.name !== "nvpair") return target;
    // A referencing nvpair may override the name.
    return { ...target, attributes: { ...target.attributes, name } };
  };
}

function addIds(element: Element, index: Map<string, Element>): void {
  const { id } = element.attributes;
  if (id !== undefined) {
    const key = `${element.name} ${id}`;
    if (!index.has(key)) index.set(key, element);
  }
  if (element.name === "status") return;
  for (const child of element.children) addIds(child, index);
}

function strengthOf({ name, attributes: { id, score } }: Element): number {
  if (name === "cluster_property_set" && id === "cib-bootstrap-options") return Number.MAX_SAFE_INTEGER;
  return score === undefined ? 0 : (parseScore(score) ?? 0);
}

/** The sets that apply, strongest first. Of two equally strong sets, the later one wins. */
function setsInForce(owner: Element | undefined, kind: string, input: RuleInput): readonly Element[] {
  let sets: Element[] | undefined;
  for (const child of owner?.children ?? NONE) {
    const set = child.name === kind ? input.resolve(child) : undefined;
    const rule = childNamed(set, "rule");
    if (set === undefined || (rule !== undefined && !ruleHolds(rule, input))) continue;

    if (sets === undefined) sets = [set];
    else sets.push(set);
  }

  if (sets === undefined || sets.length === 1) return sets ?? NONE;
  return sets.sort((left, right) => strengthOf(left) - strengthOf(right)).reverse();
}

/** The effective values of an owner's sets of one kind. */
export function valuesOf(owner: Element | undefined, kind: string, input: RuleInput): Map<string, string> {
  const values = new Map<string, string>();
  readSets(owner, kind, values, input);
  return values;
}

/** "#default" unsets an earlier value. */
export function isDefault(value: string): boolean {
  return value.startsWith("#") && sameText(value, "#default");
}

/** Whether an owner's sets of one kind depend on the time or on the node. */
export function hasRules(owner: Element, kind: string, resolve: Resolver): boolean {
  for (const child of owner.children) {
    if (child.name === kind && resolve(child)?.children.some((part) => part.name === "rule")) return true;
  }
  return false;
}

/**
 * The first such pair in a set without a rule, for state that all nodes and releases must read alike at any time
 * (votes). Options need `readSets`.
 */
export function literalValue(owner: Element | undefined, kind: string, name: string): string | undefined {
  for (const set of owner?.children ?? []) {
    if (set.name !== kind || set.children.some((child) => child.name === "rule")) continue;
    for (const { name: element, attributes } of set.children) {
      if (element === "nvpair" && attributes["name"] === name && attributes["value"] !== undefined) {
        return attributes["value"];
      }
    }
  }
  return undefined;
}
