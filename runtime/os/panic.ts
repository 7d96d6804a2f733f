// Reboots the machine at once, without a word to anything that runs on it: fence-reaction=panic.

import { writeFileSync } from "node:fs";

/** Linux obeys it at once; who writes here must be root. */
const TRIGGER = "/proc/sysrq-trigger";

/** Returns only where it could not be done; the node ends its services then, as it would without panic. */
export function rebootNow(): void {
  try {
    writeFileSync(TRIGGER, "b");
  } catch {
    // No Linux, no root, or a container: nothing else reboots at once either.
  }
}
