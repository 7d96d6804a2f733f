// Finds the descendants and the unit of a process, and the sockets that processes hold.

import type { ProcessIdentity } from "../../../../sdk/mod.ts";
import { processTrees } from "../../../os/processes/descendants.ts";
import { liveThread, openFilesOf } from "../../../os/processes/inspect.ts";
import { isAlive, processFacts, procText } from "../../../os/processes/proc.ts";

/** The live ones of these processes, and their descendants. */
export function withDescendants(roots: readonly ProcessIdentity[]): ProcessIdentity[] {
  const live = roots.filter(isAlive);
  const [first] = live;
  if (first === undefined) return [];

  return processTrees(live.map(({ pid }) => pid)).map(({ pid, startTicks }) => ({ ...first, pid, startTicks }));
}

/** The systemd service in which a child of systemd runs. Undefined if the node itself runs in that service. */
export function serviceUnitOf(pid: number): string | undefined {
  const unitOf = (process: number | "self") => /\/([^/\n]+\.service)$/m.exec(procText(`${process}/cgroup`) ?? "")?.[1];
  const unit = processFacts(pid)?.parent === 1 ? unitOf(pid) : undefined;
  return unit === unitOf("self") ? undefined : unit;
}

/** Those of the sockets that any of these processes has open. */
export async function heldBy<Held extends { socket: string }>(pids: readonly number[], sockets: readonly Held[]) {
  const links = new Set<string>();
  for (const pid of sockets.length === 0 ? [] : pids)
    for (const { link } of await openFilesOf(liveThread(pid))) links.add(link);
  return sockets.filter(({ socket }) => links.has(socket));
}
