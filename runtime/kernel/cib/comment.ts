// Comments of a configuration: what people have written down beside a resource is as old as the resource, and stays. They are elements like
// others, so that changes, patchsets and older releases carry them along; who decides something reads the configuration without them.

import { type Element, withChildren } from "./element.ts";

const NAME = "xml-comment";

/** The text of a comment; undefined for every other element. */
export function commentText({ name, attributes }: Element): string | undefined {
  return name === NAME ? (attributes["text"] ?? "") : undefined;
}

/** A comment that stands behind these siblings. Its id tells it apart from them, and is the same whenever the same file is read. */
export function commentElement(text: string, siblings: readonly Element[]): Element {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193) >>> 0;
  const base = `comment-${hash.toString(16)}`;
  const alike = siblings.filter(({ attributes }) => attributes["id"]?.startsWith(base) === true).length;
  return { name: NAME, attributes: { id: alike === 0 ? base : `${base}-${alike}`, text }, children: [] };
}

/** Of configurations, their sections and what stands in these: asked with every plan and after every change, which leaves most as they are. */
const known = new WeakMap<Element, Element>();
const REMEMBERED_LEVELS = 3;

/** The same without comments; the same object when there are none. */
export function withoutComments(configuration: Element): Element {
  return stripped(configuration, 0);
}

function stripped(element: Element, level: number): Element {
  if (element.children.length === 0) return element;
  const isRemembered = level < REMEMBERED_LEVELS;
  const before = isRemembered ? known.get(element) : undefined;
  if (before !== undefined) return before;
  const kept = element.children.filter((child) => commentText(child) === undefined);
  const bare = withChildren(
    element,
    kept.map((child) => stripped(child, level + 1)),
  );
  if (isRemembered) known.set(element, bare);
  return bare;
}
