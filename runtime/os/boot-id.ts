// Identifies this boot of this machine, so that the cluster knows that nothing from an earlier boot can still run.

import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { tryOrUndefined } from "./best-effort.ts";
import { bootId, processFacts } from "./processes/proc.ts";

/**
 * Files that show that this is a container. A container can restart, even on another machine, while its machine keeps
 * running.
 */
const CONTAINER_MARKERS = ["/.dockerenv", "/run/.containerenv", "/run/systemd/container"];

/** MACHINE.BOOT; undefined where that is not reliable: in a container, and outside Linux. */
export function machineBootId(root = ""): string | undefined {
  if (CONTAINER_MARKERS.some((path) => existsSync(`${root}${path}`))) return undefined;
  const machine = readOrEmpty(`${root}/etc/machine-id`);
  const boot = readOrEmpty(`${root}/proc/sys/kernel/random/boot_id`);
  if (!/^[0-9a-f]{32}$/.test(machine) || boot === "") return undefined;
  // machine-id(5) asks not to expose the raw id.
  return `${createHash("sha256").update(`systole ${machine}`).digest("hex").slice(0, 16)}.${boot}`;
}

/**
 * An id that changes with each boot, and with each restart of the container: it includes the start time of pid 1. Empty
 * where it is not known.
 */
export function containerBootId(): string {
  const boot = bootId();
  const first = processFacts(1);
  return boot === undefined ? "" : `${boot}.${first?.startTicks ?? 0}`;
}

function readOrEmpty(path: string): string {
  return tryOrUndefined(() => readFileSync(path, "utf8").trim()) ?? "";
}
