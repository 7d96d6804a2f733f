// Attribute sets (instance_attributes, meta_attributes, cluster_property_set, utilization): precedence, rules and
// id-ref. Source of the order: Pacemaker Explained, "score" of meta_attributes and instance_attributes.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { flatMap, NONE } from "../../kernel/objects.ts";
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

/**
 * One value for a name. In a list of assignments, the first for a name takes effect. The value "#default" cancels
 * itself and all earlier assignments for its name.
 */
export interface Assignment {
  readonly name: string;
  readonly value: string;
  /** Where it comes from: for a set, the nvpair, after following its id-ref. */
  readonly source: Element;
}

/** The assignments in the owners' sets of one kind, in order of precedence: by owner, then by set, then as written. */
export function assignmentsOf(
  owners: readonly (Element | undefined)[],
  kind: string,
  input: RuleInput,
): readonly Assignment[] {
  const assignments: Assignment[] = [];
  for (const set of flatMap(owners, (owner) => setsInForce(owner, kind, input))) {
    // An <attributes> element, the old wrapper of a set's pairs, hides the pairs beside it.
    for (const child of (childNamed(set, "attributes") ?? set).children) {
      const assignment = assignmentBy(child, input.resolve);
      if (assignment !== undefined) assignments.push(assignment);
    }
  }
  return assignments;
}

/** Undefined for anything but a complete nvpair, or a reference to one. */
function assignmentBy(written: Element, resolve: Resolver): Assignment | undefined {
  const source = written.name === "nvpair" ? resolve(written) : undefined;
  if (source === undefined) return undefined;

  const { name, value } = source.attributes;
  return name === undefined || value === undefined ? undefined : { name, value, source };
}

const isReset = ({ value }: Assignment): boolean => isDefault(value);

/** The assignments that no "#default" cancels. */
export function uncancelled(assignments: readonly Assignment[]): readonly Assignment[] {
  if (!assignments.some(isReset)) return assignments;

  const lastResets = new Map(assignments.flatMap((item, position) => (isReset(item) ? [[item.name, position]] : [])));
  return assignments.filter(({ name }, position) => position > (lastResets.get(name) ?? -1));
}

/** The assignment that gives a name its value, if any. */
export function assignmentFor(assignments: readonly Assignment[], name: string): Assignment | undefined {
  return uncancelled(assignments).find((assignment) => assignment.name === name);
}

/** The value of each name, in the order of the assignments that take effect. */
export function effectiveValues(assignments: readonly Assignment[]): Map<string, string> {
  const effective = new Map<string, string>();
  for (const { name, value } of uncancelled(assignments)) if (!effective.has(name)) effective.set(name, value);
  return effective;
}

/** The effective values of an owner's sets of one kind. */
export function valuesOf(owner: Element | undefined, kind: string, input: RuleInput): Map<string, string> {
  return effectiveValues(assignmentsOf([owner], kind, input));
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
 * The value of the first pair with this name in a set without a rule. Use it for state that all nodes and releases must
 * read alike at any time, such as votes. Options need `assignmentsOf`.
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
