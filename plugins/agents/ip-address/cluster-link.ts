// Detects that the parameter `address` names, by mistake, an address through which the cluster itself communicates.
// Removing it would isolate the node and get it fenced.
//
// An address that the agent did not add may still be a virtual IP, from another cluster manager, and must then be
// stopped. So an address counts as the node's own only if the cluster has a UDP socket on it. The node publishes such
// an address in an attribute, because other nodes must not start it either.

import { type Address, canonicalAddress } from "./addresses.ts";
import { tryRun } from "./interface.ts";
import type { Configured } from "./manifest.ts";

/**
 * The addresses known to be virtual IPs: added here, or checked already. Cached, because `ss` reads the open files of
 * all processes.
 */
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
