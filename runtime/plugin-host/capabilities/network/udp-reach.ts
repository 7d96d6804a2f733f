// Broadcast and multicast for a UDP socket. Both belong to an interface, which may get its address or its cable only after the node has
// started, and may lose them, or be made anew, at any time: so it is looked at again and again.

import type { Socket } from "node:dgram";
import { networkInterfaces } from "node:os";
import type { UdpGroup, UdpLocal } from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";

/** What `send` is given for "everyone in the network of the interface". */
const EVERYONE = "255.255.255.255";
const LOOK_AGAIN_MS = 2_000;

/** What a socket reaches. */
export interface Reach {
  /** Where a datagram to this address has to go; undefined while it can go nowhere. */
  target(address: string): string | undefined;
  close(): void;
}

interface Network {
  readonly address: string;
  readonly broadcast: string;
}

/** The IPv4 network of an interface. The system lists only interfaces that are up and have a cable. */
function networkOf(device: string): Network | undefined {
  const found = networkInterfaces()[device]?.find(({ family }) => family === "IPv4");
  if (found === undefined) return undefined;
  const mask = found.netmask.split(".").map(Number);
  const parts = found.address.split(".").map((part, at) => Number(part) | (~(mask[at] ?? 0) & 0xff));
  return { address: found.address, broadcast: parts.join(".") };
}

function isMulticast(address: string): boolean {
  const [first = ""] = address.split(".");
  return !address.includes(":") && Number(first) >= 224 && Number(first) < 240;
}

/** Something that a socket wants of an interface. */
interface Wish {
  readonly device: string;
  /** Throws what the system says. The same again changes nothing. */
  take(network: Network): void;
  /** The interface has gone: it may come back as another one under the same name. */
  lose(): void;
}

function membership(socket: Socket, { address: group, device }: UdpGroup): Wish {
  let on: string | undefined;
  const lose = (): void => {
    try {
      if (on !== undefined) socket.dropMembership(group, on);
    } catch {
      // It went with the interface.
    }
    on = undefined;
  };
  const take = ({ address }: Network): void => {
    if (on !== address) lose();
    on = address;
    try {
      socket.addMembership(group, address);
    } catch (error) {
      // It is a member already.
      if (systemCode(error) !== "EADDRINUSE") throw error;
    }
  };
  return { device, take, lose };
}

/** Sets the socket up for what it was bound for, and keeps it so. */
export function openReach(
  socket: Socket,
  { groups = [], device, hops = 1 }: UdpLocal,
  warn: (text: string) => void,
): Reach {
  let own: Network | undefined;
  const wishes = groups.map((group) => membership(socket, group));
  if (device !== undefined) {
    const take = (network: Network): void => {
      socket.setBroadcast(true);
      socket.setMulticastInterface(network.address);
      socket.setMulticastTTL(hops);
      own = network;
    };
    const lose = (): void => {
      own = undefined;
    };
    wishes.push({ device, take, lose });
  }
  let timer: NodeJS.Timeout | undefined;
  const told = new Set<string>();
  const look = (): void => {
    const problems = new Map<string, string | undefined>();
    for (const wish of wishes) problems.set(wish.device, attempt(wish) ?? problems.get(wish.device));
    for (const [name, problem] of problems) {
      if (problem === undefined) told.delete(name);
      else if (!told.has(name)) {
        told.add(name);
        warn(problem);
      }
    }
    if (wishes.length > 0) timer = setTimeout(look, LOOK_AGAIN_MS).unref();
  };
  look();
  return {
    target(address) {
      if (device === undefined) return address;
      if (address === EVERYONE) return own?.broadcast;
      return own === undefined && isMulticast(address) ? undefined : address;
    },
    close: () => clearTimeout(timer),
  };
}

/** What is in the way, in words. */
function attempt({ device, take, lose }: Wish): string | undefined {
  const later = "Broadcast and multicast begin there as soon as it works.";
  const network = networkOf(device);
  if (network === undefined) {
    lose();
    return `The network interface ${device} has no IPv4 address or no cable. ${later} \`ip address\` shows it.`;
  }
  try {
    take(network);
    return undefined;
  } catch (error) {
    return `The network interface ${device} takes no multicast (${error instanceof Error ? error.message : String(error)}). ${later}`;
  }
}
