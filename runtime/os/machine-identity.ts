// Which machine this is, and whether what a fence device says of a machine means the same one.

import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { given } from "../kernel/objects.ts";

/** A machine as it knows itself, or as a device knows it. */
export interface MachineIdentity {
  readonly uuid?: string;
  readonly hostName?: string;
}

/** The UUID of the firmware; only root may read it. */
const UUID_FILE = "/sys/class/dmi/id/product_uuid";
const UUID_DIGITS = 32;

export function thisMachine(): MachineIdentity {
  return { ...given({ uuid: firmwareUuid() }), hostName: hostname() };
}

/** By the UUID alone: many machines are called localhost. */
export function isThisMachine({ uuid }: MachineIdentity): boolean {
  return isSameMachine(given({ uuid: firmwareUuid() }), given({ uuid })) === true;
}

function firmwareUuid(): string | undefined {
  try {
    return readFileSync(UUID_FILE, "utf8").trim();
  } catch {
    return undefined;
  }
}

/**
 * Undefined where nothing can be compared. Host names prove only that it is the same one: a device may have an old name, and another one
 * proves nothing.
 */
export function isSameMachine(own: MachineIdentity, told: MachineIdentity): boolean | undefined {
  const [one, other] = [bytesOf(own.uuid), bytesOf(told.uuid)];
  if (one !== undefined && other !== undefined) return ORDERS.some((order) => sameBytes(one, order(other)));
  const [name, toldName] = [own.hostName, told.hostName].map((text) => text?.toLowerCase().split(".")[0]);
  return name !== undefined && name !== "" && name === toldName ? true : undefined;
}

/** Undefined for what is no UUID, or the same on many machines: zeros, or ones. */
function bytesOf(uuid = ""): readonly string[] | undefined {
  const digits = uuid.toLowerCase().replaceAll(/[^0-9a-f]/g, "");
  const bytes = digits.match(/../g) ?? [];
  return digits.length === UUID_DIGITS && new Set(bytes).size > 1 ? bytes : undefined;
}

type Order = (bytes: readonly string[]) => readonly string[];

const asItIs: Order = (bytes) => bytes;
const backwards: Order = (bytes) => [...bytes].reverse();
/** SMBIOS has the first three fields with their least significant byte first. */
const mixed: Order = (bytes) => [
  ...[...bytes.slice(0, 4)].reverse(),
  ...[...bytes.slice(4, 6)].reverse(),
  ...[...bytes.slice(6, 8)].reverse(),
  ...bytes.slice(8),
];
/** Makers did not agree on one. */
const ORDERS: readonly Order[] = [asItIs, backwards, mixed, (bytes) => mixed(backwards(bytes))];

function sameBytes(one: readonly string[], other: readonly string[]): boolean {
  return one.join("") === other.join("");
}
