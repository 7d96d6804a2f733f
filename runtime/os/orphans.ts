// Reaps orphaned zombies when the node is pid 1 of a container. Otherwise they pile up until the container can start no more processes.
//
// Node.js reaps its own children within one turn of the event loop, so a zombie that survives until the next poll is an orphan. Children of worker threads are
// listed under those threads, so they are never mistaken for orphans.

import { reapChild } from "./native.ts";
import { processFacts, procText } from "./processes/proc.ts";

const POLL_INTERVAL_MS = 500;

/** Reaps the zombies that the previous poll saw too, and returns the remaining ones. */
export function reapOrphans(
  before: ReadonlySet<number>,
  zombies: readonly number[],
  reap: (pid: number) => boolean,
): ReadonlySet<number> {
  return new Set(zombies.filter((pid) => !before.has(pid) || !reap(pid)));
}

/** Zombie children of the main thread; none if the kernel does not list children. */
function zombiesHere(): number[] {
  const children = procText(`self/task/${process.pid}/children`)?.trim() ?? "";
  const pids = children === "" ? [] : children.split(" ").map(Number);
  return pids.filter((pid) => processFacts(pid)?.ended === true);
}

/** Starts polling, if this process is pid 1. */
export function adoptOrphans(): void {
  if (process.pid !== 1) return;
  let seen: ReadonlySet<number> = new Set();
  const reap = (): void => {
    seen = reapOrphans(seen, zombiesHere(), reapChild);
  };
  setInterval(reap, POLL_INTERVAL_MS).unref();
}
