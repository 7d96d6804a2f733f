// XML comments in the configuration. They are stored as ordinary elements, so that patchsets preserve them. Decision
// logic strips them first.

import { type Element, withChildren } from "./element.ts";

const NAME = "xml-comment";

/** The text of a comment. Undefined if the element is not a comment. */
export function commentText({ name, attributes }: Element): string | undefined {
  return name === NAME ? (attributes["text"] ?? "") : undefined;
}

/** Creates a comment after `siblings`. Its id is unique among them, and stable when the same file is parsed again. */
export function commentElement(text: string, siblings: readonly Element[]): Element {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193) >>> 0;
  const base = `comment-${hash.toString(16)}`;
  const alike = siblings.filter(({ attributes }) => attributes["id"]?.startsWith(base) === true).length;
  return { name: NAME, attributes: { id: alike === 0 ? base : `${base}-${alike}`, text }, children: [] };
}

/** Cache for the top levels of the tree, which are stripped for every plan and rarely change. */
const cache = new WeakMap<Element, Element>();
const CACHED_LEVELS = 3;

/** Strips all comments. Returns the same object if there are none. */
export function withoutComments(configuration: Element): Element {
  return stripped(configuration, 0);
}

function stripped(element: Element, level: number): Element {
  if (element.children.length === 0) return element;
  const isCached = level < CACHED_LEVELS;
  const before = isCached ? cache.get(element) : undefined;
  if (before !== undefined) return before;
  const kept = element.children.filter((child) => commentText(child) === undefined);
  const bare = withChildren(
    element,
    kept.map((child) => stripped(child, level + 1)),
  );
  if (isCached) cache.set(element, bare);
  return bare;
}
