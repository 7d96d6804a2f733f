// Starts and stops Pacemaker, Corosync and sbd on this machine: through their units, or else as plain processes.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { errorText } from "../../../os/errors.ts";
import { processFacts } from "../../../os/processes/proc.ts";
import { blocking, type MigrationNote } from "../types.ts";
import {
  commandError,
  enabledAmong,
  hasUnit,
  processesNamed,
  signalAll,
  systemctl,
  unitProperty,
  until,
} from "./units.ts";

/**
 * The units of the stack, in the order in which they are disabled. Pacemaker comes first: it must never start at boot
 * without the others.
 */
export const STACK_UNITS = ["pacemaker", "sbd", "corosync-qdevice", "corosync"] as const;

const PACEMAKER = /^pacemakerd$/;
const SUBDAEMONS = /^pacemaker-(?!remot)/;
const SBD = /^sbd$/;
const DAEMON_DIRECTORY = "/usr/sbin";

/** Shell code that gives a daemon the variables of its settings files, as its unit would. */
const READ_SETTINGS = `set -a
for file in /etc/default/pacemaker /etc/sysconfig/pacemaker /etc/default/sbd /etc/sysconfig/sbd; do
  if [ -r "$file" ]; then . "$file"; fi
done`;

export const isPacemakerRunning = (): boolean => processesNamed(PACEMAKER).length > 0;

const isRunning = (name: RegExp): boolean => processesNamed(name).length > 0;

/** Blocks the migration if stopping Pacemaker's unit would also kill the services. */
export async function stopFindings(): Promise<MigrationNote[]> {
  const mode = await unitProperty("pacemaker", "KillMode");
  if (mode === undefined || mode === "process" || mode === "none") return [];
  const text = `pacemaker.service has KillMode=${mode}, so its stop would kill the services. Set KillMode=process with "systemctl edit pacemaker".`;
  return [blocking("kill-mode", text)];
}

export function startFindings(needsSbd: boolean): MigrationNote[] {
  const missing = ["corosync", "pacemakerd", ...(needsSbd ? ["sbd"] : [])].filter(
    (name) => !existsSync(`${DAEMON_DIRECTORY}/${name}`),
  );
  return missing.map((name) =>
    blocking("not-installed", `${DAEMON_DIRECTORY}/${name} is missing. Install it, but do not start it.`),
  );
}

export async function disableUnits(units: readonly string[]): Promise<void> {
  for (const unit of await enabledAmong(units)) await systemctl("disable", unit);
}

export async function enableUnits(units: readonly string[]): Promise<void> {
  for (const unit of units) if (await hasUnit(unit)) await systemctl("enable", unit);
}

/**
 * Stops Pacemaker and sbd. sbd ends first, which disarms the watchdog; otherwise it may reset a node whose Pacemaker
 * ends with services running. sbd's unit refuses a manual stop, so sbd gets the signal that the unit would send.
 */
export async function stopPacemaker(): Promise<void> {
  const watchers = processesNamed(SBD);
  signalAll(
    watchers.filter((pid) => !watchers.includes(processFacts(pid)?.parent ?? 0)),
    "SIGTERM",
  );
  await until("sbd has not stopped", () => !isRunning(SBD));

  const byUnit = await hasUnit("pacemaker");
  if (byUnit) await systemctl("stop", "--no-block", "pacemaker");
  signalAll(processesNamed(PACEMAKER), "SIGTERM");
  await until("Pacemaker has not stopped", () => !isRunning(SUBDAEMONS));

  // pacemakerd has no work left, but if it has run with sbd, it would wait for sbd for ever.
  signalAll(processesNamed(PACEMAKER), "SIGKILL");
  await until("pacemakerd has not exited", () => !isPacemakerRunning());
  if (!byUnit) return;

  await systemctl("stop", "pacemaker");
  for (const unit of ["pacemaker", "sbd"])
    if ((await unitProperty(unit, "ActiveState")) === "failed") await systemctl("reset-failed", unit);
}

export async function stopCorosync(): Promise<void> {
  for (const unit of ["corosync-qdevice", "corosync"]) {
    // The kernel cuts the name of a process after 15 characters.
    const name = new RegExp(`^${unit.slice(0, 15)}$`);
    if (await hasUnit(unit)) await systemctl("stop", unit);
    signalAll(processesNamed(name), "SIGTERM");
    await until(`${unit} has not stopped`, () => !isRunning(name));
  }
}

export interface StackOptions {
  readonly hasSbd: boolean;
  readonly hasQuorumDevice: boolean;
}

/**
 * Starts the stack. Pacemaker notices sbd only at its own start, so a Pacemaker that runs without sbd is restarted. It
 * must manage no service at that time.
 */
export async function startPacemaker({ hasSbd, hasQuorumDevice }: StackOptions): Promise<void> {
  if (hasSbd && !isRunning(SBD)) await stopPacemaker();

  if (await hasUnit("pacemaker")) {
    // sbd starts only as a dependency.
    if (hasSbd) await systemctl("enable", "sbd");
    await systemctl("start", "pacemaker", ...(hasQuorumDevice ? ["corosync-qdevice"] : []));
    return;
  }

  if (!isRunning(/^corosync$/)) await startPlain("corosync", "");
  if (hasQuorumDevice && !isRunning(/^corosync-qdevic$/)) await startPlain("corosync-qdevice", "");
  if (hasSbd && !isRunning(SBD)) await startPlain("sbd", "$SBD_OPTS -p /run/sbd.pid watch");
  if (!isPacemakerRunning()) await startPlain("pacemakerd", "&");
}

/** Starts a daemon without systemd, and resolves when it is in the background. `rest` is shell text after its name. */
async function startPlain(name: string, rest: string): Promise<void> {
  const script = `${READ_SETTINGS}\n${DAEMON_DIRECTORY}/${name} ${rest}`;
  const child = spawn("/bin/sh", ["-c", script], { detached: true, stdio: "ignore", cwd: "/" });
  const [code] = await once(child, "exit").catch((error: unknown) => {
    throw commandError(name, errorText(error));
  });
  if (code !== 0) throw commandError(name, `exit code ${code}. Its log says why.`);
}
