// Rewrites an element tree in one pass, sharing the unchanged subtrees.

import { type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";

/** Returns the replacements for an element (none, one or several), or undefined to keep it and descend. */
export type Replace = (child: Element, parent: Element) => readonly Element[] | undefined;

export function rewriteWithin(parent: Element, replace: Replace): Element {
  if (parent.children.length === 0) return parent;
  const children: Element[] = [];
  for (const child of parent.children) {
    const replaced = replace(child, parent);
    if (replaced === undefined) children.push(rewriteWithin(child, replace));
    else children.push(...replaced);
  }
  return withChildren(parent, children);
}

export function someWithin(parent: Element, predicate: (child: Element, parent: Element) => boolean): boolean {
  return parent.children.some((child) => predicate(child, parent) || someWithin(child, predicate));
}

export function renamedPair(pair: Element, name: string, value?: string): Element {
  return withAttributes(pair, value === undefined ? { name } : { name, value });
}
