// Decides which systemd units a resource covers (its family), and what their states mean.
//
// The family is the resource's main unit and its parts. A part is a unit that starts and stops with the main unit, such
// as `postfix@-.service` of `postfix.service`. A trigger is a socket, timer or path unit that starts a member. A unit
// that has the drop-in of a resource belongs to that resource, and is never a part of another.

import { isResource } from "./drop-ins.ts";
import { idOf, listProperty, type ReadUnits, type ShownUnit, unitProperty } from "./properties.ts";

export interface Family {
  readonly main: ShownUnit;
  readonly parts: readonly ShownUnit[];
}

/** The state of a unit, simplified. `changing`: systemd starts, stops or restarts it, or has a job queued for that. */
export type Phase = "up" | "changing" | "down" | "failed";

export function membersOf({ main, parts }: Family): ShownUnit[] {
  return [main, ...parts];
}

/** The units that the start of these brings up. */
export function pulledInBy(units: readonly ShownUnit[]): string[] {
  return units.flatMap((unit) => listProperty(unit, "Wants", "Requires", "BindsTo", "Upholds"));
}

export function triggersOf(units: readonly ShownUnit[]): string[] {
  return [...new Set(units.flatMap((unit) => listProperty(unit, "TriggeredBy")))];
}

/**
 * Finds the parts of a unit, level by level: the units that a member pulls in, that stop with a member, and that are no
 * triggers.
 */
export async function readFamily(read: ReadUnits, main: ShownUnit): Promise<Family> {
  const parts: ShownUnit[] = [];
  const seen = new Set([idOf(main)]);

  for (;;) {
    const members = [main, ...parts];
    const followers = members.flatMap((unit) => listProperty(unit, "ConsistsOf", "BoundBy", "PropagatesStopTo"));
    const triggers = triggersOf(members);
    const isNewPart = (name: string) => !seen.has(name) && followers.includes(name) && !triggers.includes(name);
    const names = [...new Set(pulledInBy(members))].filter(isNewPart);
    if (names.length === 0) return { main, parts };

    for (const name of names) seen.add(name);
    parts.push(...(await read(names)).filter((unit) => !isResource(unit)));
  }
}

/** The units that a socket, timer or path of the family starts, unless they are other resources. */
export async function readTriggered(read: ReadUnits, family: Family): Promise<ShownUnit[]> {
  const ids = membersOf(family).map(idOf);
  const names = membersOf(family).flatMap((unit) => listProperty(unit, "Triggers"));
  return (await read(names.filter((name) => !ids.includes(name)))).filter((unit) => !isResource(unit));
}

export function hasJob(unit: ShownUnit): boolean {
  return unitProperty(unit, "Job") !== "";
}

export function phaseOf(unit: ShownUnit): Phase {
  const state = unitProperty(unit, "ActiveState");
  if (unitProperty(unit, "SubState").startsWith("auto-restart")) return "failed";
  if (["active", "reloading", "refreshing"].includes(state)) return "up";
  if (hasJob(unit)) return "changing";
  // Without a job, a unit deactivates because its process has ended.
  if (state === "failed" || state === "deactivating") return "failed";
  return state === "inactive" ? "down" : "changing";
}

/** Whether the unit is inactive or failed, and has no job. Processes may still be left. */
export function hasEnded(unit: ShownUnit): boolean {
  return !hasJob(unit) && ["inactive", "failed"].includes(unitProperty(unit, "ActiveState"));
}

/**
 * Whether a part has to be active while the resource runs. `isStarted`: the start has just run. Otherwise, a part that
 * systemd has never tried was added since, and is not expected before the next start.
 */
export function isExpected(part: ShownUnit, isStarted: boolean): boolean {
  const value = (name: string) => unitProperty(part, name);
  // A one-shot unit is inactive once it has run.
  if (value("Type") === "oneshot" && value("RemainAfterExit") !== "yes") return false;
  if (phaseOf(part) !== "down") return true;
  // systemd cannot load it, or its ExecCondition has skipped it.
  if (value("LoadState") !== "loaded" || value("Result") === "exec-condition") return false;

  // A trigger starts it on demand.
  if (value("TriggeredBy") !== "") return false;
  // Its conditions held when systemd last tried it, or the start that has just run has not even tried it.
  return value("ConditionResult") === "yes" || (isStarted && value("ConditionTimestampMonotonic") === "0");
}
