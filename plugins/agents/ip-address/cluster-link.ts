// Detects that `address` is the node's own address by mistake. Removing it would isolate the node and get it fenced.
//
// That the agent did not add an address proves nothing: it may come from another cluster manager, and must then be
// stopped. The proof is a UDP socket of the cluster on it. The node publishes that in an attribute, because other nodes
// must not start the address either.

import { type Address, canonicalAddress } from "./addresses.ts";
import { tryRun } from "./interface.ts";
import type { Configured } from "./manifest.ts";

/** Addresses that were added here or checked already. Cached, because `ss` reads the open files of all processes. */
const floating = new Set<string>();

export function noteFloating(addresses: readonly Address[]): void {
  for (const { local } of addresses) floating.add(local);
}

/** The addresses that Systole or Corosync uses for cluster traffic. Empty if that cannot be determined. */
export async function clusterLinksAmong(
  { attributes, fs, resource, run }: Configured,
  present: readonly Address[],
): Promise<readonly Address[]> {
  if (present.every(({ local }) => floating.has(local))) return [];
  const [shown, stat] = await Promise.all([
    tryRun(run, "ss", ["-Hlunp"]),
    // The node's process reads the files, so `self` is the node.
    fs.readText("/proc/self/stat").catch(() => undefined),
  ]);
  const owners = [`,pid=${stat?.split(" ")[0]},`, '("corosync",'];
  const bound = ("stdout" in shown ? shown.stdout.split("\n") : [])
    .filter((line) => owners.some((owner) => line.includes(owner)))
    .map((line) => canonicalAddress(/\s\[?([0-9a-f.:]+)\]?(%\S+)?:\d+\s/.exec(line)?.[1] ?? ""));
  const links = present.filter(({ local }) => bound.includes(canonicalAddress(local)));
  noteFloating(present.filter((address) => !links.includes(address)));
  const value = links.map(({ local }) => canonicalAddress(local)).join(" ");
  // This must not fail a stop.
  if (value !== "") await attributes.set(`own-address-${resource}`, value).catch(() => undefined);
  return links;
}

export function linkWarning({ local }: Address, node: string): string {
  return `${local} is the own address of node ${node}: the cluster communicates through it. It is neither removed nor moved. Set the parameter address to a free one.`;
}

/** Returns a warning if another node has found one of the addresses to be its own. */
export async function linkOfOtherNode(
  { attributes, cluster, node, resource }: Configured,
  addresses: readonly Address[],
): Promise<string | undefined> {
  const others = (await cluster.nodes()).filter(({ name }) => name !== node);
  const warnings = others.map(async ({ name }) => {
    const own = (await attributes.get(`own-address-${resource}`, name).catch(() => undefined))?.split(" ");
    const link = addresses.find(({ local }) => own?.includes(canonicalAddress(local)));
    return link && linkWarning(link, name);
  });
  return (await Promise.all(warnings)).find((warning) => warning !== undefined);
}
