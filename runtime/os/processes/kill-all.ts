// Kills everything that any incarnation (run) of a node has started, services included. Used when the peers count the
// node as fenced.

import { setTimeout as wait } from "node:timers/promises";
import { tryOrUndefined } from "../best-effort.ts";
import { allGroups, membersOf } from "./control-groups.ts";
import { restoreMarks } from "./lost-marks.ts";
import { markOf, nodeOf, nodesOf } from "./marks.ts";
import { allPids, processFacts, trySignal } from "./proc.ts";

/** A process may fork while it is being killed, so the scan repeats, at most this often. */
const MAX_SCANS = 100;
const SCAN_INTERVAL_MS = 20;

/** The live processes that carry the mark (marks.ts) of one of these node numbers, except this process. */
function processesOf(nodes: ReadonlySet<number>): number[] {
  return allPids().filter((pid) => {
    if (pid === process.pid) return false;
    const mark = markOf(pid);
    return mark !== undefined && nodes.has(nodeOf(mark)) && processFacts(pid)?.ended === false;
  });
}

/** Resolves with true when `find` returns no pid, and with false if some cannot be killed. */
export async function killUntilGone(find: () => readonly number[]): Promise<boolean> {
  for (let scan = 0; scan < MAX_SCANS; scan += 1) {
    const left = find();
    if (left.length === 0) return true;
    for (const pid of left) trySignal(pid, "SIGKILL");
    await wait(SCAN_INTERVAL_MS);
  }
  return false;
}

/**
 * Kills all descendants of the node with this state directory. Resolves when none is left, or some cannot be killed.
 * Processes that were started indirectly, as through systemd, are not affected.
 */
export async function killNodeProcesses(stateDirectory: string): Promise<void> {
  const nodes = nodesOf(stateDirectory);
  await killUntilGone(() => {
    // A process that su has started has lost its mark, and would be missed (lost-marks.ts).
    restoreMarks();
    return [...allGroups().flatMap((group) => tryOrUndefined(() => membersOf(group)) ?? []), ...processesOf(nodes)];
  });
}
