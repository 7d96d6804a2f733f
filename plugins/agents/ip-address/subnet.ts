// Finds the interface of the addresses: the one in `device`, or else by the subnets of the node.

import { AgentError, isInSubnet, type NetworkInterface } from "systole/sdk";
import { type Address, presentOf, textsOf } from "./addresses.ts";
import type { Configured } from "./manifest.ts";

/** State key: the interface that was found last, and for which addresses. */
const STATE_KEY = "device";

/** The interfaces with the narrowest subnet that contains the address. */
function inSubnet(interfaces: readonly NetworkInterface[], { address }: Address): NetworkInterface[] {
  const prefixOn = ({ addresses }: NetworkInterface): number =>
    Math.max(-1, ...addresses.flatMap((subnet) => (isInSubnet(address, subnet) ? subnet.prefix : [])));
  const longest = Math.max(0, ...interfaces.map(prefixOn));
  return interfaces.filter((found) => prefixOn(found) === longest);
}

/** Ignores addresses that were added to `lo`: the backends of a load balancer have its address there. */
function withoutLoopbackAliases(found: NetworkInterface): NetworkInterface {
  if (found.name !== "lo") return found;
  return { ...found, addresses: found.addresses.filter(({ address }) => address.startsWith("127.")) };
}

async function named({ network }: Configured, device: string): Promise<NetworkInterface[]> {
  // `eth0:1` is a label of eth0.
  const found = await network.read(device.replace(/:.*/, ""));
  return found === undefined ? [] : [found];
}

/** Without `device`: the interfaces that have one of the addresses already, or else those whose subnets contain one. */
export async function candidates(ctx: Configured, addresses: readonly Address[]): Promise<readonly NetworkInterface[]> {
  if (ctx.params.device !== undefined) return await named(ctx, ctx.params.device);

  const interfaces = (await ctx.network.find(textsOf(addresses))).map(withoutLoopbackAliases);
  const holders = interfaces.filter((found) => presentOf(found, addresses).length > 0);
  return holders.length > 0 ? holders : [...new Set(addresses.flatMap((address) => inSubnet(interfaces, address)))];
}

/** By resource: the index that the interface in `device` had last. */
const indexes = new Map<string, number>();

/** The interface in `device`, also under a new name if it still has one of the addresses. */
async function followed(ctx: Configured, addresses: readonly Address[]): Promise<readonly NetworkInterface[]> {
  const [found] = await candidates(ctx, addresses);
  if (found !== undefined) {
    indexes.set(ctx.resource, found.index);
    return [found];
  }

  const isRenamed = (one: NetworkInterface) =>
    one.index === indexes.get(ctx.resource) && presentOf(one, addresses).length > 0;
  return (await ctx.network.find(textsOf(addresses))).filter(isRenamed);
}

/**
 * Like `candidates`, but falls back on the interface that was found last: it may have been renamed, and a network
 * manager may remove a subnet while its link has no carrier.
 */
export async function interfacesOf(
  ctx: Configured,
  addresses: readonly Address[],
): Promise<readonly NetworkInterface[]> {
  const { params, state } = ctx;
  if (params.device !== undefined) return await followed(ctx, addresses);

  const [all, remembered = ""] = await Promise.all([candidates(ctx, addresses), state.get(STATE_KEY)]);
  const entryOf = (device: string): string => [device, ...textsOf(addresses)].join(" ");
  const [[found], [last = ""]] = [all, remembered.split(" ")];
  if (found === undefined) return entryOf(last) === remembered ? await named(ctx, last) : [];

  if (all.length === 1 && entryOf(found.name) !== remembered) await state.set(STATE_KEY, entryOf(found.name));
  return all;
}

/** The only candidate. Otherwise it throws with the code `arguments`, which concerns this node only. */
export function onlyInterface(all: readonly NetworkInterface[], { address, device }: Configured["params"]) {
  const [found] = all;
  if (found !== undefined && all.length === 1) return found;
  if (device !== undefined) throw new AgentError("arguments", `There is no interface ${device} on this node.`);

  throw new AgentError(
    "arguments",
    found === undefined
      ? `No interface of this node is in the subnet of ${address}. Correct the address, or set the parameter device.`
      : `${all.map(({ name }) => name).join(" and ")} are in the subnet of ${address}. Set the parameter device to one of them, or create one resource for each interface.`,
  );
}
