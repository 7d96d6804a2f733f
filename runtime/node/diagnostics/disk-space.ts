// Monitors the free space of the state directory, and publishes a shortage as a node attribute.

import { statfs } from "node:fs/promises";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { DISK_LOW_ATTRIBUTE } from "../../model/status/disk.ts";
import { alignedDelayMs } from "../../os/timers.ts";
import { transientAttribute } from "../../services/attributes/edits.ts";

/** Several times the store of a large cluster. */
export const LOW_SPACE_MIB = 200;
/**
 * The attribute names the lowest of these thresholds that the free space is below. The exact figure is not published,
 * because every change of an attribute makes the coordinator plan again.
 */
const THRESHOLDS_MIB = [1, 10, 50, LOW_SPACE_MIB];
/** A shortage ends only this far above its threshold, so that it does not flap. */
const HYSTERESIS = 1.1;
export const DISK_POLL_MS = 5_000;

/** A file system without free inodes has no space, whatever its blocks say. */
export async function freeMiB(directory: string): Promise<number> {
  const { bavail, bsize, files, ffree } = await statfs(directory);
  return files > 0 && ffree === 0 ? 0 : (bavail * bsize) / 2 ** 20;
}

export interface DiskWatchOptions {
  readonly self: NodeId;
  readonly host: { readonly cib: Element; attribute(name: string, value: string | null): void };
  readonly freeMiB: () => Promise<number>;
  readonly timers: Pick<Timers, "after">;
}

export function watchDiskSpace({ self, host, freeMiB: measure, timers }: DiskWatchOptions): void {
  let below: number | undefined;

  const poll = async (): Promise<void> => {
    // A disk that cannot be measured keeps its last value; the store reports it when a write fails.
    const free = await measure().catch(() => undefined);
    const before = below;
    if (free !== undefined) {
      below = THRESHOLDS_MIB.find((mib) => free < (before !== undefined && mib >= before ? mib * HYSTERESIS : mib));
    }
    // Compared with the CIB too: transient attributes are cleared when a node rejoins.
    const published = transientAttribute(host.cib, `${self}`, DISK_LOW_ATTRIBUTE);
    if (below !== before || published !== below?.toString())
      host.attribute(DISK_LOW_ATTRIBUTE, below?.toString() ?? null);
    timers.after(alignedDelayMs(DISK_POLL_MS), poll);
  };
  timers.after(0, poll);
}
