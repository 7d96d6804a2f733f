// Builds and parses the frames that announce and probe an address: ARP (RFC 826, RFC 5227), and neighbour discovery
// (RFC 4861, RFC 4862; RFC 4391 for InfiniBand).

import { addressOf, bytesOf } from "./ip.ts";
import type { Link } from "./links.ts";

export const ETHER_TYPE = { arp: 0x0806, ipv4: 0x0800, ipv6: 0x86dd } as const;
export const ICMPV6 = 58;
export const NEIGHBOUR = { solicitation: 135, advertisement: 136 } as const;
export const IPV6_HEADER_BYTES = 40;
const ADVERTISEMENT_FLAG = { router: 0x80, override: 0x20 } as const;
const TARGET_HARDWARE_OPTION = 2;
const ETHERNET_BYTES = 6;

/** A frame without its link-layer header, which the kernel adds. */
export interface Frame {
  readonly etherType: number;
  readonly to: Buffer;
  readonly payload: Buffer;
}

function uint16(value: number): Buffer {
  return Buffer.from([value >> 8, value & 0xff]);
}

function arpRequest({ hardware, hardwareType, broadcast }: Link, sender: Buffer, target: Buffer): Frame {
  const lengths = Buffer.from([hardware.length, target.length]);
  const header = [uint16(hardwareType), uint16(ETHER_TYPE.ipv4), lengths, uint16(1)];
  const payload = Buffer.concat([...header, hardware, sender, Buffer.alloc(hardware.length), target]);
  return { etherType: ETHER_TYPE.arp, to: broadcast, payload };
}

function checksum(bytes: Buffer): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 2) sum += bytes.readUInt16BE(at);
  while (sum > 0xffff) sum = (sum & 0xffff) + (sum >>> 16);
  return ~sum & 0xffff;
}

/** `rest` follows the type, the code and the checksum. */
function discovery(link: Link, source: Buffer, group: Buffer, type: number, ...rest: readonly Buffer[]): Frame {
  const message = Buffer.concat([Buffer.from([type, 0, 0, 0]), ...rest]);
  message.writeUInt16BE(checksum(Buffer.concat([source, group, uint16(message.length), uint16(ICMPV6), message])), 2);

  // Receivers drop it unless its hop limit is 255.
  const header = [Buffer.from([0x60, 0, 0, 0]), uint16(message.length), Buffer.from([ICMPV6, 255])];
  const isEthernet = link.hardware.length === ETHERNET_BYTES;
  const to = isEthernet ? Buffer.from([0x33, 0x33, ...group.subarray(-4)]) : link.broadcast;
  return { etherType: ETHER_TYPE.ipv6, to, payload: Buffer.concat([...header, source, group, message]) };
}

/** Makes the neighbours that know the address send to this link. */
export function announcement(link: Link, address: string): Frame {
  const bytes = bytesOf(address);
  if (bytes.length === 4) return arpRequest(link, bytes, bytes);

  // Without the router flag, hosts would drop the address from their default routers.
  const flags = Buffer.from([ADVERTISEMENT_FLAG.override | (link.isRouter() ? ADVERTISEMENT_FLAG.router : 0), 0, 0, 0]);
  const units = Math.ceil((2 + link.hardware.length) / 8);
  const option = [Buffer.concat([Buffer.from([TARGET_HARDWARE_OPTION, units])], 8 * units - link.hardware.length)];
  return discovery(link, bytes, bytesOf("ff02::1"), NEIGHBOUR.advertisement, flags, bytes, ...option, link.hardware);
}

/** Asks who has the address. Its sender is unspecified, so that the question changes no cache. */
export function probe(link: Link, address: string): Frame {
  const bytes = bytesOf(address);
  const nobody = Buffer.alloc(bytes.length);
  if (bytes.length === 4) return arpRequest(link, nobody, bytes);

  const group = Buffer.concat([bytesOf("ff02::1:ff00:0").subarray(0, -3), bytes.subarray(-3)]);
  return discovery(link, nobody, group, NEIGHBOUR.solicitation, Buffer.alloc(4), bytes);
}

/** The address that the sender of a frame claims, with its hardware address. Undefined for any other frame. */
export function parseClaim(
  etherType: number,
  payload: Buffer,
  hardwareBytes: number,
): { readonly address: string; readonly hardware: Buffer } | undefined {
  const claim = (address: Buffer, length: number, hardware: Buffer) => {
    const text = address.length === length && hardware.length === hardwareBytes ? addressOf(address) : undefined;
    return text === undefined ? undefined : { address: text, hardware };
  };

  if (etherType === ETHER_TYPE.arp) {
    const sender = payload.subarray(8);
    if (payload[4] !== hardwareBytes || payload[5] !== 4) return undefined;
    return claim(sender.subarray(hardwareBytes, hardwareBytes + 4), 4, sender.subarray(0, hardwareBytes));
  }

  const message = payload.subarray(IPV6_HEADER_BYTES);
  if (payload[6] !== ICMPV6 || message[0] !== NEIGHBOUR.advertisement) return undefined;
  // An option has its type, and its length in units of eight bytes.
  for (let options = message.subarray(24); options[1]; options = options.subarray(8 * options[1]))
    if (options[0] === TARGET_HARDWARE_OPTION)
      return claim(message.subarray(8, 24), 16, options.subarray(8 * options[1] - hardwareBytes, 8 * options[1]));
  return undefined;
}
