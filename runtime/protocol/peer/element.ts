// Validates a CIB element tree. Written by hand because it is recursive and large: a big CIB has tens of thousands of
// elements.
//
// Content is checked before it is committed (kernel/cib/content.ts), and everything allowed there is accepted here. For
// texts only the length is checked: an older release let control characters in, and a node that refused the committed
// CIB could not be a member. They are replaced when XML is written.

import { isName } from "../../kernel/cib/content.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { DOCUMENT_LIMITS } from "../../kernel/limits.ts";
import { isRecord } from "../../kernel/objects.ts";

/** Never throws. */
export function isElement(value: unknown): value is Element {
  return isElementAt(value, DOCUMENT_LIMITS.depth);
}

function isElementAt(value: unknown, depthLeft: number): boolean {
  if (typeof value !== "object" || value === null || depthLeft === 0) return false;
  if (!("name" in value && "attributes" in value && "children" in value)) return false;
  for (const key in value) if (key !== "name" && key !== "attributes" && key !== "children") return false;
  const { name, attributes, children } = value;
  if (typeof name !== "string" || !isName(name) || !isAttributes(attributes) || !Array.isArray(children)) return false;
  for (const child of children) if (!isElementAt(child, depthLeft - 1)) return false;
  return true;
}

function isAttributes(attributes: unknown): boolean {
  if (!isRecord(attributes)) return false;
  for (const key in attributes) {
    const value = attributes[key];
    if (!isName(key) || typeof value !== "string" || value.length > DOCUMENT_LIMITS.valueCharacters) return false;
  }
  return true;
}
