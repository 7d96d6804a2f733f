// Finds and renames references to a resource in constraints, for example when a clone is replaced by its child.

import { childrenNamed, type Element, sameElement, withAttributes } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { append, memoize } from "../../kernel/objects.ts";
import { idOf } from "../cib/elements.ts";
import { CONSTRAINTS, constraintsOf, mapChildren, mapChildrenNamed, RESOURCE_ATTRIBUTES } from "../cib/sections.ts";

const constraintsByName = memoize((cib: Element) => {
  const ids = new Map<string, string[]>();
  for (const constraint of constraintsOf(cib))
    for (const name of new Set(namesIn(constraint))) append(ids, name, idOf(constraint));
  return ids;
});

/** The ids of the constraints that name a resource or tag. */
export function constraintsOn(cib: Element, id: string): readonly string[] {
  return constraintsByName(cib).get(id) ?? [];
}

function namesIn(constraint: Element): string[] {
  const members = childrenNamed(constraint, "resource_set").flatMap(({ children }) => children.map(idOf));
  return [...RESOURCE_ATTRIBUTES.flatMap((name) => constraint.attributes[name] ?? []), ...members];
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
