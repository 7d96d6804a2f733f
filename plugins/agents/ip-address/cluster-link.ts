// Detects that the parameter `address` names, by mistake, an address through which the cluster itself communicates.
// Removing it would isolate the node and get it fenced.
//
// An address that the agent did not add may still be a virtual IP, from another cluster manager, and must then be
// stopped. So an address counts as the node's own only if the cluster has a UDP socket on it. The node publishes such
// an address in an attribute, because other nodes must not start it either.

import { shortestAddress } from "systole/sdk";
import { type Address, textsOf } from "./addresses.ts";
import type { Configured } from "./manifest.ts";

/** The addresses known to be virtual IPs: added here, or checked already. */
const floating = new Set<string>();

export function noteFloating(addresses: readonly Address[]): void {
  for (const { address } of addresses) floating.add(address);
}

/** The addresses that Systole or Corosync uses for cluster traffic. */
export async function clusterLinksAmong(
  { attributes, network, resource }: Configured,
  present: readonly Address[],
): Promise<readonly Address[]> {
  if (present.every(({ address }) => floating.has(address))) return [];

  const used = await network.usedByCluster(textsOf(present));
  const links = present.filter(({ address }) => used.includes(address));
  noteFloating(present.filter((address) => !links.includes(address)));

  // A node below `FEATURES.networkCapability` compares texts, and spells IPv6 without `::`. This must not fail a stop.
  const value = used.map(expanded).join(" ");
  if (value !== "") await attributes.set(`own-address-${resource}`, value).catch(() => undefined);
  return links;
}

function expanded(address: string): string {
  const groups = address.split(":").filter((group) => group !== "");
  return address.replace("::", `:${"0:".repeat(8 - groups.length)}`).replace(/^:|:$/g, "");
}

export function linkWarning({ address }: Address, node: string): string {
  return `${address} is the own address of node ${node}: the cluster communicates through it. It is neither removed nor moved. Set the parameter address to a free one.`;
}

/** Returns a warning if another node has found one of the addresses to be its own. */
export async function linkOfOtherNode(
  { attributes, cluster, node, resource }: Configured,
  addresses: readonly Address[],
): Promise<string | undefined> {
  const others = (await cluster.nodes()).filter(({ name }) => name !== node);
  const warnings = others.map(async ({ name }) => {
    const own = (await attributes.get(`own-address-${resource}`, name).catch(() => undefined))
      ?.split(" ")
      .map(shortestAddress);
    const link = addresses.find(({ address }) => own?.includes(address));
    return link && linkWarning(link, name);
  });
  return (await Promise.all(warnings)).find((warning) => warning !== undefined);
}
