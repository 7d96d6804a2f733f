// Permission checks for DNS, shared by the node and the conformance kit. A query reveals its name to outside servers,
// so `permissions.net` must allow that name.

import { isIP } from "node:net";
import type { Endpoint } from "../streams.ts";
import { normalizeHost } from "./normalize.ts";
import type { GrantRequest } from "./requests.ts";

/** `reverse` takes an address, and finds its names. */
export const RECORD_TYPES = [
  "A",
  "AAAA",
  "CAA",
  "CNAME",
  "MX",
  "NAPTR",
  "NS",
  "PTR",
  "SOA",
  "SRV",
  "TXT",
  "reverse",
] as const;

export type RecordType = (typeof RECORD_TYPES)[number];

export interface DnsQueryOptions {
  /** Default: those of the node. */
  readonly servers?: readonly Endpoint[];
  readonly timeoutMs?: number;
  readonly tries?: number;
}

/** The capability behind `node:dns`. A failure has the system code of Node.js, such as `ENOTFOUND`. */
export interface Dns {
  /** The addresses of a name, as getaddrinfo finds them. */
  lookup(name: string, options: { readonly family: 0 | 4 | 6; readonly hints: number }): Promise<readonly string[]>;
  /** The records in the form of `node:dns`. Addresses come with their TTL. */
  resolve(name: string, type: RecordType, options: DnsQueryOptions): Promise<unknown>;
}

/** The permissions that a query needs: for its name, and for each server that the plugin has chosen. */
export function dnsRequests(name: string, servers: readonly Endpoint[] = []): GrantRequest[] {
  const ofServers = servers.map(({ address, port }): GrantRequest => ({ kind: "net", address, port, protocol: "udp" }));
  return [{ kind: "net", name }, ...ofServers];
}

/**
 * The addresses in a result of `lookup` or `resolve`. Empty if the plugin chose the servers, whose answers must not
 * widen its permissions.
 */
export function addressesIn(result: unknown, { servers }: DnsQueryOptions = {}): string[] {
  if (!Array.isArray(result) || servers !== undefined) return [];
  return result.map((entry) => String(entry.address ?? entry)).filter((entry) => isIP(entry) !== 0);
}

/** Bounds the addresses and names that are remembered, because the call of a transport lasts as long as the node. */
const MAX_ADDRESSES = 1_024;
const DEFAULT_PORTS: Readonly<Record<string, number>> = { "http:": 80, "https:": 443 };

/**
 * Remembers the addresses of the names that a plugin has resolved. Libraries resolve a name and then connect to the
 * address, so a permission `NAME:PORT/tcp` or `NAME:PORT/udp` must allow that address too.
 */
export class ResolvedNames {
  readonly #namesOf = new Map<string, Set<string>>();

  add(name: string, address: string): void {
    const key = normalizeHost(address);
    const names = this.#namesOf.get(key) ?? new Set();
    if (names.size < MAX_ADDRESSES) names.add(name);
    if (this.#namesOf.size < MAX_ADDRESSES) this.#namesOf.set(key, names);
  }

  /** The request with a name in place of its address, if only that is allowed. Otherwise the request itself. */
  byName(request: GrantRequest, allows: (request: GrantRequest) => boolean): GrantRequest {
    if (this.#namesOf.size === 0 || request.kind !== "net" || "name" in request || allows(request)) return request;

    const { address, port, protocol } = "url" in request ? endpointOf(new URL(request.url)) : request;
    const names = [...(this.#namesOf.get(normalizeHost(address)) ?? [])];
    return names.map((name): GrantRequest => ({ kind: "net", address: name, port, protocol })).find(allows) ?? request;
  }
}

export function endpointOf({ hostname, port, protocol }: URL): Endpoint & { readonly protocol: "tcp" } {
  return { address: hostname, port: port === "" ? (DEFAULT_PORTS[protocol] ?? 0) : Number(port), protocol: "tcp" };
}
