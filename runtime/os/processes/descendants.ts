// Lists the descendants of processes. A process that has detached is not among them.

import { childrenOf, type ProcessFacts, processFacts, threadsOf } from "./proc.ts";

/** These processes and their descendants, as far as they are alive. Each parent comes before its children. */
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
