// Restores the node's mark on descendants that have lost it. The mark is a number in a resource limit, which identifies
// the node's processes (marks.ts). su and runuser reset all limits, and agents start daemons through them.
//
// Such a process is recognised by its ancestry alone. It is below a running program, or the node has adopted it
// (orphans.ts).

import { type Mark, markOf, markProcess } from "./marks.ts";
import { childrenOf, threadsOf } from "./proc.ts";

/** A process stays unmarked for good only if the node dies within this time. */
const SCAN_INTERVAL_MS = 250;

interface Tracking {
  readonly mark: Mark;
  /**
   * The node's children at the last scan. Their trees may be large, and are not scanned again. At first, these are the
   * children that the node has inherited from a script that executed it.
   */
  knownChildren: ReadonlySet<number>;
}

let tracking: Tracking | undefined;
let timer: NodeJS.Timeout | undefined;
const runningPrograms = new Set<number>();

/** Call after `claimNode`, and before the node starts a process. */
export function watchMarks(): void {
  const mark = markOf("self");
  // Pid 1 adopts foreign processes too, and all processes end with it anyway.
  if (mark === undefined || process.pid === 1) return;

  tracking = { mark, knownChildren: new Set(childrenOf(process.pid)) };
}

/** Scans while the program runs, and once after its exit. */
export function trackProgram({ pid, exited }: { readonly pid: number; readonly exited: Promise<unknown> }): void {
  if (tracking === undefined) return;

  runningPrograms.add(pid);
  void exited.then(() => runningPrograms.delete(pid));

  timer ??= setInterval(() => {
    restoreMarks();
    if (runningPrograms.size > 0) return;
    clearInterval(timer);
    timer = undefined;
  }, SCAN_INTERVAL_MS).unref();
}

/** Marks the descendants of running programs, and the node's new children with theirs. */
export function restoreMarks(): void {
  if (tracking === undefined) return;
  const { mark, knownChildren } = tracking;

  const children = childrenOf(process.pid) ?? [];
  tracking.knownChildren = new Set(children);

  const descendants = new Set([...runningPrograms, ...children.filter((pid) => !knownChildren.has(pid))]);
  for (const pid of descendants) {
    // The parent first: what it forks from now on inherits the mark.
    if (markOf(pid) === undefined) markProcess(pid, mark);
    for (const child of threadsOf(pid).flatMap((thread) => childrenOf(pid, thread) ?? [])) descendants.add(child);
  }
}
