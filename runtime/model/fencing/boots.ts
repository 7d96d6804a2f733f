// Compares boots of machines, each identified as MACHINE.BOOT (os/boot-id.ts), and reads the CIB attributes that name a
// boot. An incarnation is one run of a node's process.

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation } from "../../kernel/membership/view.ts";
import { nodeState } from "../cib/status-section.ts";

/**
 * The attribute of <node_state> in which a node reports its own boot mark. It may name a later incarnation than the
 * <node_state> describes.
 */
export const BOOT = "systole-boot";

/**
 * An incarnation with the boot in which it ran. Written as INCARNATION.MACHINE.BOOT, or INCARNATION alone if the boot
 * is unknown.
 */
export interface BootMark {
  /** NaN without a mark. */
  readonly incarnation: Incarnation;
  /** Empty if it is unknown. */
  readonly boot: string;
}

export function parseBootMark(text = ""): BootMark {
  const [incarnation = "", ...boot] = text.split(".");
  return { incarnation: Number.parseInt(incarnation, 10), boot: boot.join(".") };
}

export function formatBootMark({ incarnation, boot }: BootMark): string {
  return boot === "" ? `${incarnation}` : `${incarnation}.${boot}`;
}

/** The last boot that a node has reported. Empty if it is unknown. */
export function statusBoot(cib: Element, id: string): string {
  return parseBootMark(nodeState(cib, id)?.attributes[BOOT]).boot;
}

/**
 * Compares two boots of a node. Only `rebooted` proves that all programs of the earlier boot have ended. After
 * `replaced`, the node has a new machine without them, but the earlier machine may still run.
 */
export function compareBoots(before = "", now = ""): "unknown" | "same" | "rebooted" | "replaced" {
  if (before === "" || now === "") return "unknown";
  const [machineBefore, bootBefore] = before.split(".");
  const [machineNow, bootNow] = now.split(".");
  // MACHINE can change within a boot, if a moved disk loses its state directory or goes back to release 0.4.0.
  if (bootBefore === bootNow) return "same";
  return machineBefore === machineNow ? "rebooted" : "replaced";
}

/** Whether nothing of the earlier boot is left on the machine that the node has now. */
export function isFreshBoot(before: string | undefined, now: string | undefined): boolean {
  return ["rebooted", "replaced"].includes(compareBoots(before, now));
}
