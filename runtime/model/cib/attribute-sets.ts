// Attribute sets (instance_attributes, meta_attributes, cluster_property_set, utilization): precedence, rules and
// id-ref. Source of the order: Pacemaker Explained, "score" of meta_attributes and instance_attributes.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { type RuleInput, ruleHolds } from "../values/rule.ts";
import { parseScore } from "../values/score.ts";
import { sameText } from "../values/text.ts";

/** Follows id-ref; undefined for a dangling reference. */
export type Resolver = RuleInput["resolve"];

/** The set of cluster properties that wins over all others, whatever their scores. */
const BOOTSTRAP_SET = "cib-bootstrap-options";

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

function scoreOf(set: Element): number {
  const text = set.attributes["score"];
  return text === undefined ? 0 : (parseScore(text) ?? 0);
}

function rankOf(set: Element): number {
  return set.name === "cluster_property_set" && set.attributes["id"] === BOOTSTRAP_SET ? 1 : 0;
}

const NO_SETS: readonly Element[] = [];

/** An owner's sets of one kind by precedence: highest score first, then last in document order. */
function setsByPrecedence(owner: Element, kind: string, resolve: Resolver): readonly Element[] {
  let sets: Element[] | undefined;
  for (const child of owner.children) {
    if (child.name !== kind) continue;
    const set = resolve(child);
    if (set === undefined) continue;
    if (sets === undefined) sets = [set];
    else sets.unshift(set);
  }
  if (sets === undefined) return NO_SETS;
  if (sets.length < 2) return sets;
  return sets.sort((one, other) => rankOf(other) - rankOf(one) || scoreOf(other) - scoreOf(one));
}

/**
 * Adds the pairs of an owner's sets to `values`, keeping existing names. `sources` receives the nvpair behind each
 * added value.
 */
export function readSets(
  owner: Element | undefined,
  kind: string,
  values: Map<string, string>,
  input: RuleInput,
  sources?: Map<string, Element>,
): void {
  if (owner === undefined) return;
  for (const set of setsByPrecedence(owner, kind, input.resolve)) {
    const rule = childNamed(set, "rule");
    if (rule !== undefined && !ruleHolds(rule, input)) continue;

    // The oldest schemas wrap the pairs in <attributes>.
    for (const child of (childNamed(set, "attributes") ?? set).children) {
      const pair = child.name === "nvpair" ? input.resolve(child) : undefined;
      if (pair === undefined) continue;
      const { name, value } = pair.attributes;
      if (name === undefined || value === undefined) continue;
      if (isDefault(value)) {
        values.delete(name);
        sources?.delete(name);
      } else if (!values.has(name)) {
        values.set(name, value);
        sources?.set(name, pair);
      }
    }
  }
}

/** The effective values of an owner's sets of one kind. */
export function valuesOf(owner: Element | undefined, kind: string, input: RuleInput): Map<string, string> {
  const values = new Map<string, string>();
  readSets(owner, kind, values, input);
  return values;
}

/** "#default" unsets an earlier value. */
export function isDefault(value: string): boolean {
  return sameText(value, "#default");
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
