// Judges the difference between two CIBs by a user's ACL rules (rules.ts). To change an element's attributes, or to
// create it, the user needs write access to that element. To delete it, to reorder its children, or to change
// when it applies, the user needs write access to everything below it, too.

import { type Element, sameAttributes, sameElement, sameElements } from "../../kernel/cib/element.ts";
import { stepOf } from "../../kernel/cib/version.ts";
import type { CibPath } from "../../kernel/messages.ts";
import { type Rights, rightsIn } from "./rights.ts";
import type { Rule } from "./rules.ts";

export interface Denial {
  readonly action: "create" | "modify" | "delete" | "reorder";
  /** The user can read this element or has sent it, so a message may name it. */
  readonly path: CibPath;
}

/** The first part of a change that the rules do not allow. */
export function deniedWrite(before: Element, after: Element, rules: readonly Rule[]): Denial | undefined {
  return deniedBetween(rightsIn(before, rules), rightsIn(after, rules), []);
}

/** Identifies siblings across two versions of their parent. Those without an id count by their order. */
export function siblingKeys(siblings: readonly Element[]): string[] {
  const counts = new Map<string, number>();
  return siblings.map(({ name, attributes: { id } }) => {
    const key = id === undefined ? name : `${name} ${id}`;
    const count = counts.get(key) ?? 0;
    counts.set(key, count + 1);
    return `${count} ${key}`;
  });
}

function byKey({ element, children }: Rights): Map<string, Rights> {
  const keys = siblingKeys(element.children);
  return new Map(children.map((child, at) => [keys[at] ?? "", child]));
}

function deniedBetween(before: Rights, after: Rights, path: CibPath): Denial | undefined {
  if (sameElement(before.element, after.element)) return undefined;
  // The element must be writable after the change too. Otherwise the right to set one option would allow renaming it to
  // any other.
  const isWritable = before.access === "write" && after.access === "write";
  if (!isWritable && !sameAttributes(before.element, after.element)) return { action: "modify", path };

  const old = byKey(before);
  const fresh = byKey(after);
  for (const [key, child] of old)
    if (!fresh.has(key) && !child.isAllWritable) return { action: "delete", path: [...path, stepOf(child.element)] };

  for (const [key, child] of fresh) {
    const earlier = old.get(key);
    const childPath = [...path, stepOf(child.element)];
    const denial = earlier === undefined ? deniedCreation(child, childPath) : deniedBetween(earlier, child, childPath);
    if (denial !== undefined) return denial;
  }

  // A rule with a date is a lifetime: it ends or begins all that the element sets.
  const isRescheduled = !sameElements(timedRules(before.element), timedRules(after.element));
  if (isRescheduled && !before.isAllWritable) return { action: "modify", path };

  // Order has meaning, as in a group, and concerns all of the children.
  const order = [...fresh.keys()].filter((key) => old.has(key));
  const isInOrder = [...old.keys()].filter((key) => fresh.has(key)).every((key, at) => key === order[at]);
  return isInOrder || before.isAllWritable ? undefined : { action: "reorder", path };
}

function timedRules({ children }: Element): Element[] {
  // A rule that is only referred to may have a date.
  const mayHaveDate = ({ name, attributes, children }: Element): boolean =>
    name === "date_expression" || attributes["id-ref"] !== undefined || children.some(mayHaveDate);
  return children.filter((child) => (child.name === "rule" || child.name === "lifetime") && mayHaveDate(child));
}

function deniedCreation(created: Rights, path: CibPath): Denial | undefined {
  if (created.access !== "write" && !isScaffolding(created.element, path)) return { action: "create", path };

  for (const child of created.children) {
    const denial = deniedCreation(child, [...path, stepOf(child.element)]);
    if (denial !== undefined) return denial;
  }
  return undefined;
}

/**
 * True for a new element that has only an id and encloses other elements. It needs no permission of its own, except
 * within <acls>, where an id alone grants rights.
 */
function isScaffolding({ attributes, children }: Element, path: CibPath): boolean {
  const hasOnlyId = Object.keys(attributes).every((name) => name === "id");
  return hasOnlyId && children.length > 0 && !path.some(({ name }) => name === "acls");
}
