// Devices of a level that failed halfway: they have switched their supply off, and no reboot of that level switches it on again.

import { WATCHDOG } from "../../model/watchdog.ts";
import type { FenceDevice } from "./device.ts";
import { powerOnTimeoutMs, switchesOnAgain } from "./devices.ts";
import { type Fence, longest, wayOf } from "./fence.ts";
import type { PowerOn } from "./power-ons.ts";

function switchesPower({ cutsOff, type }: FenceDevice): boolean {
  return !cutsOff && type !== WATCHDOG;
}

/** To be called when a device fails, and its level with it. */
export function noteLeftOff(fence: Fence, nowMs: number): void {
  if (fence.want === "on") return;
  // While the devices are read again, the one that fails may have been found on.
  const done = wayOf(fence).filter((_task, at) => at < fence.timings.length && at !== fence.task);
  const notBeforeMs = nowMs + longest(fence, "minOffMs");
  for (const { device } of done) if (switchesPower(device)) fence.leftOff.set(device.id, { device, notBeforeMs });
}

/** Of a fence that is confirmed: the devices of its level, and those left off before if that level reboots the node. */
export function powerOnsAfter(fence: Fence, nowMs: number): PowerOn[] {
  const { target, action, epochMs, startedMs: sinceMs, offSinceMs = nowMs } = fence;
  const minOffEndMs = offSinceMs + longest(fence, "minOffMs");
  const own = wayOf(fence).map(({ device }) => ({ device, notBeforeMs: minOffEndMs }));
  const isRebooted = own.some(({ device }) => switchesOnAgain(device, action));
  if (fence.want === "on" || !isRebooted) return [];
  return [...own, ...fence.leftOff.values()]
    .filter(({ device }) => switchesOnAgain(device, action))
    .map(({ device, notBeforeMs }) => ({
      target,
      device,
      epochMs,
      sinceMs,
      notBeforeMs: Math.max(notBeforeMs, minOffEndMs),
      timeoutMs: powerOnTimeoutMs(device, fence.timeoutMs),
    }));
}

/** The devices were told to keep the node off, although a reboot was asked for (pcmk_reboot_action=off). */
export function isKeptOff(fence: Fence): boolean {
  const isKeeping = (device: FenceDevice) => switchesPower(device) && !switchesOnAgain(device, fence.action);
  return fence.action === "reboot" && wayOf(fence).every(({ device }) => isKeeping(device));
}

/** A sentence to append to the fence's text; empty if nothing is left off but by these. */
export function leftOffWords({ target, leftOff }: Fence, except: readonly { readonly device: FenceDevice }[]): string {
  const ids = [...leftOff.keys()].filter((id) => !except.some(({ device }) => device.id === id));
  if (ids.length === 0) return "";
  return `. The supply of ${target} through ${ids.join(" and ")} was switched off and stays off, until it is switched on at the device or with "systole fence ${target} --action on"`;
}
