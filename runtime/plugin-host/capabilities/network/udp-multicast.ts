// Broadcast and multicast setup for a UDP socket. The interface is polled, because it can gain or lose its address or
// carrier, or be recreated.

import type { Socket } from "node:dgram";
import { networkInterfaces } from "node:os";
import type { UdpGroup, UdpLocal } from "../../../../sdk/mod.ts";
import { systemCode } from "../../../os/errors.ts";

/** Stands for the broadcast address of the interface. */
const BROADCAST = "255.255.255.255";
const POLL_INTERVAL_MS = 2_000;

export interface MulticastRoute {
  /** The real destination for this address. Undefined while the interface is down. */
  target(address: string): string | undefined;
  close(): void;
}

interface Network {
  readonly address: string;
  readonly broadcast: string;
}

/** The IPv4 network of an interface. The system lists only interfaces that are up and have a carrier. */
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

/** A socket setting that depends on an interface. */
interface InterfaceSetting {
  readonly device: string;
  /** Idempotent. Throws the system's error. */
  apply(network: Network): void;
  /** The interface is gone. Another one may appear under its name. */
  reset(): void;
}

function membership(socket: Socket, { address: group, device }: UdpGroup): InterfaceSetting {
  let joinedAddress: string | undefined;
  const reset = (): void => {
    try {
      if (joinedAddress !== undefined) socket.dropMembership(group, joinedAddress);
    } catch {
      // The membership ended with the interface.
    }
    joinedAddress = undefined;
  };
  const apply = ({ address }: Network): void => {
    if (joinedAddress !== address) reset();
    joinedAddress = address;
    try {
      socket.addMembership(group, address);
    } catch (error) {
      // It is a member already.
      if (systemCode(error) !== "EADDRINUSE") throw error;
    }
  };
  return { device, apply, reset };
}

/** Applies the socket's broadcast and multicast settings, and keeps them applied. */
export function setUpMulticast(
  socket: Socket,
  { groups = [], device, hops = 1 }: UdpLocal,
  warn: (text: string) => void,
): MulticastRoute {
  let sendingNetwork: Network | undefined;
  const settings = groups.map((group) => membership(socket, group));
  if (device !== undefined) {
    const apply = (network: Network): void => {
      socket.setBroadcast(true);
      socket.setMulticastInterface(network.address);
      socket.setMulticastTTL(hops);
      sendingNetwork = network;
    };
    const reset = (): void => {
      sendingNetwork = undefined;
    };
    settings.push({ device, apply, reset });
  }

  let timer: NodeJS.Timeout | undefined;
  const warned = new Set<string>();
  const check = (): void => {
    const problems = new Map<string, string | undefined>();
    for (const setting of settings) problems.set(setting.device, attempt(setting) ?? problems.get(setting.device));
    for (const [name, problem] of problems) {
      if (problem === undefined) warned.delete(name);
      else if (!warned.has(name)) {
        warned.add(name);
        warn(problem);
      }
    }
    if (settings.length > 0) timer = setTimeout(check, POLL_INTERVAL_MS).unref();
  };
  check();

  return {
    target(address) {
      if (device === undefined) return address;
      if (address === BROADCAST) return sendingNetwork?.broadcast;
      return sendingNetwork === undefined && isMulticast(address) ? undefined : address;
    },
    close: () => clearTimeout(timer),
  };
}

/** Applies a setting. Returns a warning if that fails. */
function attempt({ device, apply, reset }: InterfaceSetting): string | undefined {
  const later = "Broadcast and multicast begin there as soon as it works.";
  const network = networkOf(device);
  if (network === undefined) {
    reset();
    return `The network interface ${device} has no IPv4 address or no carrier. ${later} \`ip address\` shows it.`;
  }
  try {
    apply(network);
    return undefined;
  } catch (error) {
    return `The network interface ${device} does not support multicast (${error instanceof Error ? error.message : String(error)}). ${later}`;
  }
}
