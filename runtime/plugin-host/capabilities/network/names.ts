// Resolves granted host names. DNS decides where a name leads, so loopback and link-local addresses need their own grant. The checked address is the one
// connected to: there is no second lookup.

import { lookup } from "node:dns/promises";
import { BlockList, isIP } from "node:net";
import { AgentError } from "../../../../sdk/errors.ts";
import { systemCode } from "../../../os/errors.ts";
import type { Grants } from "../grants.ts";

export interface ResolvedAddress {
  readonly address: string;
  readonly family: 4 | 6;
}

/** Loopback, link-local, multicast and unspecified addresses. One list per family, because ::ffff:0:0/96 would match all of IPv4. */
const RESTRICTED = { 4: new BlockList(), 6: new BlockList() } as const;
for (const [network, bits] of [
  ["0.0.0.0", 8],
  ["127.0.0.0", 8],
  ["169.254.0.0", 16],
  ["224.0.0.0", 3],
] as const) {
  RESTRICTED[4].addSubnet(network, bits, "ipv4");
}
for (const [network, bits] of [
  ["::", 127],
  ["fe80::", 10],
  ["ff00::", 8],
  ["64:ff9b::", 96],
  ["::ffff:0:0", 96],
] as const) {
  RESTRICTED[6].addSubnet(network, bits, "ipv6");
}

function isLocalhost(name: string): boolean {
  return /^(.+\.)?localhost\.?$/i.test(name);
}

function isRestricted({ address, family }: ResolvedAddress): boolean {
  return RESTRICTED[family].check(address, family === 6 ? "ipv6" : "ipv4");
}

/** Resolves a granted host. Rejects with AgentError `generic` (unknown name), or PluginError `permission-denied` if it has only restricted addresses. */
export async function resolveGranted(
  host: string,
  port: number,
  grants: Grants,
  protocol: "tcp" | "udp" = "tcp",
): Promise<readonly ResolvedAddress[]> {
  const bare = host.replace(/^\[|\]$/g, "");
  const written = isIP(bare);
  if (written === 4 || written === 6) return [{ address: bare, family: written }];
  let found: readonly { readonly address: string; readonly family: number }[];
  try {
    found = await lookup(bare, { all: true });
  } catch (error) {
    throw new AgentError("generic", `The name ${bare} cannot be resolved (${systemCode(error)}).`, {
      cause: error,
      systemCode: systemCode(error) || undefined,
    });
  }
  const addresses = found.map(({ address, family }): ResolvedAddress => ({ address, family: family === 6 ? 6 : 4 }));
  if (isLocalhost(bare)) return addresses.filter(isRestricted);
  const unrestricted = addresses.filter((address) => !isRestricted(address));
  if (unrestricted.length > 0) return unrestricted;
  const granted = addresses.slice(0, 1);
  for (const { address } of granted) grants.check({ kind: "net", address, port, protocol });
  return granted;
}
