// Distrusts fence devices that reported "off" for a node that kept running.
//
// Either the device lies or pcmk_host_map is wrong. It is not used again until its configuration changes or an operator cleans it up.

import { cutOffWords, onlyCutsOff } from "./cutting.ts";
import type { FenceDevice } from "./devices.ts";
import type { Task } from "./terms.ts";

export class Trust {
  /** By device id: its configuration at that time, and the target. */
  readonly #doubted = new Map<string, { readonly setup: string; readonly target: string }>();

  doubt(way: readonly Task[], target: string): void {
    for (const { device } of way) this.#doubted.set(device.id, { setup: setupOf(device), target });
  }

  /** Distrusts the level's devices, unless they only fence storage, and returns the message. */
  contradicted(way: readonly Task[], target: string): string {
    const devices = way.map(({ device }) => device.id).join(",");
    if (onlyCutsOff(way)) return cutOffWords(devices, target);
    this.doubt(way, target);
    return liedWords(devices, target);
  }

  /** Without an id, restores all devices. */
  restore(id: string | undefined): void {
    if (id === undefined) this.#doubted.clear();
    else this.#doubted.delete(id);
  }

  /** One message per distrusted device. */
  get problems(): readonly string[] {
    return [...this.#doubted].map(([id, { target }]) => `${liedWords(id, target)}.`);
  }

  /** Why the level is distrusted, if it is. */
  objection(way: readonly Task[]): string | undefined {
    for (const { device } of way) {
      const doubt = this.#doubted.get(device.id);
      if (doubt?.setup === setupOf(device)) return liedWords(device.id, doubt.target);
    }
    return undefined;
  }
}

export function liedWords(devices: string, target: string): string {
  const cleanup = devices
    .split(",")
    .map((id) => `"systole resource cleanup ${id}"`)
    .join(" and ");
  return `${devices} said that ${target} is off, but ${target} was still sending heartbeats, so ${devices} is not used any more. Check which outlet or machine it switches for ${target} (pcmk_host_map), then run ${cleanup}`;
}

function setupOf({ type, settings }: FenceDevice): string {
  return JSON.stringify([type, settings]);
}
