// Adopts and reaps orphans. A daemon that detaches from an agent's command thus remains a descendant of the node
// (processes/lost-marks.ts). As pid 1 of a container, the node gets all other orphans too.
//
// Node.js reaps its own children at each SIGCHLD, so a zombie that survives one is an orphan. Children of worker
// threads are listed under those threads, so they are never mistaken for orphans.

import { becomeSubreaper, reapChild, zombieChild } from "./native.ts";
import { childrenOf, processFacts } from "./processes/proc.ts";

/** Batches the signals of many exits. Short, because an agent takes a zombie for a running daemon. */
const POLL_DELAY_MS = 20;

/** Reaps the zombies that the previous poll saw too, and returns the remaining ones. */
export function reapOrphans(
  before: ReadonlySet<number>,
  zombies: readonly number[],
  reap: (pid: number) => boolean,
): ReadonlySet<number> {
  return new Set(zombies.filter((pid) => !before.has(pid) || !reap(pid)));
}

/** Zombie children of the main thread. */
function zombiesHere(): number[] {
  if (zombieChild() === undefined) return [];
  return childrenOf(process.pid)?.filter((pid) => processFacts(pid)?.ended === true) ?? [];
}

/**
 * Makes this process the parent of its orphaned descendants, and reaps them. Does nothing if the kernel does not
 * list children, because they could not be reaped then.
 */
export function adoptOrphans(): void {
  if (childrenOf(process.pid) === undefined || !becomeSubreaper()) return;

  let zombies: ReadonlySet<number> = new Set();
  let isPollDue = false;
  const poll = (): void => {
    isPollDue = false;
    zombies = reapOrphans(zombies, zombiesHere(), reapChild);
    // Signal again, so that Node.js reaps its own children among them before the next poll.
    if (zombies.size > 0) process.kill(process.pid, "SIGCHLD");
  };

  process.on("SIGCHLD", () => {
    if (!isPollDue) setTimeout(poll, POLL_DELAY_MS).unref();
    isPollDue = true;
  });
  poll();
}
