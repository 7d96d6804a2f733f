// Finds the addresses through which the cluster communicates: this process or Corosync has bound a UDP socket to them.

import { openFilesOf } from "../processes/inspect.ts";
import { portsAt } from "../processes/listeners.ts";
import { allPids, procText } from "../processes/proc.ts";

export async function usedByCluster(addresses: readonly string[]): Promise<string[]> {
  const bound: { readonly address: string; readonly socket: string }[] = [];
  for (const address of addresses)
    for (const { socket, isExact } of await portsAt(address, "udp")) if (isExact) bound.push({ address, socket });
  if (bound.length === 0) return [];

  const pids = [process.pid, ...allPids().filter((pid) => procText(`${pid}/comm`) === "corosync\n")];
  const open = new Set((await Promise.all(pids.map(openFilesOf))).flat().map(({ link }) => link));
  return [...new Set(bound.filter(({ socket }) => open.has(socket)).map(({ address }) => address))];
}
