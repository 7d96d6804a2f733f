// Recognizes the node's own address, given as `address` by mistake: its removal would cut the node off, and get it fenced.
//
// That the agent did not add an address proves nothing: it may be taken over from another cluster manager, and then has to be stopped. The proof is
// a UDP socket of the cluster on it.

import type { ReadFiles, Run } from "systole/sdk";
import { type Address, spelledOut } from "./addresses.ts";
import { tryRun } from "./interface.ts";

/** What the agent needs for this. Files are read by the node's process, so `self` is the node. */
export const LINK_PERMISSIONS = { run: "ss -Hlunp", read: "/proc/self/stat" } as const;

/** Addresses that were added here, or examined already: `ss` reads the open files of all processes. */
const floating = new Set<string>();

export function noteFloating(addresses: readonly Address[]): void {
  for (const { local } of addresses) floating.add(local);
}

/** Those of the addresses that Systole or Corosync talks to the other nodes from. None where that cannot be seen. */
export async function clusterLinksAmong(
  { fs, run }: { readonly fs: ReadFiles; readonly run: Run },
  present: readonly Address[],
): Promise<readonly Address[]> {
  if (present.every(({ local }) => floating.has(local))) return [];
  const [shown, stat] = await Promise.all([
    tryRun(run, "ss", ["-Hlunp"]),
    fs.readText(LINK_PERMISSIONS.read).catch(() => undefined),
  ]);
  const owners = [`,pid=${stat?.split(" ")[0]},`, '("corosync",'];
  const bound = ("stdout" in shown ? shown.stdout.split("\n") : [])
    .filter((line) => owners.some((owner) => line.includes(owner)))
    .map((line) => spelledOut(/\s\[?([0-9a-f.:]+)\]?(%\S+)?:\d+\s/.exec(line)?.[1] ?? ""));
  const links = present.filter(({ local }) => bound.includes(spelledOut(local)));
  noteFloating(present.filter((address) => !links.includes(address)));
  return links;
}

export function linkWarning({ local }: Address): string {
  return `${local} is this node's own address: the cluster communicates through it. It is never removed. Set the parameter address to a free one.`;
}
