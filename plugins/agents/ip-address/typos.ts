// Recognises addresses that are valid, but can only be typing errors.

import { type Address, versionOf } from "./addresses.ts";

/** No network is wider. A shorter prefix has lost a digit, and would take a part of the internet from the default route. */
const SHORTEST_PREFIX = 8;
/** Narrower networks have no broadcast address (RFC 3021). */
const LONGEST_WITH_BROADCAST = 30;

function isBroadcast({ address, prefix }: Address): boolean {
  if (versionOf(address) === 6 || prefix > LONGEST_WITH_BROADCAST) return false;
  const number = address.split(".").reduce((sum, part) => sum * 256 + Number(part), 0);
  return (number + 1) % 2 ** (32 - prefix) === 0;
}

/** Why the addresses must not be added. */
export function typoIn(addresses: readonly Address[]): string | undefined {
  const wide = addresses.find(({ prefix }) => prefix < SHORTEST_PREFIX);
  if (wide !== undefined)
    return `${wide.address}/${wide.prefix} would draw the traffic for a large part of all addresses. Correct its prefix length.`;

  const broadcast = addresses.find(isBroadcast);
  return (
    broadcast && `${broadcast.address}/${broadcast.prefix} is the broadcast address of its network. Choose another.`
  );
}
