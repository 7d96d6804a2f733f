// What an import asks the machine on which it runs: its name, its addresses, and which address a name has.

import { lookup } from "node:dns/promises";
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";

/** An address of this machine. */
export interface OwnAddress {
  readonly device: string;
  readonly address: string;
}

/** The machine. Tests give their own. */
export interface Machine {
  readonly hostName: string;
  readonly addresses: readonly OwnAddress[];
  /** The addresses that other machines can use for this name. */
  addressesOf(name: string): Promise<readonly string[]>;
  hasFile(path: string): boolean;
}

/** The IP versions in which a name is resolved, the preferred one first. */
export type IpVersions = readonly (4 | 6)[];

/** The address of a host in the first of these versions that it has. */
export async function addressOf(host: string, versions: IpVersions, machine: Machine): Promise<string | undefined> {
  if (isIP(host) !== 0) return host;
  const addresses = await machine.addressesOf(host);
  return versions.flatMap((version) => addresses.filter((address) => isIP(address) === version))[0];
}

/** Debian gives a machine's own name to this address, which no other machine can reach. */
const LOOPBACK = /^(127\.|::1$|::ffff:127\.)/;

/** This machine. */
export function thisMachine(): Machine {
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

/** The short form of a host name. */
export function shortName(name: string): string {
  return name.split(".")[0] ?? name;
}

/**
 * Which of these names a host has: exactly that one, or one that differs in the domain or in upper and lower case.
 * Corosync and Heartbeat look in the same way.
 */
export function nameAmong(host: string, names: readonly string[]): string | undefined {
  const small = host.toLowerCase();
  return (
    names.find((name) => name === host) ??
    names.find((name) => name.toLowerCase() === small) ??
    names.find((name) => shortName(name).toLowerCase() === shortName(small))
  );
}
