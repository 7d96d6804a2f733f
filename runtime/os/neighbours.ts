// Tells the neighbours on a link that an address of this machine is here: a gratuitous ARP request (RFC 5227), or an
// unsolicited neighbour advertisement (RFC 4861). It needs CAP_NET_RAW, and no program.

import { isIP, isIPv4, SocketAddress } from "node:net";
import { constants, networkInterfaces } from "node:os";
import { tryOrUndefined } from "./best-effort.ts";
import { sendFrame } from "./native.ts";

const ETHER_TYPE = { arp: 0x0806, ipv4: 0x0800, ipv6: 0x86dd } as const;
const BROADCAST = Buffer.alloc(6, 0xff);
const ALL_NODES = { address: "ff02::1", hardware: Buffer.from([0x33, 0x33, 0, 0, 0, 1]) };
const NO_HARDWARE = "00:00:00:00:00:00";
const ICMPV6 = 58;
const NEIGHBOUR_ADVERTISEMENT = 136;
const OVERRIDE_FLAG = 0x20;
const TARGET_HARDWARE_OPTION = 2;

function uint16(value: number): Buffer {
  return Buffer.from([value >> 8, value & 0xff]);
}

function canonical(address: string): string | undefined {
  const family = isIPv4(address) ? "ipv4" : "ipv6";
  return isIP(address) === 0 ? undefined : new SocketAddress({ address, family }).address;
}

function bytesOf(address: string): Buffer {
  if (isIPv4(address)) return Buffer.from(address.split(".").map(Number));

  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter((group) => group !== ""));
  const groups = [...head, ...Array.from({ length: 8 - head.length - tail.length }, () => "0"), ...tail];
  return Buffer.concat(groups.map((group) => uint16(Number.parseInt(group, 16))));
}

function arpAnnouncement(hardware: Buffer, address: Buffer): Buffer {
  const ethernet = uint16(1);
  const request = uint16(1);
  const lengths = Buffer.from([hardware.length, address.length]);
  const header = [ethernet, uint16(ETHER_TYPE.ipv4), lengths, request];
  return Buffer.concat([...header, hardware, address, Buffer.alloc(hardware.length), address]);
}

function checksum(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

function neighbourAdvertisement(hardware: Buffer, address: Buffer): Buffer {
  // Type, code, two bytes of checksum (filled in below), and four of flags.
  const start = Buffer.from([NEIGHBOUR_ADVERTISEMENT, 0, 0, 0, OVERRIDE_FLAG, 0, 0, 0]);
  const message = Buffer.concat([start, address, Buffer.from([TARGET_HARDWARE_OPTION, 1]), hardware]);
  const ends = [address, bytesOf(ALL_NODES.address)];
  message.writeUInt16BE(checksum(Buffer.concat([...ends, uint16(message.length), uint16(ICMPV6), message])), 2);

  // Receivers drop it unless its hop limit is 255.
  const header = [Buffer.from([0x60, 0, 0, 0]), uint16(message.length), Buffer.from([ICMPV6, 255])];
  return Buffer.concat([...header, ...ends, message]);
}

/**
 * Announces the address on each interface that has it and has neighbours. Returns the name of the error if one could
 * not be sent.
 */
export function announceAddress(given: string): string | undefined {
  const wanted = canonical(given);
  for (const [label, entries = []] of Object.entries(networkInterfaces())) {
    const found = entries.find(({ address, mac }) => address === wanted && mac !== NO_HARDWARE);
    if (found === undefined) continue;

    const [device = label] = label.split(":");
    const hardware = Buffer.from(found.mac.replaceAll(":", ""), "hex");
    const address = bytesOf(found.address);
    const errno =
      found.family === "IPv4"
        ? sendFrame(device, ETHER_TYPE.arp, BROADCAST, arpAnnouncement(hardware, address))
        : sendFrame(device, ETHER_TYPE.ipv6, ALL_NODES.hardware, neighbourAdvertisement(hardware, address));
    if (errno !== 0) return Object.entries(constants.errno).find(([, value]) => value === errno)?.[0] ?? `${errno}`;
  }
  return undefined;
}

/** Never throws, although listing the interfaces can fail, as when the process has no free file descriptor. */
export function announceAddresses(addresses: readonly string[]): { readonly isSent: boolean } {
  const problems = tryOrUndefined(() => addresses.map(announceAddress));
  return { isSent: problems?.every((problem) => problem === undefined) === true };
}
