// Reads, adds and removes the IP addresses of network interfaces.
//
// Sources: rtnetlink(7), linux/if_addr.h, linux/neighbour.h.

import type { AssignedAddress, NewAddress } from "../../../sdk/network.ts";
import { shortestAddress } from "../../../sdk/standard/net/addresses.ts";
import { AF_INET, AF_INET6, addressOf, bytesOf, familyOf } from "./ip.ts";
import { keepSecondaries, type Link } from "./links.ts";
import {
  attribute,
  attributeList,
  attributesOf,
  encodeNumber,
  exchange,
  FLAG,
  message,
  numberAt,
  PROTOCOL,
  request,
  unless,
} from "./netlink.ts";

const RTM = { newAddress: 20, deleteAddress: 21, getAddress: 22, deleteNeighbour: 29 } as const;
/** struct ifaddrmsg. */
const HEADER_BYTES = 8;
const IFA = { address: 1, local: 2, lifetimes: 6 } as const;
const IFA_F = { secondary: 0x1, noDetection: 0x2, failed: 0x8, deprecated: 0x20, tentative: 0x40 } as const;
const NDA_DST = 1;
const RT_SCOPE_HOST = 254;
const FOREVER = 0xffff_ffff;

export interface KernelAddress extends AssignedAddress {
  /** Of its interface. */
  readonly index: number;
  /** The kernel's message. A change repeats it, so that it names the same peer and label. */
  readonly body: Buffer;
}

/** Undefined for another family than IPv4 and IPv6. */
export function parseAddress(body: Buffer): KernelAddress | undefined {
  const [family, prefix = 0, flags = 0] = body;
  if (family !== AF_INET && family !== AF_INET6) return undefined;

  // With both attributes, `address` is the peer of a point-to-point link.
  const attributes = attributesOf(body, HEADER_BYTES);
  const address = addressOf(attributes.get(IFA.local) ?? attributes.get(IFA.address));
  if (address === undefined) return undefined;

  const isTentative = (flags & (IFA_F.tentative | IFA_F.failed)) !== 0;
  const isSecondary = family === AF_INET && (flags & IFA_F.secondary) !== 0;
  const isDeprecated = (flags & IFA_F.deprecated) !== 0;
  return { address, prefix, isTentative, isSecondary, isDeprecated, index: numberAt(body, 4), body };
}

/** The addresses of one interface, or of all. */
export function readAddresses(index = 0): KernelAddress[] {
  const bytes = message(RTM.getAddress, FLAG.dump, encodeNumber(0), encodeNumber(index));
  const all = unless(["ENODEV"], () => request(PROTOCOL.route, bytes))?.flatMap((body) => parseAddress(body) ?? []);
  return all?.filter((one) => index === 0 || one.index === index) ?? [];
}

/** The entries of these addresses on the interface. One address may have several, with different prefix lengths. */
export function addressesAmong({ index }: Link, addresses: readonly string[]): KernelAddress[] {
  const wanted = new Set(addresses.map(shortestAddress));
  return readAddresses(index).filter(({ address }) => wanted.has(address));
}

/** Adds the address that `body` describes, or changes its lifetimes, which are in seconds. */
function writeAddress(body: Buffer, preferred: number, valid: number): void {
  const kept = attributeList(body, HEADER_BYTES).filter(([type]) => type !== IFA.lifetimes);
  const lifetimes = attribute(IFA.lifetimes, encodeNumber(preferred), encodeNumber(valid), Buffer.alloc(8));
  const parts = [body.subarray(0, HEADER_BYTES), ...kept.map(([type, value]) => attribute(type, value)), lifetimes];
  request(PROTOCOL.route, message(RTM.newAddress, FLAG.create | FLAG.replace, ...parts));
}

/** IPv6 skips duplicate address detection, which would keep the address unusable for a second or two. */
function describeNew({ index }: Link, { address, prefix }: NewAddress): Buffer {
  const family = familyOf(address);
  const header = [
    family,
    prefix,
    family === AF_INET6 ? IFA_F.noDetection : 0,
    /^127\./.test(address) ? RT_SCOPE_HOST : 0,
  ];
  return Buffer.concat([Buffer.from(header), encodeNumber(index), attribute(IFA.local, bytesOf(address))]);
}

/** An address that the interface has already is changed only in whether it is deprecated. */
export function addAddresses(link: Link, addresses: readonly NewAddress[]): void {
  // Otherwise a DHCP client that renews the node's own address would take these with it.
  if (addresses.some(({ address, prefix }) => familyOf(address) === AF_INET && prefix < 32)) keepSecondaries(link);

  const present = new Map(readAddresses(link.index).map((one) => [one.address, one]));
  for (const wanted of addresses) {
    const { address, isDeprecated = false } = wanted;
    const found = present.get(shortestAddress(address));
    if (found?.isDeprecated !== isDeprecated)
      writeAddress(found?.body ?? describeNew(link, wanted), isDeprecated ? 0 : FOREVER, FOREVER);
  }
}

/** Makes the kernel remove the address after this time. */
export function expireAddress({ body }: KernelAddress, seconds: number): void {
  writeAddress(body, seconds, seconds);
}

/** Drops the address from the neighbour cache, which may still name the machine that had it before this one. */
export function forgetNeighbour({ address, index }: KernelAddress): void {
  const header = Buffer.concat([Buffer.from([familyOf(address), 0, 0, 0]), encodeNumber(index), Buffer.alloc(4)]);
  exchange(PROTOCOL.route, [message(RTM.deleteNeighbour, 0, header, attribute(NDA_DST, bytesOf(address)))]);
}

/** Removes these entries, and no others. */
export function removeAddresses(link: Link, entries: readonly KernelAddress[]): void {
  const isPrimary = ({ address, isSecondary }: KernelAddress) => familyOf(address) === AF_INET && !isSecondary;
  // The setting stays, because another process may be removing an address at the same time.
  if (entries.some((entry) => isPrimary(entry) && entry.prefix < 32)) unless(["ENODEV"], () => keepSecondaries(link));

  // Secondary addresses first, so that none of them is promoted in vain.
  for (const { body } of entries.toReversed())
    unless(["EADDRNOTAVAIL", "ENODEV"], () => request(PROTOCOL.route, message(RTM.deleteAddress, 0, body)));
}
