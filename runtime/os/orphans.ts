// As process 1 of a container, a node becomes the parent of everything whose own parent has ended. What nobody waits for stays as a zombie,
// until the container may start nothing more.
//
// Node waits for what it has started itself, and takes its exit status within a turn of its loop. So a zombie that is still there at the
// next look belongs to nobody, and is taken away. Children of worker threads are listed with these threads, so they are never mistaken.

import { reapChild } from "./native.ts";
import { processFacts, procText } from "./processes/proc.ts";

const LOOK_INTERVAL_MS = 500;

/** Takes away what was a zombie at the look before, too; returns the zombies of this look that are left. */
export function reapOrphans(
  before: ReadonlySet<number>,
  zombies: readonly number[],
  reap: (pid: number) => boolean,
): ReadonlySet<number> {
  return new Set(zombies.filter((pid) => !before.has(pid) || !reap(pid)));
}

/** Children of the main thread that have ended; none where the kernel does not list children. */
function zombiesHere(): number[] {
  const children = procText(`self/task/${process.pid}/children`)?.trim() ?? "";
  const pids = children === "" ? [] : children.split(" ").map(Number);
  return pids.filter((pid) => processFacts(pid)?.ended === true);
}

/** Does so for as long as this process lives, if it is process 1. */
export function adoptOrphans(): void {
  if (process.pid !== 1) return;
  let seen: ReadonlySet<number> = new Set();
  const look = (): void => {
    seen = reapOrphans(seen, zombiesHere(), reapChild);
  };
  setInterval(look, LOOK_INTERVAL_MS).unref();
}
