// `ctx.network`: the node's interfaces, addresses and routes. The node makes the system calls itself, and each call
// covers a whole step, so that clients of a virtual IP wait for no program.

import { digitsOf } from "./standard/net/addresses.ts";

/** An IP address on an interface. */
export interface AssignedAddress {
  /** IPv6 is in its shortest form. */
  readonly address: string;
  readonly prefix: number;
  /** IPv6: duplicate address detection is pending or has failed. */
  readonly isTentative: boolean;
  /** IPv4: an earlier address of the interface has the same network. Linux never chooses this one as a source. */
  readonly isSecondary: boolean;
  /** Its preferred lifetime is over. Linux avoids such an IPv6 address as a source; for IPv4 it is only a mark. */
  readonly isDeprecated: boolean;
}

/** A network interface of the node. */
export interface NetworkInterface {
  /** Its main name, also if it was requested by an alternative one. */
  readonly name: string;
  readonly index: number;
  readonly isUp: boolean;
  /** A bridge or bond also needs an uplink with a carrier, and a VLAN needs the carrier of its parent. */
  readonly hasCarrier: boolean;
  /** False for loopback and for tunnels without ARP. Nothing is announced or probed there. */
  readonly hasNeighbours: boolean;
  /** In the kernel's order, which is its preference among IPv4 sources. */
  readonly addresses: readonly AssignedAddress[];
}

/** An address to add. */
export interface NewAddress {
  readonly address: string;
  readonly prefix: number;
  /** See `AssignedAddress`. Default false. */
  readonly isDeprecated?: boolean;
}

/** Another host that answers for an address. */
export interface AddressOwner {
  readonly address: string;
  /** Such as `02:00:00:00:00:01`. */
  readonly hardwareAddress: string;
}

/** A route of the main table with one next hop. Its destination, metric and type of service identify it. */
export interface Route {
  /** With a prefix length: `192.0.2.0/24`, `0.0.0.0/0`, `::/0`. */
  readonly destination: string;
  readonly metric: number;
  readonly typeOfService?: number;
  readonly gateway?: string;
  /** The source address of connections that use the route. Without it, the kernel chooses one. */
  readonly source?: string;
  /** Who made it, by the numbers of rtnetlink(7): 2 is the kernel, 9 a router advertisement, 16 DHCP. Default 3. */
  readonly protocol?: number;
  /** By the numbers of rtnetlink(7): 253 is the link. Default 0, which is global. */
  readonly scope?: number;
  /** The gateway counts as a neighbour, although no subnet of the interface contains it. */
  readonly isOnLink?: boolean;
  /** Its MTU and TCP settings, in the kernel's encoding. Pass them on unchanged. */
  readonly settings?: string;
}

/** A route that `replaceRoutes` has not written. */
export interface RouteFailure {
  readonly route: Route;
  readonly reason: string;
  /** The kernel's error, such as `EEXIST`, if the kernel has refused the route. */
  readonly systemCode?: string;
}

/**
 * The node's network, under `permissions.network`. Changes need root or CAP_NET_ADMIN, and announcements and probes
 * need CAP_NET_RAW. An error of the kernel rejects with an AgentError that has its `systemCode`; a lack of these rights
 * has the code `privileges`.
 */
export interface Network {
  /** Undefined if there is no such interface. Needs `"read DEVICE"`. */
  read(device: string): Promise<NetworkInterface | undefined>;
  /** The interfaces with a subnet that contains one of the addresses. Needs `"read *"`. */
  find(addresses: readonly string[]): Promise<readonly NetworkInterface[]>;
  /** Those of the addresses through which Systole or Corosync communicates on this node. Needs `"read *"`. */
  usedByCluster(addresses: readonly string[]): Promise<readonly string[]>;
  /**
   * Adds addresses, which are usable at once. One that the interface has already keeps its prefix length. With
   * `announce`, it then announces all of them, and resolves with the reason if that fails. Needs
   * `"address ADDRESS on DEVICE"`.
   */
  add(
    device: string,
    addresses: readonly NewAddress[],
    options?: { readonly announce?: boolean },
  ): Promise<string | undefined>;
  /**
   * Removes addresses, whatever their prefix length, and keeps all others. A missing address or interface is no error.
   * With `resetConnections`, it also resets their TCP connections, and resolves with the reason if some stay open.
   * Needs the same permission as `add`.
   */
  remove(
    device: string,
    addresses: readonly string[],
    options?: { readonly resetConnections?: boolean },
  ): Promise<string | undefined>;
  /**
   * Sends a gratuitous ARP request or an unsolicited neighbour advertisement for each of the addresses that the
   * interface has. Needs the same permission as `add`.
   */
  announce(device: string, addresses: readonly string[]): Promise<void>;
  /**
   * Asks whether other hosts have the addresses, and waits 50 ms for answers. An answer for an IPv6 address also
   * announces that host to the neighbours. Needs `"probe ADDRESS on DEVICE"`.
   */
  probe(device: string, addresses: readonly string[]): Promise<readonly AddressOwner[]>;
  /** The routes through the interface. Rejects if it has more than 10,000. Needs `"read DEVICE"`. */
  routes(device: string, version: 4 | 6): Promise<readonly Route[]>;
  /**
   * Adds or replaces routes through the interface, in their order, and then deletes those in `removed`. Resolves with
   * those that failed. It changes no route of another interface. Needs `"routes DEVICE"`.
   */
  replaceRoutes(device: string, routes: readonly Route[], removed?: readonly Route[]): Promise<readonly RouteFailure[]>;
}

function bitsOf(address: string): string {
  return digitsOf(address).replace(/./g, (digit) => Number.parseInt(digit, 16).toString(2).padStart(4, "0"));
}

/**
 * Whether a subnet contains an IP address, in any spelling. Without a prefix length, the subnet is that single address.
 */
export function isInSubnet(address: string, subnet: { readonly address: string; readonly prefix?: number }): boolean {
  if (address.includes(":") !== subnet.address.includes(":")) return false;
  if (address === subnet.address) return true;
  return bitsOf(address).startsWith(bitsOf(subnet.address).slice(0, subnet.prefix));
}
