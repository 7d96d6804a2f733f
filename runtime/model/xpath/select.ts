// Evaluates the paths of parse.ts, each in one pass over the tree.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { isComment } from "../cib/elements.ts";
import type { Condition, Lookup, Operand, Step } from "./parse.ts";

/** Caches the values of each `Lookup` by <configuration>, which is all that a lookup can read. */
const lookups = new WeakMap<Element, Map<string, ReadonlySet<string>>>();

function valuesOf({ source, steps, attribute }: Lookup, root: Element): ReadonlySet<string> {
  const configuration = childNamed(root, "configuration") ?? root;
  const cache = lookups.get(configuration) ?? new Map<string, ReadonlySet<string>>();
  lookups.set(configuration, cache);
  const known = cache.get(source);
  if (known !== undefined) return known;

  const values = new Set<string>();
  visitMatches(root, steps, (one) => {
    const value = attributeOf(one, attribute);
    if (value !== undefined) values.add(value);
  });
  cache.set(source, values);
  return values;
}

function attributeOf({ attributes }: Element, name: string): string | undefined {
  return Object.hasOwn(attributes, name) ? attributes[name] : undefined;
}

/**
 * The value of an operand. Undefined for a missing attribute, which is neither equal nor unequal to anything. Functions
 * take it as empty.
 */
function textOf(operand: Operand, one: Element): string | undefined {
  if ("attribute" in operand) return attributeOf(one, operand.attribute);

  const whole = textOf(operand.of, one) ?? "";
  const at = whole.indexOf(operand.separator);
  if (at < 0) return "";
  return operand.side === "before" ? whole.slice(0, at) : whole.slice(at + operand.separator.length);
}

function holds(condition: Condition, one: Element, root: Element): boolean {
  switch (condition.test) {
    case "and":
      return condition.parts.every((part) => holds(part, one, root));
    case "or":
      return condition.parts.some((part) => holds(part, one, root));
    case "not":
      return !holds(condition.part, one, root);
    case "exists":
      return attributeOf(one, condition.attribute) !== undefined;
    case "=":
      return textOf(condition.operand, one) === condition.literal;
    case "!=":
      return (textOf(condition.operand, one) ?? condition.literal) !== condition.literal;
    case "starts-with":
      return (textOf(condition.operand, one) ?? "").startsWith(condition.literal);
    case "contains":
      return (textOf(condition.operand, one) ?? "").includes(condition.literal);
    case "in": {
      const text = textOf(condition.operand, one);
      return text !== undefined && valuesOf(condition, root).has(text);
    }
  }
}

/** Whether an element has the name and meets the conditions of a step. Only a `Lookup` needs `root`. */
export function matchesStep(one: Element, { name, conditions }: Step, root = one): boolean {
  if (name === "*" ? isComment(one) : one.name !== name) return false;
  return conditions.every((condition) => holds(condition, one, root));
}

/** Calls `onMatch` for each selected element, in document order. `position` is valid only during the call. */
function visitMatches(
  root: Element,
  steps: readonly Step[],
  onMatch: (one: Element, position: readonly number[]) => void,
): void {
  const position: number[] = [];
  // `open` has the numbers of the steps that this element may match.
  const visit = (one: Element, open: ReadonlySet<number>): void => {
    const next = new Set<number>();
    for (const number of open) {
      const step = steps[number];
      if (step?.atAnyDepth) next.add(number);
      if (step !== undefined && matchesStep(one, step, root)) next.add(number + 1);
    }
    if (next.delete(steps.length)) onMatch(one, position);
    if (next.size === 0) return;
    one.children.forEach((child, index) => {
      position.push(index);
      visit(child, next);
      position.pop();
    });
  };
  visit(root, new Set([0]));
}

/** For each match, in document order, the index of each child on the way from the root. */
export function selectBySteps(root: Element, steps: readonly Step[]): (readonly number[])[] {
  const found: number[][] = [];
  visitMatches(root, steps, (_, position) => found.push([...position]));
  return found;
}
