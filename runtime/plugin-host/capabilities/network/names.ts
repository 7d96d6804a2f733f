// Resolves granted host names. Whoever controls DNS decides where a name leads, so the grant of a name does not cover
// loopback, link-local or this machine's addresses (`isCovered` has the exceptions). The checked address is the one
// connected to: there is no second lookup.

import { lookup } from "node:dns/promises";
import { BlockList, isIP } from "node:net";
import { AgentError } from "../../../../sdk/errors.ts";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import type { GrantRequest } from "../../../../sdk/grants/requests.ts";
import { systemCode } from "../../../os/errors.ts";
import { noteLookup } from "../../../os/name-lookups.ts";
import type { Grants } from "../grants.ts";
import { isOwnAddress } from "./own-address.ts";

export interface ResolvedAddress {
  readonly address: string;
  readonly family: 4 | 6;
}

/** What the system knows about names and addresses. */
export interface Resolver {
  lookup(name: string): Promise<readonly string[]>;
  isOwnAddress(address: string): Promise<boolean>;
}

export const SYSTEM_RESOLVER: Resolver = {
  lookup: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
  isOwnAddress,
};

/**
 * Valid host names. Control characters are refused: the resolver would end a name at a zero byte, and look up another.
 */
const HOST_NAME = /^[^\p{Cc}\s/\\@?#:%[\]]+$/u;

/** Loopback addresses, including the unspecified address, a connection to which reaches loopback. */
const isLoopback = subnets("0.0.0.0/8", "127.0.0.0/8", "::/127");
/** Link-local, multicast and broadcast addresses. The last two are loopback and link-local addresses behind NAT64. */
const isOnLink = subnets(
  "169.254.0.0/16",
  "224.0.0.0/3",
  "fe80::/10",
  "ff00::/8",
  "64:ff9b::7f00:0/104",
  "64:ff9b::a9fe:0/112",
);

function familyName(address: string): "ipv4" | "ipv6" {
  return isIP(address) === 6 ? "ipv6" : "ipv4";
}

function subnets(...networks: readonly string[]): (address: string) => boolean {
  const list = new BlockList();
  for (const [network = "", bits] of networks.map((one) => one.split("/")))
    list.addSubnet(network, Number(bits), familyName(network));
  return (address) => list.check(address, familyName(address));
}

/**
 * Whether the grant of a name covers one of its addresses.
 *
 * - A loopback address is covered only for `localhost`, or for a name below it that the operator has set in a
 *   parameter. Such a name covers nothing else.
 * - A link-local, multicast or broadcast address is never covered.
 * - An address of this machine is covered only if the operator has set the name in a parameter.
 * - Any other address is covered.
 */
async function isCovered(name: string, address: string, grants: Grants, resolver: Resolver): Promise<boolean> {
  const [plain = ""] = normalizeHost(address).split("%");
  const isLocalhost = name === "localhost" || (name.endsWith(".localhost") && grants.isParameterHost(name));
  if (isLocalhost || isLoopback(plain)) return isLocalhost && isLoopback(plain);
  if (isOnLink(plain)) return false;

  // An operator often names a service by the name of its virtual IP, or of the node.
  return grants.isParameterHost(name) || !(await resolver.isOwnAddress(plain));
}

/** The addresses of a granted name that need no grant of their own. */
export async function coveredAddresses(
  name: string,
  addresses: readonly string[],
  grants: Grants,
  resolver = SYSTEM_RESOLVER,
): Promise<readonly string[]> {
  const coverage = await Promise.all(addresses.map((one) => isCovered(normalizeHost(name), one, grants, resolver)));
  return addresses.filter((_, index) => coverage[index]);
}

export function checkHostName(name: string): void {
  if (!HOST_NAME.test(name))
    throw new AgentError("generic", `${JSON.stringify(name)} is not a host name.`, { systemCode: "ENOTFOUND" });
}

export function unresolved(name: string, cause: unknown): AgentError {
  const code = systemCode(cause);
  return new AgentError("generic", `The name ${name} cannot be resolved (${code}).`, {
    cause,
    systemCode: code || undefined,
  });
}

export async function addressesOf(name: string, resolver: Resolver): Promise<readonly string[]> {
  checkHostName(name);
  try {
    return await resolver.lookup(name);
  } catch (error) {
    throw unresolved(name, error);
  }
}

/**
 * The addresses of a granted host that may be used. Rejects with AgentError `generic` (unknown name), or with a denial
 * if there is none.
 */
export async function resolveGranted(
  host: string,
  port: number,
  grants: Grants,
  protocol: "tcp" | "udp" = "tcp",
  resolver = SYSTEM_RESOLVER,
): Promise<readonly ResolvedAddress[]> {
  const withFamily = (address: string): ResolvedAddress => ({ address, family: isIP(address) === 6 ? 6 : 4 });
  const bare = host.replace(/^\[|\]$/g, "");
  if (isIP(bare) !== 0) return [withFamily(bare)];

  const found = await noteLookup(grants.resource, bare, addressesOf(bare, resolver));
  const request = (address: string): GrantRequest => ({ kind: "net", address, port, protocol });
  const covered = await coveredAddresses(bare, found, grants, resolver);
  const granted = found.filter((address) => !covered.includes(address) && grants.allows(request(address)));
  const usable = found.filter((address) => covered.includes(address) || granted.includes(address));

  // The check writes the audit log, or throws the denial.
  for (const address of usable.length === 0 ? found.slice(0, 1) : granted) grants.check(request(address));
  return usable.map(withFamily);
}

/**
 * Adapts the grants for resolving the host of an HTTP request. An address then needs no grant for a socket, only one
 * for the same URL with that address.
 */
export function grantsForUrl(
  grants: Grants,
  url: URL,
  requestFor = (href: string): GrantRequest => ({ kind: "net", url: href }),
): Grants {
  const asUrl = (request: GrantRequest): GrantRequest => {
    if (request.kind !== "net" || !("address" in request)) return request;
    const [address = ""] = request.address.split("%");
    const direct = new URL(url);
    direct.hostname = isIP(address) === 6 ? `[${address}]` : address;
    return requestFor(direct.href);
  };
  return {
    resource: grants.resource,
    check: (request) => grants.check(asUrl(request)),
    allows: (request) => grants.allows(asUrl(request)),
    isParameterHost: (name) => grants.isParameterHost(name),
  };
}
