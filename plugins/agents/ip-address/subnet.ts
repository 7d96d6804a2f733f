// Finds the interface of addresses from the subnets of the node, for a resource without `device`.

import { AgentError, type Run, type State } from "systole/sdk";
import { type Address, canonicalAddress } from "./addresses.ts";
import { isSame, type Listed, listInterfaces } from "./interface.ts";

/** State key: the interface that was found last, and for which addresses. */
const STATE_KEY = "device";

function bitsOf(address: string): string {
  const isVersion6 = address.includes(":");
  const groups = isVersion6 ? canonicalAddress(address).split(":") : address.split(".");
  const [radix, width] = isVersion6 ? [16, 16] : [10, 8];
  return groups.map((group) => Number.parseInt(group, radix).toString(2).padStart(width, "0")).join("");
}

/** The interfaces with the narrowest subnet that contains the address. */
function inSubnet(interfaces: readonly Listed[], { local }: Address): string[] {
  const bits = bitsOf(local);
  const matches = interfaces.flatMap(({ name, addresses }) =>
    addresses.flatMap((other) => {
      const otherBits = bitsOf(other.local);
      const contains = otherBits.length === bits.length && bits.startsWith(otherBits.slice(0, other.prefix));
      return contains ? { name, prefix: other.prefix } : [];
    }),
  );

  const longest = Math.max(...matches.map(({ prefix }) => prefix));
  return [...new Set(matches.flatMap(({ name, prefix }) => (prefix === longest ? name : [])))];
}

/** Ignores addresses that were added to `lo`: the backends of a load balancer have its address there. */
function withoutLoopbackAliases({ name, addresses }: Listed): Listed {
  return { name, addresses: name === "lo" ? addresses.filter(({ local }) => local.startsWith("127.")) : addresses };
}

/** The interfaces that have one of the addresses already, or else those whose subnets contain one. */
export async function candidateDevices(run: Run, addresses: readonly Address[]): Promise<readonly string[]> {
  const interfaces = (await listInterfaces(run)).map(withoutLoopbackAliases);
  const holders = interfaces.filter((listed) =>
    listed.addresses.some((present) => addresses.some((address) => isSame(present, address))),
  );
  if (holders.length > 0) return holders.map(({ name }) => name);

  return [...new Set(addresses.flatMap((address) => inSubnet(interfaces, address)))];
}

/**
 * Like `candidateDevices`, but falls back on the interface that was found last: a network manager may remove a subnet
 * while its link has no carrier.
 */
export async function rememberedDevices(
  { run, state }: { readonly run: Run; readonly state: State },
  addresses: readonly Address[],
): Promise<readonly string[]> {
  const [candidates, remembered = ""] = await Promise.all([candidateDevices(run, addresses), state.get(STATE_KEY)]);
  const entryOf = (device: string): string => [device, ...addresses.map(({ local }) => local)].join(" ");

  const [found] = candidates;
  if (found === undefined) return remembered.split(" ", 1).filter((device) => entryOf(device) === remembered);

  if (candidates.length === 1 && entryOf(found) !== remembered) await state.set(STATE_KEY, entryOf(found));
  return candidates;
}

/** The only candidate. Otherwise it throws with the code `arguments`, which concerns this node only. */
export function onlyDevice(candidates: readonly string[], address: string): string {
  const [device] = candidates;
  if (device !== undefined && candidates.length === 1) return device;

  throw new AgentError(
    "arguments",
    device === undefined
      ? `No interface of this node is in the subnet of ${address}. Correct the address, or set the parameter device.`
      : `${candidates.join(" and ")} are in the subnet of ${address}. Set the parameter device to one of them.`,
  );
}
