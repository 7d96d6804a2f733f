// Keeps an address without `source` from becoming the source of outgoing connections.
//
// Linux prefers the newest IPv6 address, unless it is deprecated; a deprecated one accepts connections like any other.
// For IPv4 it prefers the narrowest network, and in that the oldest address. So a virtual IP joins the network of the
// node's own address, behind it. In a network without such an address it is marked as deprecated, so that other virtual
// IPs do not take it for the node's own.

import { type AssignedAddress, isInSubnet, type NetworkInterface, type NewAddress } from "systole/sdk";
import { type Address, find, isSame, versionOf } from "./addresses.ts";
import type { Ctx } from "./manifest.ts";
import { isOfKernel, sourcesOf } from "./source.ts";

/** The addresses of the interface that may be the node's own. */
function ownOf(found: NetworkInterface, all: readonly Address[]): readonly Address[] {
  return found.addresses.filter((one) => !one.isDeprecated && !all.some((ours) => isSame(ours, one)));
}

/** The prefix lengths of those own addresses whose networks contain the whole network of this one. */
function prefixesAround(own: readonly Address[], { address, prefix }: Address): number[] {
  return own.flatMap((one) => (one.prefix <= prefix && isInSubnet(address, one) ? one.prefix : []));
}

/** How the addresses are to be on the interface. */
export function wantedOn({ params }: Ctx, found: NetworkInterface, all: readonly Address[]): NewAddress[] {
  const own = ownOf(found, all);
  return all.map((one) => {
    const { address, prefix } = one;
    if (versionOf(address) === 6)
      return { address, prefix, isDeprecated: !params.source || !sourcesOf(all).includes(one) };
    // A single address brings no route.
    if (params.source || prefix === 32) return { address, prefix, isDeprecated: false };

    const around = prefixesAround(own, one);
    return { address, prefix: around.length === 0 ? prefix : Math.max(...around), isDeprecated: around.length === 0 };
  });
}

/** Whether Linux prefers it to the node's own address, as after a DHCP client has removed and added that. */
function isAhead(found: NetworkInterface, present: AssignedAddress, all: readonly Address[]): boolean {
  const isPrimary = versionOf(present.address) === 4 && !present.isSecondary && present.prefix < 32;
  return isPrimary && prefixesAround(ownOf(found, all), present).length > 0;
}

/** Corrects addresses that are all present: those that something else has added, and those that have moved ahead. */
export async function keepPrecedence(ctx: Ctx, found: NetworkInterface, all: readonly Address[]): Promise<void> {
  const { log, network, params } = ctx;
  const wanted = wantedOn(ctx, found, all);
  // An IPv4 address keeps its mark, so that two virtual IPs do not yield to each other in turn.
  const isMarkable = ({ address, isDeprecated }: NewAddress) => isDeprecated || versionOf(address) === 6;
  const changed = wanted.filter((one) => isMarkable(one) && find(found, one)?.isDeprecated !== one.isDeprecated);
  if (changed.length > 0) await network.add(found.name, changed);

  for (const one of params.source ? [] : wanted) {
    const present = find(found, one);
    if (present === undefined || !isAhead(found, present, all)) continue;
    // A route that names the address was meant so, and the kernel would drop it.
    const routes = await network.routes(found.name, 4);
    if (routes.some((route) => route.source === present.address && !isOfKernel(route))) continue;

    await network.remove(found.name, [one.address]);
    await network.add(found.name, [{ ...one, isDeprecated: true }]);
    log.info(`${one.address} had become the source of connections, and is now behind the node's own address again.`);
  }
}
