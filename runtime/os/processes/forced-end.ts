// The end by force of everything that a node has started, services and all lives of the node included: when others count it as off.

import { setTimeout as wait } from "node:timers/promises";
import { markOf, nodeOf, nodesOf } from "./marks.ts";
import { allPids, processFacts } from "./proc.ts";

/** What is being ended may start more in the meantime, so it is looked again, so often at most. */
const MOST_LOOKS = 100;
const LOOK_PAUSE_MS = 20;

/** Processes of this node that live, without this one. */
function processesOf(nodes: ReadonlySet<number>): number[] {
  return allPids().filter((pid) => {
    if (pid === process.pid) return false;
    const mark = markOf(pid);
    return mark !== undefined && nodes.has(nodeOf(mark)) && processFacts(pid)?.ended === false;
  });
}

/**
 * Kills what the node with this state directory has started and what that has started, and returns when nothing of it lives any more, or
 * when something cannot be killed. What was started through others, as by systemd, does not belong to it.
 */
export async function endByForce(stateDirectory: string): Promise<void> {
  const nodes = nodesOf(stateDirectory);
  for (let look = 0; look < MOST_LOOKS; look += 1) {
    const left = processesOf(nodes);
    if (left.length === 0) return;
    for (const pid of left) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // It has just ended, or belongs to somebody who is stronger.
      }
    }
    await wait(LOOK_PAUSE_MS);
  }
}
