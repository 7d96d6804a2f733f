// Keeps a node's process small. V8's flags for that are in packaging/debian/systole.
//
// Half of the process is pages of the Node.js executable. Unmapping them would free nothing, since they are page cache.

import { releaseFreeMemory } from "../native.ts";

const RELEASE_INTERVAL_MS = 15_000;
/**
 * The size of the pool for small buffers. A message to another thread carries the whole pool in which its buffer lies.
 * Newer releases of Node.js default to eight times this.
 */
const BUFFER_POOL_BYTES = 8_192;

export function saveMemory(): void {
  Buffer.poolSize = BUFFER_POOL_BYTES;
  setInterval(releaseFreeMemory, RELEASE_INTERVAL_MS).unref();
}
