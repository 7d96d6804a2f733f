// Queries on any element of a CIB, and on its descendants.

import { commentText } from "../../kernel/cib/comment.ts";
import { childNamed, type Element } from "../../kernel/cib/element.ts";

export const idOf = ({ attributes }: Element): string => attributes["id"] ?? "";
export const isComment = (part: Element): boolean => commentText(part) !== undefined;
export const hasRule = (set: Element): boolean => childNamed(set, "rule") !== undefined;

/** An element and all its descendants, in document order. */
export function subtree(root: Element | undefined): Element[] {
  const found: Element[] = [];
  const visit = (part: Element): void => {
    found.push(part);
    for (const child of part.children) visit(child);
  };

  if (root !== undefined) visit(root);
  return found;
}

/** The node attributes that the rules within an element read. */
export function attributesReadBy(part: Element | undefined): string[] {
  return subtree(part).flatMap(({ attributes }) => attributes["attribute"] ?? attributes["score-attribute"] ?? []);
}
