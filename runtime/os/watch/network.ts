// The carriers and addresses of the machine's network interfaces. A message of the kernel only wakes the reader, so a
// lost one does no harm.
//
// Source: rtnetlink(7).

import { BlockList, isIP } from "node:net";
import { constants, type NetworkInterfaceInfo, networkInterfaces } from "node:os";
import { openRouteSocket, systemCalls, watchEdges } from "./descriptors.ts";
import { type Cancel, source } from "./source.ts";

const RTMGRP_LINK_AND_ADDRESSES = 0x1 | 0x10 | 0x100;
const RTM_NEWLINK = 16;
const RTM_GETLINK = 18;
const NLM_F_REQUEST = 1;
const IFLA_IFNAME = 3;
const IFF_RUNNING = 0x40;
/** struct nlmsghdr and struct ifinfomsg. */
const HEADER_BYTES = 32;
const FLAGS_OFFSET = 24;
/** IFNAMSIZ. */
const NAME_BYTES = 16;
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

/**
 * Asks the kernel, because Node.js omits an interface without an address, and /sys may belong to another network
 * namespace.
 */
function hasCarrier(device: string): boolean {
  const name = Buffer.from(device);
  if (name.length >= NAME_BYTES) return false;

  const calls = systemCalls();
  const socket = openRouteSocket(0);
  // If the kernel cannot be asked, assume a carrier: an unknown state is no reason to move a resource.
  if (socket < 0) return true;

  const message = new Uint8Array(HEADER_BYTES + 4 + NAME_BYTES);
  const halves = new Uint16Array(message.buffer);
  const words = new Uint32Array(message.buffer);
  // The request: a header with length, type and flags, an empty ifinfomsg, and one attribute with the name.
  words[0] = message.length;
  halves.set([RTM_GETLINK, NLM_F_REQUEST], 2);
  halves.set([4 + NAME_BYTES, IFLA_IFNAME], HEADER_BYTES / 2);
  message.set(name, HEADER_BYTES + 4);

  // The answer is queued during the send. Only its header is read.
  const isAnswered =
    calls.send(socket, message, message.length, 0) > 0 && calls.receive(socket, message, message.length, 0) > 0;
  calls.close(socket);
  return !isAnswered || (halves[2] === RTM_NEWLINK && ((words[FLAGS_OFFSET / 4] ?? 0) & IFF_RUNNING) !== 0);
}

function familyOf(address: string): "ipv4" | "ipv6" {
  return address.includes(":") ? "ipv6" : "ipv4";
}

function contains(list: BlockList, address: string): boolean {
  return isIP(address) !== 0 && list.check(address, familyOf(address));
}

/** `interfaces`: those that have a carrier. */
export function networkOf(interfaces: NodeJS.Dict<NetworkInterfaceInfo[]>): Network {
  const addresses = new BlockList();
  const subnets = new BlockList();
  for (const { address, cidr, internal } of Object.values(interfaces).flatMap((entries) => entries ?? [])) {
    addresses.addAddress(address, familyOf(address));
    // The backends of a load balancer have its address on their loopback interface.
    if (cidr === null || (internal && !address.startsWith("127."))) continue;
    subnets.addSubnet(address, Number(cidr.split("/")[1]), familyOf(address));
  }

  const carriers = new Map<string, boolean>();
  return {
    // An address with a label is listed under that, as in eth0:1.
    addresses: Object.entries(interfaces).flatMap(([label, entries = []]) =>
      entries.map(({ address }) => ({ device: label.replace(/:.*/, ""), address })),
    ),
    hasCarrier(device) {
      const answer = carriers.get(device) ?? (Object.hasOwn(interfaces, device) || hasCarrier(device));
      carriers.set(device, answer);
      return answer;
    },
    hasAddress: (address) => contains(addresses, address),
    reaches: (address) => contains(subnets, address),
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

export const watchNetwork = source({ open, read: () => networkOf(networkInterfaces()), delayMs: 10 });
