// The addresses of this machine's network interfaces.

import { BlockList, isIPv6 } from "node:net";
import { type NetworkInterfaceInfo, networkInterfaces } from "node:os";

export function localAddresses(): NetworkInterfaceInfo[] {
  return Object.values(networkInterfaces()).flatMap((entries) => entries ?? []);
}

/** Accepts any spelling of an IPv6 address. */
export function isLocalAddress(address: string): boolean {
  const list = new BlockList();
  for (const entry of localAddresses()) list.addAddress(entry.address, familyOf(entry.address));
  return list.check(address, familyOf(address));
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return isIPv6(address) ? "ipv6" : "ipv4";
}
