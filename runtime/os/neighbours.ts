// Tells the neighbours on a link that an address of this machine is here, and asks them who else has one. It needs
// CAP_NET_RAW, and no program.
//
// Sources: packet(7), socket(7), and "Linux Socket Filtering" in the kernel's networking guide.

import { constants as fsConstants } from "node:fs";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { AddressOwner } from "../../sdk/network.ts";
import { shortestAddress } from "../../sdk/standard/net/addresses.ts";
import { groupBy } from "../kernel/objects.ts";
import { errorText } from "./errors.ts";
import { readAddresses } from "./network/addresses.ts";
import {
  announcement,
  ETHER_TYPE,
  type Frame,
  ICMPV6,
  IPV6_HEADER_BYTES,
  NEIGHBOUR,
  parseClaim,
  probe,
} from "./network/frames.ts";
import { allLinks, KERNEL, type Link } from "./network/links.ts";
import { checked, encodeNumber, unless } from "./network/netlink.ts";
import { type Filter, systemCalls } from "./watch/descriptors.ts";

const AF_PACKET = 17;
const SOCK_DGRAM_CLOEXEC = 2 | 0x8_0000;
const SOCKADDR_LL_BYTES = 20;
const SOL_SOCKET = 1;
const SO_ATTACH_FILTER = 26;
/** Short, because a stop waits for the monitor that probes. A neighbour answers within a few milliseconds. */
const PROBE_MS = 50;
/** Enough for any answer. */
const FRAME_BYTES = 256;
/** More than a socket's buffer holds. */
const MAX_FRAMES = 4_096;

/** It receives nothing until it is bound to a protocol. */
function openPacketSocket(): number {
  return checked(systemCalls().socket(AF_PACKET, SOCK_DGRAM_CLOEXEC | fsConstants.O_NONBLOCK, 0));
}

/** struct sockaddr_ll. */
function linkAddress({ index }: Link, etherType: number, to: Buffer = Buffer.alloc(0)): Buffer {
  const start = [encodeNumber(AF_PACKET, 2), Buffer.from([etherType >> 8, etherType & 0xff]), encodeNumber(index)];
  return Buffer.concat([...start, Buffer.from([0, 0, 0, to.length]), to], SOCKADDR_LL_BYTES + to.length);
}

/** Never closed: the kernel waits for all CPUs before it releases a packet socket, which takes milliseconds. */
let sender: number | undefined;

function send(link: Link, { etherType, to, payload }: Frame): void {
  const address = linkAddress(link, etherType, to);
  sender ??= openPacketSocket();
  const result = systemCalls().sendTo(sender, payload, payload.length, 0, address, address.length);
  // A full queue drops the frame, as a switch may. That is no fault.
  unless(["ENOBUFS"], () => checked(result));
}

/** The caller must know that the link has these addresses. Throws NetworkError. */
export function announce(link: Link, addresses: readonly string[]): void {
  if (link.hasNeighbours) for (const address of addresses) send(link, announcement(link, address));
}

/** Announces the addresses on each interface that has them. Returns the reason if that fails. */
export function announcementProblem(addresses: readonly string[]): string | undefined {
  try {
    const wanted = new Set(addresses.filter((address) => isIP(address) !== 0).map(shortestAddress));
    for (const { address, index } of readAddresses()) {
      const link = wanted.has(address) ? KERNEL.linkAt(index) : undefined;
      if (link?.isRunning) announce(link, [address]);
    }
    return undefined;
  } catch (error) {
    return errorText(error);
  }
}

export function announceAddresses(addresses: readonly string[]): { readonly isSent: boolean } {
  return { isSent: announcementProblem(addresses) === undefined };
}

/** A classic BPF program that passes only neighbour advertisements, because other traffic would crowd them out. */
function onlyAdvertisements(): Filter {
  const [loadByte, skipUnlessEqual, keepBytes] = [0x30, 0x15, 0x06];
  const steps = [
    [loadByte, 0, 6],
    [skipUnlessEqual, 3, ICMPV6],
    [loadByte, 0, IPV6_HEADER_BYTES],
    [skipUnlessEqual, 1, NEIGHBOUR.advertisement],
    [keepBytes, 0, FRAME_BYTES],
    [keepBytes, 0, 0],
  ] as const;
  const parts = steps.flatMap(([code, skip, value]) => [
    encodeNumber(code, 2),
    Buffer.from([0, skip]),
    encodeNumber(value),
  ]);
  return { count: steps.length, program: Buffer.concat(parts) };
}

/** Sends frames of one type, and resolves with the claims that arrive soon after. */
async function ask(link: Link, etherType: number, frames: readonly Frame[]) {
  const calls = systemCalls();
  const socket = openPacketSocket();
  try {
    if (etherType === ETHER_TYPE.ipv6)
      checked(calls.setFilter(socket, SOL_SOCKET, SO_ATTACH_FILTER, onlyAdvertisements()));
    const local = linkAddress(link, etherType);
    checked(calls.bind(socket, local, local.length));
    for (const frame of frames) send(link, frame);
    await sleep(PROBE_MS);

    const received: Buffer[] = [];
    while (received.length < MAX_FRAMES) {
      const payload = Buffer.alloc(FRAME_BYTES);
      const length = calls.receive(socket, payload, payload.length, 0);
      if (length < 0) break;
      received.push(payload.subarray(0, length));
    }
    return received.flatMap((payload) => parseClaim(etherType, payload, link.hardware.length) ?? []);
  } finally {
    calls.closeInThread(socket, () => undefined);
  }
}

/** The other hosts on the link that have one of the addresses. Rejects with NetworkError. */
export async function findOwners(link: Link, addresses: readonly string[]): Promise<AddressOwner[]> {
  const frames = link.hasNeighbours ? addresses.map((address) => probe(link, address)) : [];
  const answers = [...groupBy(frames, ({ etherType }) => etherType)].map(([type, some]) => ask(link, type, some));
  const wanted = new Set(addresses.map(shortestAddress));
  const claims = (await Promise.all(answers)).flat().filter(({ address }) => wanted.has(address));

  // A second interface of this machine in the same network answers too.
  const own = claims.length === 0 ? [] : allLinks();
  const foreign = claims.filter(({ hardware }) => !own.some((one) => one.hardware.equals(hardware)));
  return [...new Map(foreign.map(({ address, hardware }) => [address, hardware]))].map(([address, hardware]) => ({
    address,
    hardwareAddress: hardware.toString("hex").replace(/..(?!$)/g, "$&:"),
  }));
}
