// Identifies this machine, and compares it with the machine that a fence device reports.

import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { given } from "../kernel/objects.ts";
import { tryOrUndefined } from "./best-effort.ts";

export interface MachineIdentity {
  readonly uuid?: string;
  readonly hostName?: string;
}

/** The firmware's UUID; only root may read it. */
const UUID_FILE = "/sys/class/dmi/id/product_uuid";
const UUID_DIGITS = 32;

export function thisMachine(): MachineIdentity {
  return { ...given({ uuid: firmwareUuid() }), hostName: hostname() };
}

/** Compares only the UUID: many machines are called localhost. */
export function isThisMachine({ uuid }: MachineIdentity): boolean {
  return isSameMachine(given({ uuid: firmwareUuid() }), given({ uuid })) === true;
}

/** Undefined if the firmware has none, or only a placeholder. */
export function firmwareUuid(root = ""): string | undefined {
  const uuid = tryOrUndefined(() => readFileSync(`${root}${UUID_FILE}`, "utf8").trim());
  return bytesOf(uuid) && uuid;
}

/**
 * Undefined if nothing can be compared. Equal host names prove a match, but different ones prove nothing: a device may
 * have an outdated name.
 */
export function isSameMachine(own: MachineIdentity, reported: MachineIdentity): boolean | undefined {
  const one = bytesOf(own.uuid);
  const other = bytesOf(reported.uuid);
  if (one !== undefined && other !== undefined) return ORDERS.some((order) => one.join("") === order(other).join(""));
  const [name, reportedName] = [own.hostName, reported.hostName].map((text) => text?.toLowerCase().split(".")[0]);
  return name !== undefined && name !== "" && name === reportedName ? true : undefined;
}

/** Undefined for an invalid UUID, or a placeholder such as all zeros or all ones. */
function bytesOf(uuid = ""): readonly string[] | undefined {
  const digits = uuid.toLowerCase().replaceAll(/[^0-9a-f]/g, "");
  const bytes = digits.match(/../g) ?? [];
  return digits.length === UUID_DIGITS && new Set(bytes).size > 1 ? bytes : undefined;
}

type Order = (bytes: readonly string[]) => readonly string[];

const asItIs: Order = (bytes) => bytes;
const backwards: Order = (bytes) => [...bytes].reverse();
/** SMBIOS stores the first three fields little-endian. */
const mixed: Order = (bytes) => [
  ...bytes.slice(0, 4).reverse(),
  ...bytes.slice(4, 6).reverse(),
  ...bytes.slice(6, 8).reverse(),
  ...bytes.slice(8),
];
/** Vendors disagree on the byte order. */
const ORDERS: readonly Order[] = [asItIs, backwards, mixed, (bytes) => mixed(backwards(bytes))];
