// Addresses elements by position, which also works for siblings without an id, and changes them.

import { commentElement, commentText } from "../../kernel/cib/comment.ts";
import { type Element, sameElement, withChildren } from "../../kernel/cib/element.ts";
import { append } from "../../kernel/objects.ts";

/** The index of each child on the way from the root. */
export type Position = readonly number[];

/** The root, the element at `position`, and all between them. */
export function lineage(root: Element, position: Position): Element[] {
  const found = [root];
  for (const index of position) {
    const child = found.at(-1)?.children[index];
    if (child !== undefined) found.push(child);
  }
  return found;
}

export function elementOf(root: Element, position: Position): Element {
  return lineage(root, position).at(-1) ?? root;
}

export function updateAt(root: Element, [index, ...rest]: Position, update: (found: Element) => Element): Element {
  if (index === undefined) return update(root);
  const child = root.children[index];
  return child === undefined ? root : withChildren(root, root.children.with(index, updateAt(child, rest, update)));
}

/** Removes the elements at these positions. The position of the root is ignored. */
export function removeAt(root: Element, positions: readonly Position[]): Element {
  const below = new Map<number, Position[]>();
  for (const [index, ...rest] of positions) if (index !== undefined) append(below, index, rest);
  const kept = root.children.flatMap((child, index) => {
    const inner = below.get(index);
    if (inner === undefined) return [child];
    return inner.some(({ length }) => length === 0) ? [] : [removeAt(child, inner)];
  });
  return withChildren(root, kept);
}

/** The first match in document order, at or below `start`. */
export function findFirst(root: Element, start: Position, matches: (one: Element) => boolean): Position | undefined {
  const search = (element: Element): number[] | undefined => {
    if (matches(element)) return [];
    for (const [index, child] of element.children.entries()) {
      const found = search(child);
      if (found !== undefined) return [index, ...found];
    }
    return undefined;
  };
  const found = search(elementOf(root, start));
  return found && [...start, ...found];
}

/** Gives each comment the id that parsing would give it. Comments from two documents may have the same id. */
export function renumberComments(parent: Element): Element {
  if (parent.children.length === 0) return parent;
  const comments: Element[] = [];
  const children = parent.children.map((child) => {
    const text = commentText(child);
    if (text === undefined) return renumberComments(child);
    const fresh = commentElement(text, comments);
    comments.push(fresh);
    return sameElement(fresh, child) ? child : fresh;
  });
  return withChildren(parent, children);
}
