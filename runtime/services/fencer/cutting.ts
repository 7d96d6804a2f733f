// Devices that switch no power: they cut a node off from its storage, and let it in again (unfencing). fence_scsi is one.
//
// The machine runs on, with all that needs no storage, such as an IP address. So "off" means here: it is cut off, and it is silent. Who is cut off
// and still heard is told to end itself, and counts as off when it has done so. To be let in again is the business of each node itself,
// through all of these devices.
// Source: Pacemaker Explained, "Unfencing"; fence-agents, FenceAgentAPI.md (`automatic`, `on_target`).

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
import { fenceDevicesOf } from "../../model/cib/resources.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { canFence, deviceOn, type FenceDevice, providesUnfencing, readDevices } from "./devices.ts";
import type { Task } from "./terms.ts";

/** Nothing on this way switches power. */
export function onlyCutsOff(way: readonly Task[]): boolean {
  return way.length > 0 && way.every(({ device }) => device.cutsOff);
}

/** The same of devices by their ids, as a record has them: "a,b". */
export function namesOnlyCutting(cib: Element, ids: string | undefined): boolean {
  // Disabled devices count too: what one has done stays done.
  const cutting = fenceDevicesOf(configurationAt(cib, lastWritten(cib))).filter(providesUnfencing);
  return ids?.split(",").every((id) => cutting.some((device) => device.id === id)) === true;
}

/** Whether a device has to read a member as on: who was not let in to its storage yet is cut off. */
export function mustReadOn(cib: Element, device: string, node: NodeId): boolean {
  return !namesOnlyCutting(cib, device) || transientAttribute(cib, `${node}`, "#node-unfenced") !== undefined;
}

/** All that a node has to be let in by before it may use its storage. */
export function lettingIn(cib: Element, target: string, moment?: Moment): Task[] {
  const devices = readDevices(cib, moment)
    .map((device) => deviceOn(device, target))
    .filter((device) => device.cutsOff && canFence(device, target));
  return devices.map((device) => ({ device, level: 0 }));
}

/**
 * Who may call the device for this: the node itself to be let in to its storage, others for everything else. To cut another one off, a node must be one
 * that the device lets in: only then can it tell a node that is cut off from storage that has forgotten everybody.
 */
export function isItsBusiness(name: string, device: FenceDevice, target: string, want: "off" | "on"): boolean {
  if (!device.cutsOff) return name !== target;
  return canFence(device, name) && (name === target) === (want === "on");
}

/** What is the case, and what to do. */
export function cutOffWords(devices: string, target: string): string {
  return `${devices} has cut ${target} off from its storage, but ${target} still runs. So it ends all its services now. Reboot ${target}: it runs no services before that`;
}
