// Parses the parameter `address` of a virtual IP: `192.0.2.10/24 2001:db8::10`.

import { AgentError } from "systole/sdk";

export interface Address {
  readonly local: string;
  readonly prefix: number;
  readonly version: 4 | 6;
}

/** No leading zeros: `ip` reads 010 as octal, and would add a different address than the monitor checks. */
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
      const [local = "", own] = word.split("/");
      const version = local.includes(":") ? 6 : 4;
      const longest = version === 6 ? 128 : 32;
      const length = own === undefined ? (prefix ?? longest) : Number(own);
      if (length < 1 || length > longest)
        throw new AgentError(
          "not-configured",
          `${local} cannot have the prefix length ${length}: it is 1 to ${longest}.`,
        );
      return { local, prefix: length, version };
    });
}

/** Canonical form for comparison: IPv6 in lower case, without leading zeros and without `::`. */
export function canonicalAddress(address: string): string {
  if (!address.includes(":")) return address;
  const [head = "", tail] = address.toLowerCase().split("::");
  const groups = (part: string | undefined): string[] => (part === undefined || part === "" ? [] : part.split(":"));
  const missing = tail === undefined ? 0 : 8 - groups(head).length - groups(tail).length;
  const all = [...groups(head), ...Array.from({ length: Math.max(0, missing) }, () => "0"), ...groups(tail)];
  return all.map((group) => group.replace(/^0+(?=.)/, "")).join(":");
}

export function ofVersion(addresses: readonly Address[], wanted: 4 | 6): readonly Address[] {
  return addresses.filter(({ version }) => version === wanted);
}
