// Kills guests that a crashed node left behind. Usually they exit with their input or their parent, but not in an
// endless loop without a parent-death signal.

import { readdirSync, readFileSync, readlinkSync, realpathSync } from "node:fs";

/** Occurs in every guest's command line: see program.ts. */
const MARK = "--max-old-space-size=";

function isGuestIn(directory: string, pid: string): boolean {
  try {
    return (
      readlinkSync(`/proc/${pid}/cwd`) === directory && readFileSync(`/proc/${pid}/cmdline`, "latin1").includes(MARK)
    );
  } catch {
    // It has exited, or belongs to another user.
    return false;
  }
}

/**
 * Kills all guests with this working directory, which belongs to this node alone. Call it before starting the first
 * guest.
 */
export function killLeftovers(directory: string): void {
  if (process.platform !== "linux") return;
  const real = realpathSync(directory);
  for (const pid of readdirSync("/proc")) {
    if (!/^\d+$/.test(pid) || !isGuestIn(real, pid)) continue;
    try {
      process.kill(Number(pid), "SIGKILL");
    } catch {
      // It has just exited.
    }
  }
}
