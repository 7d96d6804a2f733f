// The import's view of the local host: its name, its addresses, name resolution and files.

import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";

export interface OwnAddress {
  readonly device: string;
  readonly address: string;
}

/** The local host. Tests supply a fake. */
export interface LocalHost {
  readonly hostName: string;
  readonly addresses: readonly OwnAddress[];
  /** Resolves a name, without loopback addresses. */
  addressesOf(name: string): Promise<readonly string[]>;
  hasFile(path: string): boolean;
}

/** The IP versions to resolve, in order of preference. */
export type IpVersions = readonly (4 | 6)[];

/** The host's address in the first of `versions` that it has. */
export async function addressOf(host: string, versions: IpVersions, local: LocalHost): Promise<string | undefined> {
  if (isIP(host) !== 0) return host;
  const addresses = await local.addressesOf(host);
  return versions.flatMap((version) => addresses.filter((address) => isIP(address) === version))[0];
}

/** Debian maps the local host name to a loopback address, which no peer can reach. */
const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/;

export function localHost(): LocalHost {
  const addresses = Object.entries(networkInterfaces()).flatMap(([device, found]) =>
    (found ?? []).filter(({ internal }) => !internal).map(({ address }) => ({ device, address })),
  );
  return {
    hostName: hostname(),
    addresses,
    hasFile: existsSync,
    addressesOf: async (name) => {
      try {
        const found = await lookup(name, { all: true });
        return found.map(({ address }) => address).filter((address) => !LOOPBACK.test(address));
      } catch {
        return [];
      }
    },
  };
}

export function shortName(name: string): string {
  return name.split(".")[0] ?? name;
}

/** Finds a host among `names`: exactly, then ignoring case, then ignoring the domain, as Corosync and Heartbeat do. */
export function nameAmong(host: string, names: readonly string[]): string | undefined {
  const lowercase = host.toLowerCase();
  return (
    names.find((name) => name === host) ??
    names.find((name) => name.toLowerCase() === lowercase) ??
    names.find((name) => shortName(name).toLowerCase() === shortName(lowercase))
  );
}
