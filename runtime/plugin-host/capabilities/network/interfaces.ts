// `ctx.network`: checks the permissions and the arguments of a call, and words the errors of the kernel.

import { isIP } from "node:net";
import { AgentError } from "../../../../sdk/errors.ts";
import { networkRequests } from "../../../../sdk/grants/requests.ts";
import { isInSubnet, type Network, type NetworkInterface, type Route } from "../../../../sdk/network.ts";
import { announce, findOwners } from "../../../os/neighbours.ts";
import {
  addAddresses,
  addressesAmong,
  forgetNeighbour,
  readAddresses,
  removeAddresses,
} from "../../../os/network/addresses.ts";
import { usedByCluster } from "../../../os/network/cluster-sockets.ts";
import { removeWithConnections } from "../../../os/network/connections.ts";
import { hasCarrier, KERNEL, type Link, linkNamed } from "../../../os/network/links.ts";
import { NetworkError } from "../../../os/network/netlink.ts";
import { readRoutes, replaceRoutes } from "../../../os/network/routes.ts";
import type { Guard } from "../cluster.ts";
import type { Grants } from "../grants.ts";
import type { InstanceLimits } from "../limits.ts";

export interface NetworkParts {
  readonly grants: Grants;
  readonly limits: InstanceLimits;
  readonly signal: AbortSignal;
  readonly remainingMs: () => number;
}

/** What each call does to an interface, and the capability of Linux that it needs. */
const ACTIONS: Readonly<Record<keyof Network, readonly [action: string, right?: string]>> = {
  read: ["read the interface"],
  find: ["list the interfaces"],
  usedByCluster: ["list the sockets"],
  add: ["add an address to", "CAP_NET_ADMIN"],
  remove: ["remove an address from", "CAP_NET_ADMIN"],
  announce: ["send on", "CAP_NET_RAW"],
  probe: ["send on", "CAP_NET_RAW"],
  routes: ["read the routes of"],
  replaceRoutes: ["change the routes of", "CAP_NET_ADMIN"],
};

/** Missing rights get their own code, because a retry on this node would not help. */
function failureOf(name: keyof Network, device: unknown, error: unknown): AgentError {
  if (!(error instanceof NetworkError)) throw error;

  const [action, right] = ACTIONS[name];
  const isRefused = error.code === "EPERM" && right !== undefined;
  const subject = typeof device === "string" ? ` ${device}` : "";
  const text = `Cannot ${action}${subject}: ${isRefused ? `that needs root or ${right} (EPERM)` : error.message}.`;
  return new AgentError(isRefused ? "privileges" : "generic", text, { systemCode: error.code });
}

function requireValid(address: string, prefix = 0): void {
  const version = address.includes("%") ? 0 : isIP(address);
  if (version !== 0 && prefix <= (version === 4 ? 32 : 128)) return;
  const text =
    version === 0 ? `${address} is not an IP address.` : `${address} cannot have the prefix length ${prefix}.`;
  throw new AgentError("arguments", text, { systemCode: "EINVAL" });
}

function valid(addresses: readonly string[]): readonly string[] {
  for (const address of addresses) requireValid(address);
  return addresses;
}

function validRoutes(routes: readonly Route[]): readonly Route[] {
  for (const { destination, gateway, source } of routes) {
    const [network = "", prefix] = destination.split("/");
    requireValid(network, Number(prefix));
    valid([gateway ?? network, source ?? network]);
  }
  return routes;
}

function existing(device: string): Link {
  const link = linkNamed(device);
  if (link !== undefined) return link;
  throw new AgentError("generic", `There is no interface ${device}.`, { systemCode: "ENODEV" });
}

function describe(link: Link, assigned = readAddresses(link.index)): NetworkInterface {
  const { name, index, isUp, hasNeighbours } = link;
  const addresses = assigned.filter((one) => one.index === index).map(({ index: _, body: __, ...address }) => address);
  return { name, index, isUp, hasNeighbours, hasCarrier: hasCarrier(link, KERNEL), addresses };
}

function systemNetwork({ limits, signal, remainingMs }: NetworkParts): Network {
  return {
    async read(device) {
      const link = linkNamed(device);
      return link && describe(link);
    },
    async find(addresses) {
      const all = readAddresses();
      const near = all.filter((subnet) => addresses.some((address) => isInSubnet(address, subnet)));
      const links = [...new Set(near.map(({ index }) => index))].flatMap((index) => KERNEL.linkAt(index) ?? []);
      return links.map((link) => describe(link, all));
    },
    usedByCluster: (addresses) => limits.during("processes", () => usedByCluster(valid(addresses))),
    async add(device, addresses, options) {
      for (const { address, prefix } of addresses) requireValid(address, prefix);
      const link = existing(device);
      addAddresses(link, addresses);
      try {
        announce(link, options?.announce ? addresses.map(({ address }) => address) : []);
        return undefined;
      } catch (error) {
        return failureOf("announce", device, error).message;
      }
    },
    async remove(device, addresses, options) {
      const link = linkNamed(device);
      const entries = link === undefined ? [] : addressesAmong(link, valid(addresses));
      if (link === undefined || entries.length === 0) return undefined;

      for (const entry of entries) forgetNeighbour(entry);
      if (options?.resetConnections) return await removeWithConnections(link, entries, remainingMs());
      removeAddresses(link, entries);
      return undefined;
    },
    async announce(device, addresses) {
      const link = existing(device);
      const present = addressesAmong(link, valid(addresses)).map(({ address }) => address);
      announce(link, present);
    },
    probe: (device, addresses) => limits.during("network", () => findOwners(existing(device), valid(addresses))),
    routes: (device, version) => limits.during("network", () => readRoutes(existing(device), version, signal)),
    replaceRoutes: (device, routes, removed = []) =>
      limits.during("network", () =>
        replaceRoutes(existing(device), validRoutes(routes), validRoutes(removed), signal),
      ),
  };
}

export function grantedNetwork(parts: NetworkParts, guard: Guard): Network {
  const system = systemNetwork(parts);
  const granted = <Arguments extends readonly unknown[], Result>(
    name: keyof Network,
    perform: (...args: Arguments) => Promise<Result>,
  ) =>
    guard(async (...args: Arguments) => {
      for (const request of networkRequests(name, args)) parts.grants.check(request);
      parts.limits.count("network");
      return await perform(...args).catch((error: unknown) => Promise.reject(failureOf(name, args[0], error)));
    });

  return {
    read: granted("read", system.read),
    find: granted("find", system.find),
    usedByCluster: granted("usedByCluster", system.usedByCluster),
    add: granted("add", system.add),
    remove: granted("remove", system.remove),
    announce: granted("announce", system.announce),
    probe: granted("probe", system.probe),
    routes: granted("routes", system.routes),
    replaceRoutes: granted("replaceRoutes", system.replaceRoutes),
  };
}
