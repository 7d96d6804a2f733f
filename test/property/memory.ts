// Leak detection for the fuzz tests.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** More growth means a leak per message: 1,000,000 messages take hundreds of MB. */
export const MAX_GROWTH_BYTES = 24 * 2 ** 20;

/** Objects and buffers that are still in use. */
export function retainedBytes(): number {
  setFlagsFromString("--expose-gc");
  // Buffers are freed in the background. The second round waits for that.
  runInNewContext("gc(); gc()");
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
