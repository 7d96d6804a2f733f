// The carriers and addresses of the machine's network interfaces. A message of the kernel only wakes the reader, so a
// lost one does no harm.
//
// Source: rtnetlink(7).

import { isIP } from "node:net";
import { constants } from "node:os";
import { isInSubnet } from "../../../sdk/network.ts";
import { shortestAddress } from "../../../sdk/standard/net/addresses.ts";
import { groupBy } from "../../kernel/objects.ts";
import { type KernelAddress, readAddresses } from "../network/addresses.ts";
import { allLinks, hasCarrier, type Link, type Topology } from "../network/links.ts";
import { openRouteSocket, systemCalls, watchEdges } from "./descriptors.ts";
import { type Cancel, source } from "./source.ts";

const RTMGRP_LINK_AND_ADDRESSES = 0x1 | 0x10 | 0x100;
/** More than a socket's buffer holds. */
const MAX_DRAINED = 4_096;

export interface InterfaceAddress {
  readonly device: string;
  readonly address: string;
}

export interface Network {
  /** The addresses of the interfaces with a carrier. */
  readonly addresses: readonly InterfaceAddress[];
  /** False also for an interface that is missing or down. */
  hasCarrier(device: string): boolean;
  /** Whether an interface with a carrier has this address. */
  hasAddress(address: string): boolean;
  /** Whether an interface with a carrier is in a subnet that contains this address. */
  reaches(address: string): boolean;
}

export function networkOf(links: readonly Link[], assigned: readonly KernelAddress[]): Network {
  const byIndex = new Map(links.map((link) => [link.index, link]));
  const byMaster = groupBy(links, ({ master }) => master);
  const topology: Topology = { linkAt: (index) => byIndex.get(index), portsOf: (index) => byMaster.get(index) ?? [] };
  const connected = new Map([...byIndex].filter(([, link]) => hasCarrier(link, topology)));
  const names = new Set([...connected.values()].flatMap(({ name, alternativeNames }) => [name, ...alternativeNames]));

  const entries = assigned.flatMap(({ address, prefix, index }) => {
    const device = connected.get(index)?.name;
    return device === undefined ? [] : { device, address, prefix };
  });
  const addresses = new Set(entries.map(({ address }) => address));
  // The backends of a load balancer have its address on their loopback interface.
  const subnets = entries.filter(({ device, address }) => device !== "lo" || address.startsWith("127."));
  const isValid = (address: string): boolean => isIP(address) !== 0 && !address.includes("%");

  return {
    addresses: entries.map(({ device, address }) => ({ device, address })),
    hasCarrier: (device) => names.has(device),
    hasAddress: (address) => isValid(address) && addresses.has(shortestAddress(address)),
    reaches: (address) => isValid(address) && subnets.some((subnet) => isInSubnet(address, subnet)),
  };
}

function drain(socket: number): void {
  const calls = systemCalls();
  const byte = new Uint8Array(1);
  for (let count = 0; count < MAX_DRAINED; count += 1) {
    if (calls.receive(socket, byte, byte.length, 0) < 0 && calls.errno() !== constants.errno.ENOBUFS) return;
  }
}

function open(wake: () => void): Cancel | undefined {
  const socket = openRouteSocket(RTMGRP_LINK_AND_ADDRESSES);
  return watchEdges(socket, () => {
    drain(socket);
    wake();
  });
}

export const watchNetwork = source({ open, read: () => networkOf(allLinks(), readAddresses()), delayMs: 10 });
