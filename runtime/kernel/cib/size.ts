// Estimates the encoded size of a CIB, so that a snapshot always fits one message. Sizes are cached per immutable element.

import type { CibChange } from "../messages.ts";
import type { Element } from "./element.ts";

/** Includes the status. A message holds 128 MiB, and a snapshot also carries the history and the deduplication table. */
export const MAX_CIB_BYTES = 64 * 1024 * 1024;

/** The whole CIB is measured only after this much growth, because that is slow. */
export const MEASURED_EVERY_BYTES = 1024 * 1024;

/** Encoding overhead. */
const ELEMENT_BYTES = 40;
const ATTRIBUTE_BYTES = 6;

const cache = new WeakMap<Element, number>();

/** An upper estimate, including descendants. */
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

// biome-ignore lint/suspicious/noControlCharactersInRegex: all of ASCII
const ASCII = /^[\u0000-\u007f]*$/;

function textBytes(text: string): number {
  return ASCII.test(text) ? text.length : 3 * text.length;
}
