// Kills the plugin processes (guests) that a crashed node left behind. A guest usually exits when its input ends or its
// parent dies, but not if it is in an endless loop and has no parent-death signal.

import { readFileSync, realpathSync } from "node:fs";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { allPids, procLink, trySignal } from "../../os/processes/proc.ts";

/** Occurs in every guest's command line: see program.ts. */
const MARK = "--max-old-space-size=";

function isGuestIn(directory: string, pid: number): boolean {
  if (procLink(`${pid}/cwd`) !== directory) return false;
  return tryOrUndefined(() => readFileSync(`/proc/${pid}/cmdline`, "latin1"))?.includes(MARK) === true;
}

/**
 * Kills all guests with this working directory, which belongs to this node alone. Call it before starting the first
 * guest.
 */
export function killLeftovers(directory: string): void {
  if (process.platform !== "linux") return;
  const real = realpathSync(directory);
  for (const pid of allPids()) if (isGuestIn(real, pid)) trySignal(pid, "SIGKILL");
}
