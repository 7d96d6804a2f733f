// Storage fencing and unfencing, as with fence_scsi (Pacemaker Explained, "Unfencing"; fence-agents' FenceAgentAPI.md).
//
// The machine keeps running whatever needs no storage, such as an IP address. So "off" means cut off and silent: a
// target that is still reachable is told to terminate first. Each node unfences itself, through all such devices.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
import { fenceDevicesOf } from "../../model/cib/resources.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { canFence, deviceOn, type FenceDevice, providesUnfencing, readDevices } from "./devices.ts";
import type { LevelEntry } from "./types.ts";

/** True if no device of this level switches power. */
export function isStorageLevel(level: readonly LevelEntry[]): boolean {
  return level.length > 0 && level.every(({ device }) => device.cutsOff);
}

/** True if all of these comma-separated device ids, as a fence record has them, are storage devices. */
export function areStorageDevices(cib: Element, ids: string | undefined): boolean {
  // Disabled devices count too, because their effect remains.
  const cutting = fenceDevicesOf(configurationAt(cib, lastWritten(cib))).filter(providesUnfencing);
  return ids?.split(",").every((id) => cutting.some((device) => device.id === id)) === true;
}

/** Whether the device should read a running node as "on". A storage device does so only once the node is unfenced. */
export function mustReadOn(cib: Element, device: string, node: NodeId | string): boolean {
  return !areStorageDevices(cib, device) || transientAttribute(cib, `${node}`, "#node-unfenced") !== undefined;
}

/** The devices that must unfence a node. */
export function unfencingTasks(cib: Element, target: string, moment?: Moment): LevelEntry[] {
  const devices = readDevices(cib, moment)
    .map((device) => deviceOn(device, target))
    .filter((device) => device.cutsOff && canFence(device, target));
  return devices.map((device) => ({ device }));
}

/**
 * Whether the node `name` is the kind of node that calls this device. No node switches its own power or cuts itself
 * off, but each node unfences itself. Only a node that a storage device covers can cut another off, because only a
 * registered node can distinguish a fenced node from storage that has lost all registrations.
 */
export function isResponsible(name: string, device: FenceDevice, target: string, want: "off" | "on"): boolean {
  if (!device.cutsOff) return name !== target;
  return canFence(device, name) && (name === target) === (want === "on");
}

/** The message for a running node that a storage device reads as off. */
export function formatLostKey(device: string, node: string): string {
  return `${node} has lost its registration with ${device}, so it cannot use that storage. Reboot ${node}.`;
}

export function formatCutOff(devices: string, target: string): string {
  return `${devices} has cut ${target} off from its storage, but ${target} still runs. It is terminating all its services now. Reboot ${target}: it runs no services before that`;
}
