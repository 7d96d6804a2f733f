// Hash functions for simulations: cached MD5 for operation digests, and a fast non-cryptographic 64-bit hash for
// documents.

import { createHash } from "node:crypto";

const CACHE_SIZE = 20_000;

const cache = new Map<string, string>();

export function md5Hex(text: string): string {
  const before = cache.get(text);
  if (before !== undefined) return before;
  const digest = createHash("md5").update(text).digest("hex");
  if (cache.size >= CACHE_SIZE) cache.clear();
  cache.set(text, digest);
  return digest;
}

/** Two multiplicative hashes, cross-mixed at the end. */
export function quickHex(text: string): string {
  let a = 0x811c9dc5;
  let b = 0x9e3779b9;
  for (let index = 0; index < text.length; index += 1) {
    const code = text.charCodeAt(index);
    a = Math.imul(a ^ code, 0x85ebca6b);
    b = Math.imul(b ^ code, 0xc2b2ae35) + 0x6b43a9b5;
  }
  a = Math.imul(a ^ (a >>> 16), 0x85ebca6b) ^ Math.imul(b ^ (b >>> 13), 0xc2b2ae35);
  b = Math.imul(b ^ (b >>> 16), 0x85ebca6b) ^ Math.imul(a ^ (a >>> 13), 0xc2b2ae35);
  return `${hex8(a)}${hex8(b)}`;
}

function hex8(value: number): string {
  return (value >>> 0).toString(16).padStart(8, "0");
}
