// The digests of the bundles that are known to be closed. Apart from closed.ts, so that a node with only such plugins
// never loads the parser.

import { createHash } from "node:crypto";
import { setBounded } from "../bounded-map.ts";

const MAX_CACHED_DIGESTS = 1_024;
const closed = new Map<string, true>();

function digestOf(bytes: Uint8Array): string {
  return createHash("sha512").update(bytes).digest("base64");
}

/**
 * Skips the check for bytes that were checked already, such as the release's own: whoever could change those could also
 * change this code.
 */
export function markClosed(bytes: Uint8Array): void {
  setBounded(closed, digestOf(bytes), true, MAX_CACHED_DIGESTS);
}

export function isKnownClosed(bytes: Uint8Array): boolean {
  return closed.has(digestOf(bytes));
}
