// The transient node attribute of a node that relies on watchdog fencing, and has lost its watchdog or its shared disk.
// The attribute is absent while the node can be fenced.

export const UNFENCEABLE_ATTRIBUTE = "systole-unfenceable";

/** `watchdog`: it has none that would reset it in time. `disk`: it cannot read its slot on the shared disk. */
export type FencingLoss = "watchdog" | "disk";

export function readFencingLoss(value: string | undefined): FencingLoss | undefined {
  return value === "watchdog" || value === "disk" ? value : undefined;
}

export function fencingLossText(loss: FencingLoss): string {
  return loss === "disk" ? "cannot read the shared disk for fencing" : "has no watchdog that can fence it";
}
