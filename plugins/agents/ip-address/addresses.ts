// Parses the parameter `address` of a virtual IP: `192.0.2.10/24 2001:db8::10`.

import { AgentError, type AssignedAddress, type NetworkInterface, shortestAddress } from "systole/sdk";

export interface Address {
  readonly address: string;
  readonly prefix: number;
}

/** No leading zeros: some programs read 010 as octal, and others as decimal. */
const NUMBER = "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])";
const ONE = `(${NUMBER}(\\.${NUMBER}){3}|(?!\\S*::\\S*::)[0-9A-Fa-f]{0,4}(:[0-9A-Fa-f]{0,4}){2,7})(/[0-9]{1,3})?`;

/** One or more addresses, each with an optional prefix length. */
export const ADDRESSES_PATTERN = `^\\s*${ONE}(\\s+${ONE})*\\s*$`;

/** An address without a prefix length gets `prefix`, or else that of a single host. */
export function readAddresses(written: string, prefix: number | undefined): readonly Address[] {
  return written
    .trim()
    .split(/\s+/)
    .map((word) => {
      const [address = "", own] = word.split("/");
      const longest = versionOf(address) === 6 ? 128 : 32;
      const length = own === undefined ? (prefix ?? longest) : Number(own);
      if (length < 1 || length > longest)
        throw new AgentError(
          "not-configured",
          `${address} cannot have the prefix length ${length}: it is 1 to ${longest}.`,
        );
      return { address: shortestAddress(address), prefix: length };
    });
}

export function versionOf(address: string): 4 | 6 {
  return address.includes(":") ? 6 : 4;
}

export function textsOf(addresses: readonly Address[]): string[] {
  return addresses.map(({ address }) => address);
}

/** Ignores the prefix length. */
export function isSame(one: Address, other: Address): boolean {
  return one.address === other.address;
}

export function find(found: NetworkInterface, address: Address): AssignedAddress | undefined {
  return found.addresses.find((one) => isSame(one, address));
}

/** Those of the addresses that the interface has, with their prefix lengths there. */
export function presentOf(found: NetworkInterface, addresses: readonly Address[]): readonly Address[] {
  return addresses.flatMap((address) => find(found, address) ?? []);
}
