// Estimates the encoded size of a CIB, so that a snapshot always fits one message. Sizes are cached per immutable
// element.

import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../limits.ts";
import type { CibChange } from "../messages.ts";
import type { Element } from "./element.ts";

export const MAX_CIB_BYTES = DOCUMENT_LIMITS.bytes;

/** The whole CIB is measured only after this much growth, because that is slow. */
export const MEASURED_EVERY_BYTES = 1024 * 1024;

/** The overhead of the encoding, for each element and each attribute. */
const ELEMENT_BYTES = 40;
const ATTRIBUTE_BYTES = 6;

const cache = new WeakMap<Element, number>();

/** An upper estimate of an element's encoded size, including its descendants. */
export function bytesOf(element: Element): number {
  const cached = cache.get(element);
  if (cached !== undefined) return cached;
  let bytes = ELEMENT_BYTES + element.name.length;
  for (const name in element.attributes) {
    bytes += ATTRIBUTE_BYTES + name.length + textBytes(element.attributes[name] ?? "");
  }
  for (const child of element.children) bytes += bytesOf(child);
  if (element.children.length > 0) cache.set(element, bytes);
  return bytes;
}

export function bytesOfChanges(changes: readonly CibChange[]): number {
  let bytes = 0;
  for (const change of changes) {
    if (change.operation === "create") bytes += bytesOf(change.element);
    else if (change.operation === "modify") for (const name in change.set) bytes += textBytes(change.set[name] ?? "");
  }
  return bytes;
}

/** False if the members would drop the entry with these changes. */
export function fitsOneMessage(changes: readonly CibChange[]): boolean {
  const { changesOfPatchset, patchsetBytes } = MESSAGE_LIMITS;
  // The entry has one more change, which sets the version.
  if (changes.length + 1 > changesOfPatchset) return false;

  let bytes = bytesOfChanges(changes);
  for (const change of changes) {
    bytes += ELEMENT_BYTES;
    for (const { name, id = "" } of change.path) bytes += 2 * ATTRIBUTE_BYTES + name.length + textBytes(id);
    if (change.operation === "modify")
      for (const name of [...Object.keys(change.set), ...change.unset]) bytes += ATTRIBUTE_BYTES + name.length;
    if (bytes > patchsetBytes) return false;
  }
  return true;
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: all of ASCII
const ASCII = /^[\u0000-\u007f]*$/;

function textBytes(text: string): number {
  return ASCII.test(text) ? text.length : 3 * text.length;
}
