// The mark of a node that depends on its watchdog and has lost it or its shared disk, as a transient node attribute. It
// is absent while the node can be fenced, and on nodes up to feature level 7.

export const UNFENCEABLE_ATTRIBUTE = "systole-unfenceable";

/** `watchdog`: it has none that would reset it in time. `disk`: it cannot read its slot on the shared disk. */
export type FencingLoss = "watchdog" | "disk";

export function readFencingLoss(value: string | undefined): FencingLoss | undefined {
  return value === "watchdog" || value === "disk" ? value : undefined;
}

export function fencingLossText(loss: FencingLoss): string {
  return loss === "disk" ? "cannot read the shared disk for fencing" : "has no watchdog that can fence it";
}
