// Merkle digest of an element tree. Elements are immutable, so digests are cached and only changed paths are rehashed.

import { memoize } from "../objects.ts";
import type { Element } from "./element.ts";

/** One cache per hash function. */
const tableOf = memoize((_hash: (text: string) => string) => new WeakMap<Element, string>());

/**
 * Creates the digest function from a collision-resistant hexadecimal hash. Attribute order is ignored; child order is
 * not.
 */
export function createDigest(hash: (text: string) => string): (element: Element) => string {
  const known = tableOf(hash);
  const digestOf = (element: Element): string => {
    const cached = known.get(element);
    if (cached !== undefined) return cached;
    const parts: string[] = [element.name];
    for (const key of Object.keys(element.attributes).sort()) parts.push(key, element.attributes[key] ?? "");
    // JSON delimits the parts unambiguously; hexadecimal digests need no delimiter.
    let text = JSON.stringify(parts);
    for (const child of element.children) text += digestOf(child);
    const digest = hash(text);
    known.set(element, digest);
    return digest;
  };
  return digestOf;
}

/** The elements without a cached digest, in post-order. */
export function* undigested(hash: (text: string) => string, root: Element): Generator<Element> {
  const known = tableOf(hash);
  if (known.has(root)) return;
  for (const child of root.children) if (!known.has(child)) yield* undigested(hash, child);
  yield root;
}
