// Distrusts fence devices that reported "off" for a node that kept running.
//
// Either such a device lies, or pcmk_host_map is wrong. The device is not used again until its configuration changes or
// an operator cleans it up.

import type { FenceDevice } from "./devices.ts";
import { formatCutOff, isStorageLevel } from "./storage-fencing.ts";
import { deviceIds, type LevelEntry } from "./types.ts";

export interface DistrustedDevice {
  readonly device: string;
  /** The running node that it has reported as off. */
  readonly target: string;
}

export class DeviceTrust {
  /** By device id: the configuration with which the device was wrong, and the node that it reported as off. */
  readonly #distrusted = new Map<string, { readonly setup: string; readonly target: string }>();

  /** Distrusts the level's devices, unless they only fence storage, and returns the message. */
  contradicted(level: readonly LevelEntry[], target: string): string {
    const devices = deviceIds(level);
    if (isStorageLevel(level)) return formatCutOff(devices, target);
    for (const { device } of level) this.#distrusted.set(device.id, { setup: setupOf(device), target });
    return formatFalseOff(devices, target);
  }

  /** Trusts a device again, or all devices if no id is given. */
  restore(id: string | undefined): void {
    if (id === undefined) this.#distrusted.clear();
    else this.#distrusted.delete(id);
  }

  get distrusted(): readonly DistrustedDevice[] {
    return [...this.#distrusted].map(([device, { target }]) => ({ device, target }));
  }

  /** Why the level is distrusted, if it is. */
  objection(level: readonly LevelEntry[]): string | undefined {
    for (const { device } of level) {
      const doubt = this.#distrusted.get(device.id);
      if (doubt?.setup === setupOf(device)) return formatFalseOff(device.id, doubt.target);
    }
    return undefined;
  }
}

export function formatDistrust({ device, target }: DistrustedDevice): string {
  return `${formatFalseOff(device, target)}.`;
}

export function formatFalseOff(devices: string, target: string): string {
  const cleanup = devices
    .split(",")
    .map((id) => `"systole resource cleanup ${id}"`)
    .join(" and ");
  return `${devices} reported ${target} as off, but ${target} was still sending heartbeats, so ${devices} is not used any more. Check which outlet or machine it switches for ${target} (pcmk_host_map), then run ${cleanup}`;
}

function setupOf({ type, settings, byNode }: FenceDevice): string {
  // With rules, `settings` are those of the current caller.
  return JSON.stringify([type, byNode === undefined ? settings : [...byNode]]);
}
