// Lists the descendants of processes. A process that has detached is not among them.

import { childrenOf, type ProcessFacts, processFacts, threadsOf } from "./proc.ts";

/** The live ones of these processes and of their descendants, each parent before its children. */
export function processTrees(roots: Iterable<number>): ProcessFacts[] {
  const pids = new Set(roots);
  const found: ProcessFacts[] = [];

  for (const pid of pids) {
    const facts = processFacts(pid);
    if (facts === undefined || facts.ended) continue;

    found.push(facts);
    for (const child of threadsOf(pid).flatMap((thread) => childrenOf(pid, thread) ?? [])) pids.add(child);
  }
  return found;
}
