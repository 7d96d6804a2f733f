// Whether something is kept of each broken message.

import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Above it, something is kept of each message: 1,000,000 of them are hundreds of MB. */
export const MOST_GROWTH_BYTES = 24 * 2 ** 20;

/** Objects and buffers that are still in use. */
export function keptBytes(): number {
  setFlagsFromString("--expose-gc");
  // Buffers are freed in the background. The second round waits for that.
  runInNewContext("gc(); gc()");
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
