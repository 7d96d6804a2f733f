// Reboots the machine immediately, without any shutdown: fence-reaction=panic.

import { writeFileSync } from "node:fs";

/** Needs root. */
const TRIGGER = "/proc/sysrq-trigger";

/** Returns only on failure; the node then kills its services, as it would without panic. */
export function rebootNow(): void {
  try {
    writeFileSync(TRIGGER, "b");
  } catch {
    // Not Linux, not root, or a container: there is no other immediate reboot either.
  }
}
