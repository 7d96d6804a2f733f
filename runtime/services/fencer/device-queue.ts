// Shares fence devices between concurrent fences and power-ons.

import { compareText } from "../../model/values/text.ts";
import { deviceActionLimit, type FenceDevice } from "./devices.ts";
import type { Fence } from "./fence.ts";
import type { Switching } from "./switching.ts";

/** A fence or a power-on. */
export type DeviceUser = { switching?: Switching | undefined; phase?: Fence["phase"] };

/** The fences that wait for a device, power-offs first. */
export function queueOf(fences: Iterable<Fence>): readonly Fence[] {
  const queued = [...fences].filter(({ phase }) => phase === "queue");
  return queued.sort((one, other) => compareText(one.want, other.want));
}

/** The fences and power-ons that keep the device at its pcmk_action_limit. Empty if it can take another action. */
export function blockingUsers(
  all: readonly DeviceUser[],
  device: FenceDevice,
  want: "off" | "on",
): readonly DeviceUser[] {
  // Unfencing does not count towards the limit, because each node unfences itself with its own agent.
  const isShared = (wanted: "off" | "on"): boolean => !device.cutsOff || wanted === "off";
  const users = all.filter(({ switching }) => {
    const order = switching?.result === undefined ? switching?.order : undefined;
    return order?.device.id === device.id && isShared(order.want);
  });
  return isShared(want) && users.length >= deviceActionLimit(device) ? users : [];
}
