// Decides which power supplies are switched on after a fence, and tracks those that a failed level has left off.
//
// Suppose that a level switches supply A off, and then fails on supply B. A is left off. If a later level reboots the
// node, A is switched on too. Otherwise the fence's message tells the operator about A.

import { WATCHDOG } from "../../model/watchdog.ts";
import type { FenceDevice } from "./device.ts";
import { powerOnTimeoutMs, switchesOnAgain } from "./devices.ts";
import { type Fence, levelOf, longest } from "./fence.ts";
import type { PowerOn } from "./power-ons.ts";

function switchesPower({ cutsOff, type }: FenceDevice): boolean {
  return !cutsOff && type !== WATCHDOG;
}

/** Notes the supplies that the current level has switched off. Call it when a device fails, and its level with it. */
export function noteLeftOff(fence: Fence, nowMs: number): void {
  if (fence.want === "on") return;

  // The failing device is excluded: it may have read "off" first, and "on" after the settle time.
  const done = levelOf(fence).filter((_entry, at) => at < fence.timings.length && at !== fence.entryIndex);
  const notBeforeMs = nowMs + longest(fence, "minOffMs");
  for (const { device } of done) if (switchesPower(device)) fence.leftOff.set(device.id, { device, notBeforeMs });
}

/** The power-ons after a confirmed reboot: the level's devices, and those left off earlier. */
export function powerOnsAfter(fence: Fence, nowMs: number): PowerOn[] {
  const { target, action, epochMs, startedMs: sinceMs, offSinceMs = nowMs } = fence;
  const minOffEndMs = offSinceMs + longest(fence, "minOffMs");
  const own = levelOf(fence).map(({ device }) => ({ device, notBeforeMs: minOffEndMs }));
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

/** True if the devices turn a reboot into "off" (pcmk_reboot_action=off). */
export function isKeptOff(fence: Fence): boolean {
  const isKeeping = (device: FenceDevice) => switchesPower(device) && !switchesOnAgain(device, fence.action);
  return fence.action === "reboot" && levelOf(fence).every(({ device }) => isKeeping(device));
}

/** The sentence that a fence's message gets about supplies that stay off. Devices in `except` are not named. */
export function formatLeftOff({ target, leftOff }: Fence, except: readonly { readonly device: FenceDevice }[]): string {
  const ids = [...leftOff.keys()].filter((id) => !except.some(({ device }) => device.id === id));
  if (ids.length === 0) return "";
  return `. The supply of ${target} through ${ids.join(" and ")} was switched off and stays off, until it is switched on at the device or with "systole fence ${target} --action on"`;
}
