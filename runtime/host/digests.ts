// Digests of the CIB. The kernel needs them when a view forms, which is when nobody has time. They are remembered with each element, so the host makes them
// beforehand, a few at a time.

import { hash } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import { createDigest, undigested } from "../kernel/cib/digest.ts";
import type { Element } from "../kernel/cib/element.ts";

/** They take some milliseconds. */
const DIGESTS_AT_ONCE = 500;

/** The kernel's hash. */
export function sha256Hex(text: string): string {
  return hash("sha256", text, "hex");
}

/** Afterwards the digest of this CIB costs nothing, and that of a later one what has changed. */
export async function digestAhead(cib: Element): Promise<void> {
  const digestOf = createDigest(sha256Hex);
  let count = 0;
  for (const element of undigested(sha256Hex, cib)) {
    digestOf(element);
    count += 1;
    if (count % DIGESTS_AT_ONCE === 0) await nextTurn();
  }
}
