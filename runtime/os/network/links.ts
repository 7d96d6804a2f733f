// Reads the machine's network interfaces (links), and decides whether one has a carrier.
//
// Sources: rtnetlink(7), linux/if_link.h.

import { AF_INET, AF_INET6 } from "./ip.ts";
import {
  attribute,
  attributeList,
  attributesOf,
  encodeNumber,
  FLAG,
  message,
  numberAt,
  PROTOCOL,
  request,
  textOf,
  unless,
} from "./netlink.ts";

const RTM_GETLINK = 18;
const RTM_SETLINK = 19;
/** struct ifinfomsg. */
const HEADER_BYTES = 16;
const IFLA = {
  address: 1,
  broadcast: 2,
  name: 3,
  link: 5,
  master: 10,
  linkInfo: 18,
  families: 26,
  mask: 29,
  linkNamespace: 37,
  properties: 52,
} as const;
const IFLA_INFO = { kind: 1, masterKind: 4, portData: 5 } as const;
const IFF = { up: 0x1, loopback: 0x8, running: 0x40, noArp: 0x80 } as const;
const IFLA_BRPORT_STATE = 1;
const BR_STATE_FORWARDING = 3;
const IFLA_INET_CONF = 1;
const IFLA_INET6_CONF = 2;
const IPV4_DEVCONF_PROMOTE_SECONDARIES = 20;
const WITHOUT_STATISTICS = attribute(IFLA.mask, encodeNumber(8));
/** IFNAMSIZ, less the final zero. */
const MAX_NAME_BYTES = 15;
/** The kernel's limit for interfaces on top of each other. */
const MAX_DEPTH = 8;

/** The kinds of interface that send through ports, and those that send through one parent. */
const WITH_PORTS = ["bridge", "bond", "team"];
const WITH_PARENT = ["vlan", "macvlan", "macvtap", "ipvlan"];

export interface Link {
  readonly index: number;
  readonly name: string;
  readonly alternativeNames: readonly string[];
  /** Such as `bridge` or `veth`. Empty for a network card. */
  readonly kind: string;
  readonly isUp: boolean;
  /** The kernel's own verdict, which for a bridge is true while any port is. */
  readonly isRunning: boolean;
  /** It is the port of a bridge, and does not forward, as while the spanning tree is learned. */
  readonly isBlocked: boolean;
  readonly hasNeighbours: boolean;
  /** The index of its bridge or bond; 0 if none. */
  readonly master: number;
  /** The index of its parent or peer; 0 if it has none in this network namespace. */
  readonly parent: number;
  /** ARPHRD_ETHER, ARPHRD_INFINIBAND, ... */
  readonly hardwareType: number;
  readonly hardware: Buffer;
  readonly broadcast: Buffer;
  /** Whether it forwards IPv6. */
  isRouter(): boolean;
}

export function parseLink(body: Buffer): Link {
  const flags = numberAt(body, 8);
  const attributes = attributesOf(body, HEADER_BYTES);
  const info = attributesOf(attributes.get(IFLA.linkInfo));
  const isBridgePort = textOf(info.get(IFLA_INFO.masterKind)) === "bridge";
  const portState = isBridgePort ? attributesOf(info.get(IFLA_INFO.portData)).get(IFLA_BRPORT_STATE) : undefined;
  const hardware = attributes.get(IFLA.address) ?? Buffer.alloc(0);
  const version6 = () => attributesOf(attributesOf(attributes.get(IFLA.families)).get(AF_INET6));

  return {
    index: numberAt(body, 4),
    name: textOf(attributes.get(IFLA.name)),
    alternativeNames: attributeList(attributes.get(IFLA.properties)).map(([, name]) => textOf(name)),
    kind: textOf(info.get(IFLA_INFO.kind)),
    isUp: (flags & IFF.up) !== 0,
    isRunning: (flags & IFF.running) !== 0,
    isBlocked: portState !== undefined && portState[0] !== BR_STATE_FORWARDING,
    hasNeighbours: (flags & (IFF.loopback | IFF.noArp)) === 0 && hardware.length > 0,
    master: numberAt(attributes.get(IFLA.master)),
    parent: attributes.has(IFLA.linkNamespace) ? 0 : numberAt(attributes.get(IFLA.link)),
    hardwareType: numberAt(body, 2, 2),
    hardware,
    broadcast: attributes.get(IFLA.broadcast) ?? Buffer.alloc(hardware.length, 0xff),
    // `forwarding` is the first of the settings.
    isRouter: () => numberAt(version6().get(IFLA_INET6_CONF)) !== 0,
  };
}

function header(index: number): Buffer {
  return Buffer.concat([encodeNumber(0), encodeNumber(index)], HEADER_BYTES);
}

function getLinks(flags: number, index: number, ...filters: readonly Buffer[]): Link[] {
  const bytes = message(RTM_GETLINK, flags, header(index), WITHOUT_STATISTICS, ...filters);
  return unless(["ENODEV"], () => request(PROTOCOL.route, bytes))?.map(parseLink) ?? [];
}

export function allLinks(): Link[] {
  return getLinks(FLAG.dump, 0);
}

/** The name may be an alternative one. */
export function linkNamed(name: string): Link | undefined {
  if (name === "" || name.includes("\0") || Buffer.byteLength(name) > MAX_NAME_BYTES) return undefined;
  return getLinks(0, 0, attribute(IFLA.name, Buffer.from(`${name}\0`)))[0];
}

/** Finds the links below another. */
export interface Topology {
  linkAt(index: number): Link | undefined;
  portsOf(master: number): readonly Link[];
}

export const KERNEL: Topology = {
  linkAt: (index) => getLinks(0, index)[0],
  portsOf: (master) =>
    getLinks(FLAG.dump, 0, attribute(IFLA.master, encodeNumber(master))).filter((port) => port.master === master),
};

/**
 * How likely a port leads to the network, rather than to a guest. A veth is the uplink only of a container's own
 * bridge, and then has its peer in another namespace.
 */
function uplinkRank({ kind, parent }: Link): number {
  if (kind === "tun" || kind === "dummy") return 0;
  if (kind === "veth" || kind === "netkit") return parent === 0 ? 2 : 1;
  return 3;
}

/**
 * Whether the link reaches the network. The kernel reports a carrier for a bridge while any guest is attached, and for
 * a bond that does not monitor its ports. So these also need an uplink, which is a port of the highest rank.
 */
export function hasCarrier(link: Link, topology: Topology, depth = 0): boolean {
  if (!link.isRunning || depth === MAX_DEPTH) return link.isRunning;

  const parent = WITH_PARENT.includes(link.kind) && link.parent !== 0 ? topology.linkAt(link.parent) : undefined;
  if (parent !== undefined) return hasCarrier(parent, topology, depth + 1);

  const ports = WITH_PORTS.includes(link.kind) ? topology.portsOf(link.index) : [];
  const highest = Math.max(...ports.map(uplinkRank));
  const uplinks = ports.filter((port) => uplinkRank(port) === highest);
  return uplinks.length === 0 || uplinks.some((port) => !port.isBlocked && hasCarrier(port, topology, depth + 1));
}

/** Sets `promote_secondaries`. Without it, the kernel removes all IPv4 addresses of a network with the first. */
export function keepSecondaries({ index }: Link): void {
  const setting = attribute(IFLA_INET_CONF, attribute(IPV4_DEVCONF_PROMOTE_SECONDARIES, encodeNumber(1)));
  request(
    PROTOCOL.route,
    message(RTM_SETLINK, 0, header(index), attribute(IFLA.families, attribute(AF_INET, setting))),
  );
}
