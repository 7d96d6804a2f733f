// Remembers the digests of the plugin bundles that are known to be closed, which means that they import only modules
// without I/O. This is separate from the check itself (closed.ts), so that a node with only such plugins never loads
// the parser.

import { createHash } from "node:crypto";
import { setBounded } from "../bounded-map.ts";

const MAX_CACHED_DIGESTS = 1_024;
const closed = new Map<string, true>();

function digestOf(bytes: Uint8Array): string {
  return createHash("sha512").update(bytes).digest("base64");
}

/**
 * Marks bytes as closed, so that they are not checked again. The release's own bundles are marked without a check:
 * whoever could change them could also change this code.
 */
export function markClosed(bytes: Uint8Array): void {
  setBounded(closed, digestOf(bytes), true, MAX_CACHED_DIGESTS);
}

export function isKnownClosed(bytes: Uint8Array): boolean {
  return closed.has(digestOf(bytes));
}
