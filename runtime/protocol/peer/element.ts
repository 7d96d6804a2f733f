// Is this value an element of a CIB? Checked by hand because it is the one recursive and the one bulky thing: a whole CIB
// of a large cluster is tens of thousands of elements.
//
// What may come into a CIB is decided before it is committed (kernel/cib/content.ts), and everything that may is read here. Of texts
// only the length counts here: an older release let control characters in, and who refused to read what the cluster has agreed on could not
// be a member of it. Where XML is written, they are replaced.

import { isName, MAX_DEPTH, MAX_VALUE_CHARACTERS } from "../../kernel/cib/content.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isRecord } from "../../kernel/objects.ts";

/** Deepest nesting of elements; CIBs have some eleven levels. Above the bound of the XML reader nothing is lost. */
export const MAX_ELEMENT_DEPTH = MAX_DEPTH;

/** True for a well-formed element tree within the bounds. Never throws. */
export function isElement(value: unknown): value is Element {
  return isElementAt(value, MAX_ELEMENT_DEPTH);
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
  if (!isRecord(attributes) || Array.isArray(attributes)) return false;
  for (const key in attributes) {
    const value = attributes[key];
    if (!isName(key) || typeof value !== "string" || value.length > MAX_VALUE_CHARACTERS) return false;
  }
  return true;
}
