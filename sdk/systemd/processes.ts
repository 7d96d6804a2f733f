// Asks the kernel about the processes of a unit, and says how its main process has ended. Source: proc(5).

import { quotedOutput } from "../quoted-output.ts";
import type { SystemdAccess } from "./access.ts";
import { idOf, type ShownUnit, unitProperty } from "./properties.ts";

/** Where cgroup v2 is mounted: alone, or beside cgroup v1. */
const CGROUP_ROOTS = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"];
/** How the main process has ended, by `ExecMainCode`, which is the `si_code` of waitid(2). */
const ENDINGS: Readonly<Record<string, string>> = { 1: "with exit code", 2: "by signal", 3: "by signal" };

/**
 * The path of the unit's control group. systemd may forget it for a stopped unit; it is then derived from the slice,
 * where a-b.slice lies in a.slice.
 */
function controlGroup(unit: ShownUnit): string {
  const [group, slice] = [unitProperty(unit, "ControlGroup"), unitProperty(unit, "Slice")];
  if (group !== "" || slice === "") return group;

  const slices = [...slice.matchAll(/-|\.slice$/g)].map(({ index }) => `/${slice.slice(0, index)}.slice`);
  return `${slices.join("")}/${idOf(unit)}`;
}

export async function hasProcesses(access: SystemdAccess, unit: ShownUnit): Promise<boolean> {
  const group = controlGroup(unit);
  if (group === "") return false;

  for (const root of CGROUP_ROOTS) {
    const events = await access.readText(`${root}${group}/cgroup.events`);
    if (events !== undefined) return /^populated 1/m.test(events);
  }
  // Without a cgroup file, use systemd's count. At most ten digits, because older versions print 2^64 - 1 for an
  // unknown count.
  return /^[1-9]\d{0,9}$/.test(unitProperty(unit, "TasksCurrent"));
}

/** Whether systemd signals only the main process at a stop, as for the sessions of sshd. */
export function sparesProcesses(unit: ShownUnit): boolean {
  return ["process", "none"].includes(unitProperty(unit, "KillMode"));
}

/**
 * Whether the unit's main process still exists, as when systemd has given up on a process that hangs. Its control group
 * must be the unit's, which rules out a reused pid.
 */
export async function mainLives(access: SystemdAccess, unit: ShownUnit): Promise<boolean> {
  const group = await access.readText(`/proc/${unitProperty(unit, "ExecMainPID")}/cgroup`);
  return group?.includes(`/${idOf(unit)}`) === true;
}

/**
 * The start time of a process, which distinguishes it from a later one with the same pid. Undefined if it has exited.
 */
export async function startTicksOf(access: SystemdAccess, pid: string): Promise<string | undefined> {
  const stat = Number(pid) > 0 ? await access.readText(`/proc/${pid}/stat`) : undefined;
  // The fields after the program's name, which may contain spaces. Index 0 is the state (Z, X: dead), and 19 the start
  // time.
  const fields = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
  return /^[ZXx]/.test(fields[0] ?? "") ? undefined : fields[19];
}

/** Quotes the last lines of the unit's current or last run. Empty if there are none. */
export async function lastOutput(access: SystemdAccess, unit: ShownUnit): Promise<string> {
  const invocation = unitProperty(unit, "InvocationID");
  const args = ["--quiet", "--no-pager", "--output=cat", "--lines=5", `_SYSTEMD_INVOCATION_ID=${invocation}`];
  const output = invocation === "" ? undefined : await access.journalctl?.(args).catch(() => undefined);
  return quotedOutput(output ?? "");
}

/** Such as ": its main process ended with exit code 1". Empty if that process has not failed. */
export function endingOf(unit: ShownUnit): string {
  const how = ENDINGS[unitProperty(unit, "ExecMainCode")];
  const status = unitProperty(unit, "ExecMainStatus");
  return how === undefined || status === "0" ? "" : `: its main process ended ${how} ${status}`;
}

export async function describeFailure(access: SystemdAccess, name: string, unit: ShownUnit): Promise<string> {
  const result = unitProperty(unit, "Result");
  const failure = result === "success" ? `${name} has ended` : `${name} has failed (${result})`;
  return `${failure}${endingOf(unit)}${await lastOutput(access, unit)}. See: journalctl -u ${name}`;
}
