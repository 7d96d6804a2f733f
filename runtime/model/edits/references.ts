// Finds and renames references to a resource in constraints, for example when a clone is replaced by its child.

import { type Element, sameElement, withAttributes } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { idOf } from "../cib/elements.ts";
import { CONSTRAINTS, constraintsOf, mapChildren, mapChildrenNamed, RESOURCE_ATTRIBUTES } from "../cib/sections.ts";

/**
 * The ids of the constraints that name a resource or tag: those that renaming it would change. The new name in that
 * test is arbitrary.
 */
export function constraintsOn(cib: Element, id: string): string[] {
  return constraintsOf(cib)
    .filter((constraint) => !sameElement(constraint, renamed(constraint, id, `${id}-`)))
    .map(idOf);
}

export function renameEdits(cib: Element, from: string, to: string): CibEdit[] {
  return constraintsOf(cib).flatMap((constraint): CibEdit[] => {
    const next = renamed(constraint, from, to);
    return sameElement(next, constraint) ? [] : [{ edit: "put", parent: CONSTRAINTS, element: next }];
  });
}

function renamed(constraint: Element, from: string, to: string): Element {
  const naming = RESOURCE_ATTRIBUTES.filter((name) => constraint.attributes[name] === from);
  const own = withAttributes(constraint, Object.fromEntries(naming.map((name) => [name, to])));
  return mapChildrenNamed(own, "resource_set", (set) =>
    mapChildren(set, (ref) => (ref.attributes["id"] === from ? withAttributes(ref, { id: to }) : ref)),
  );
}
