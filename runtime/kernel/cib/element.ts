// The in-memory CIB: an immutable element tree with structural sharing.
//
// A change copies only the path from the root, so a snapshot is a reference and comparisons skip shared subtrees.

import { indexOfChild } from "./child-index.ts";

export interface Element {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly Element[];
}

const NO_CHILDREN: readonly Element[] = [];

/** Creates an element. Attributes whose value is undefined are omitted. */
export function element(
  name: string,
  attributes: Readonly<Record<string, string | undefined>> = {},
  children: readonly Element[] = NO_CHILDREN,
): Element {
  const kept: Record<string, string> = {};
  for (const key in attributes) {
    const value = attributes[key];
    if (value !== undefined) kept[key] = value;
  }
  return { name, attributes: kept, children };
}

/** The first child of that name (and id, where given). */
export function childNamed(parent: Element | undefined, name: string, id?: string): Element | undefined {
  if (parent === undefined) return undefined;
  if (id !== undefined) return childWith(parent, name, id);
  // A plain loop, because this is the hottest path.
  for (const child of parent.children) if (child.name === name) return child;
  return undefined;
}

/** Like `childNamed`, but an undefined id matches only a child without an id. */
export function childWith({ children }: Element, name: string, id: string | undefined): Element | undefined {
  const at = indexOfChild(children, name, id);
  return at < 0 ? undefined : children[at];
}

export function sameKey(one: Element, other: Element | undefined): boolean {
  return one === other || (one.name === other?.name && one.attributes["id"] === other.attributes["id"]);
}

export function childrenNamed(parent: Element | undefined, name: string): readonly Element[] {
  return parent === undefined ? NO_CHILDREN : parent.children.filter((child) => child.name === name);
}

/** A copy with these children, or `parent` itself if they are identical. */
export function withChildren(parent: Element, children: readonly Element[]): Element {
  const same = children.length === parent.children.length && children.every((child, i) => child === parent.children[i]);
  return same ? parent : { name: parent.name, attributes: parent.attributes, children };
}

/** `later`, with each subtree that `earlier` has too taken from there. What was derived from it is then reused. */
export function sharedWith(earlier: Element | undefined, later: Element): Element {
  if (earlier === undefined || earlier === later) return later;
  const children = later.children.map((child, at) => {
    const known = earlier.children[at];
    return sharedWith(sameKey(child, known) ? known : childWith(earlier, child.name, child.attributes["id"]), child);
  });
  return withChildren(earlier.name === later.name && sameAttributes(earlier, later) ? earlier : later, children);
}

/** Deep equality. */
export function sameElement(a: Element, b: Element): boolean {
  return a === b || (a.name === b.name && sameAttributes(a, b) && sameElements(a.children, b.children));
}

export function sameElements(a: readonly Element[], b: readonly Element[]): boolean {
  if (a === b) return true;
  return a.length === b.length && a.every((child, at) => isSame(child, b[at]));
}

function isSame(a: Element, b: Element | undefined): boolean {
  return b !== undefined && sameElement(a, b);
}

export function sameAttributes(a: Element, b: Element): boolean {
  if (a.attributes === b.attributes) return true;
  for (const name in a.attributes) if (a.attributes[name] !== b.attributes[name]) return false;
  for (const name in b.attributes) if (!Object.hasOwn(a.attributes, name)) return false;
  return true;
}

/** A copy with these attributes changed. An undefined value removes the attribute. */
export function withAttributes(parent: Element, changes: Readonly<Record<string, string | undefined>>): Element {
  const attributes: Record<string, string> = {};
  for (const key in parent.attributes) {
    const value = Object.hasOwn(changes, key) ? changes[key] : parent.attributes[key];
    if (value !== undefined) attributes[key] = value;
  }
  for (const key in changes) {
    const value = changes[key];
    if (value !== undefined && !Object.hasOwn(parent.attributes, key)) attributes[key] = value;
  }
  return { name: parent.name, attributes, children: parent.children };
}
