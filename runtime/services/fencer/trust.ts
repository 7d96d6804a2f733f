// Which fence devices are not believed any more: those that said "off" of a machine that went on talking.
//
// The device lies, or the configuration names the wrong outlet (pcmk_host_map). Neither mends itself, so such a device is not used again before
// somebody has looked: its configuration has changed, or it was cleaned up like a resource that has failed.

import { cutOffWords, onlyCutsOff } from "./cutting.ts";
import type { FenceDevice } from "./devices.ts";
import type { Task } from "./terms.ts";

/** The coordinator's opinion of its devices. */
export class Trust {
  /** By id: how it was configured when it lied, and of whom it said "off". */
  readonly #doubted = new Map<string, { readonly setup: string; readonly target: string }>();

  doubt(way: readonly Task[], target: string): void {
    for (const { device } of way) this.#doubted.set(device.id, { setup: setupOf(device), target });
  }

  /** These said "off" of a node that is heard. Returns that in words. Who only cuts a node off from its storage has not lied. */
  contradicted(way: readonly Task[], target: string): string {
    const devices = way.map(({ device }) => device.id).join(",");
    if (onlyCutsOff(way)) return cutOffWords(devices, target);
    this.doubt(way, target);
    return liedWords(devices, target);
  }

  /** Somebody has looked after this device, or after all of them. */
  restore(id: string | undefined): void {
    if (id === undefined) this.#doubted.clear();
    else this.#doubted.delete(id);
  }

  /** Of each device that is not used any more, why, and what to do. */
  get problems(): readonly string[] {
    return [...this.#doubted].map(([id, { target }]) => `${liedWords(id, target)}.`);
  }

  /** Why these devices are not believed together; undefined when they are. */
  objection(way: readonly Task[]): string | undefined {
    for (const { device } of way) {
      const doubt = this.#doubted.get(device.id);
      if (doubt?.setup === setupOf(device)) return liedWords(device.id, doubt.target);
    }
    return undefined;
  }
}

/** What is the case, and what to do. */
export function liedWords(devices: string, target: string): string {
  const cleanup = devices
    .split(",")
    .map((id) => `"systole resource cleanup ${id}"`)
    .join(" and ");
  return `${devices} said that ${target} is off, but ${target} was still heard, so ${devices} is not used any more. Check which outlet or machine it switches for ${target} (pcmk_host_map), then run ${cleanup}`;
}

function setupOf({ type, settings }: FenceDevice): string {
  return JSON.stringify([type, settings]);
}
