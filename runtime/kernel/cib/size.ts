// How much room a CIB takes in a message, so that it never outgrows what a member that joins can be sent in one piece.
// Elements are immutable, so a size is remembered with its element, and a change costs what it touches.

import type { CibChange } from "../messages.ts";
import type { Element } from "./element.ts";

/**
 * Most bytes of a whole CIB, status included. A message between nodes holds 64 MiB; the history of changes, and what is remembered of
 * requests, go with the document.
 */
export const MAX_CIB_BYTES = 32 * 1024 * 1024;

/** A CIB is measured when so much has come to it since: looking at all of it costs time, and most changes are small. */
export const MEASURED_EVERY_BYTES = 1024 * 1024;

/** What names of members and lengths add to each element and each attribute. */
const ELEMENT_BYTES = 40;
const ATTRIBUTE_BYTES = 6;

const known = new WeakMap<Element, number>();

/** Bytes of the element and everything below it, in a message; rather too many than too few. */
export function bytesOf(element: Element): number {
  const remembered = known.get(element);
  if (remembered !== undefined) return remembered;
  let bytes = ELEMENT_BYTES + element.name.length;
  for (const name in element.attributes) {
    bytes += ATTRIBUTE_BYTES + name.length + textBytes(element.attributes[name] ?? "");
  }
  for (const child of element.children) bytes += bytesOf(child);
  if (element.children.length > 0) known.set(element, bytes);
  return bytes;
}

/** Bytes that changes bring. */
export function bytesOfChanges(changes: readonly CibChange[]): number {
  let bytes = 0;
  for (const change of changes) {
    if (change.operation === "create") bytes += bytesOf(change.element);
    else if (change.operation === "modify") for (const name in change.set) bytes += textBytes(change.set[name] ?? "");
  }
  return bytes;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: all of ASCII
const ASCII = /^[\u0000-\u007f]*$/;

function textBytes(text: string): number {
  return ASCII.test(text) ? text.length : 3 * text.length;
}
