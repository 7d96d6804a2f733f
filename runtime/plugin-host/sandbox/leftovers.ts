// Guests that a killed node left behind. Mostly there are none: a guest ends with its input, and the kernel ends it with its host. But a
// guest in an endless loop does not look, and not every system can tie it to its host's life.

import { readdirSync, readFileSync, readlinkSync, realpathSync } from "node:fs";

/** Stands in the command line of each guest: see program.ts. */
const MARK = "--max-old-space-size=";

function isGuestIn(folder: string, pid: string): boolean {
  try {
    return readlinkSync(`/proc/${pid}/cwd`) === folder && readFileSync(`/proc/${pid}/cmdline`, "latin1").includes(MARK);
  } catch {
    // Gone, or somebody else's.
    return false;
  }
}

/** Ends all guests that stand in this folder, which is this node's alone. To be called before the first one is started. */
export function endLeftovers(folder: string): void {
  if (process.platform !== "linux") return;
  const real = realpathSync(folder);
  for (const pid of readdirSync("/proc")) {
    if (!/^\d+$/.test(pid) || !isGuestIn(real, pid)) continue;
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // It has just ended.
    }
  }
}
