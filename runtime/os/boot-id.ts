// Identifies this boot of this machine, so that the cluster knows that nothing from an earlier boot can still run.

import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { writeFileAtomic } from "./atomic-file.ts";
import { tryOrUndefined } from "./best-effort.ts";
import { firmwareUuid, isSameMachine } from "./machine-identity.ts";
import { bootId, processFacts } from "./processes/proc.ts";

/**
 * Files that show that this is a container. A container can restart, even on another machine, while its machine keeps
 * running.
 */
const CONTAINER_MARKERS = ["/.dockerenv", "/run/.containerenv", "/run/systemd/container"];

/** The file in the state directory with the firmware's UUID of the first machine that has used the directory. */
const FIRST_MACHINE_FILE = "first-machine";

/** MACHINE.BOOT; undefined where that is not reliable: in a container, and outside Linux. */
export function machineBootId(stateDirectory: string, root = ""): string | undefined {
  if (CONTAINER_MARKERS.some((path) => existsSync(`${root}${path}`))) return undefined;
  const machine = readOrEmpty(`${root}/etc/machine-id`);
  const boot = readOrEmpty(`${root}/proc/sys/kernel/random/boot_id`);
  if (!/^[0-9a-f]{32}$/.test(machine) || boot === "") return undefined;

  // machine-id(5) asks not to expose the raw id.
  const identity = ["systole", machine, ...laterFirmware(stateDirectory, root)].join(" ");
  return `${createHash("sha256").update(identity).digest("hex").slice(0, 16)}.${boot}`;
}

/**
 * The firmware's UUID, if this disk has been in another machine before. A copy of the disk keeps the machine id, but not
 * that UUID. The first machine goes by its machine id alone, as in the boots that release 0.4.0 has recorded.
 */
function laterFirmware(stateDirectory: string, root: string): readonly string[] {
  const uuid = firmwareUuid(root);
  if (uuid === undefined) return [];

  const file = join(stateDirectory, FIRST_MACHINE_FILE);
  if (!existsSync(file)) writeFileAtomic(file, `${uuid}\n`, { mode: 0o600, durable: true });
  return isSameMachine({ uuid: readOrEmpty(file) }, { uuid }) === false ? [uuid] : [];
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
