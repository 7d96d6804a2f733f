// Finds the descendants of a process, and the sockets that processes hold.

import type { ProcessIdentity } from "../../../../sdk/mod.ts";
import { liveThread, openFilesOf } from "../../../os/processes/inspect.ts";
import { childrenOf, isAlive, processFacts, threadsOf } from "../../../os/processes/proc.ts";

/** The live ones of these processes, and their descendants. */
export function withDescendants(roots: readonly ProcessIdentity[]): ProcessIdentity[] {
  const found = new Map(roots.filter(isAlive).map((identity) => [identity.pid, identity]));
  for (const { pid: parent, bootId } of found.values()) {
    for (const pid of threadsOf(parent).flatMap((thread) => childrenOf(parent, thread) ?? [])) {
      const facts = processFacts(pid);
      if (facts?.parent === parent && !facts.ended) found.set(pid, { pid, startTicks: facts.startTicks, bootId });
    }
  }
  return [...found.values()];
}

export async function heldBy<Held extends { socket: string }>(pids: readonly number[], sockets: readonly Held[]) {
  const links = new Set<string>();
  for (const pid of sockets.length === 0 ? [] : pids)
    for (const { link } of await openFilesOf(liveThread(pid))) links.add(link);
  return sockets.filter(({ socket }) => links.has(socket));
}
