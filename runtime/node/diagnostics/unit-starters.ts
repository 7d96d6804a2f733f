// Asks systemd what can start a unit behind the cluster's back: the boot, a trigger, or its own `Restart=`.
// Source: systemd.unit(5). A unit lists as its dependents only units that are loaded, as all of the boot are.

import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { DROP_INS, isResource } from "../../../sdk/systemd/drop-ins.ts";
import { type Family, membersOf, phaseOf, pulledInBy, readFamily } from "../../../sdk/systemd/family.ts";
import type { Systemctl } from "../../../sdk/systemd/ordering.ts";
import {
  idOf,
  listProperty,
  type ReadUnits,
  type ShownUnit,
  STATE_PROPERTIES,
  splitUnits,
  unitProperty,
} from "../../../sdk/systemd/properties.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";

const STARTED_BY = ["WantedBy", "RequiredBy", "BoundBy", "UpheldBy", "TriggeredBy"];
const PROPERTIES = [STATE_PROPERTIES, ...STARTED_BY, "Restart,TimeoutStartUSec,TimeoutStopUSec"].join(",");
const BOOT_TARGET = /^(default|graphical|multi-user|basic|sysinit)\.target$/;
const TRIGGER = /\.(socket|timer|path)$/;
/** Neither a pattern nor a template, for which systemctl would not print exactly one unit. */
export const UNIT_NAME = /^[\w:.\\-]+(@[\w:\\-][\w:.\\-]*)?$/;

/** Reads each unit once. Concurrent requests share one call of systemctl. */
export function unitReader(systemctl: Systemctl): ReadUnits {
  const known = new Map<string, Promise<ShownUnit | undefined>>();
  let batch: { readonly names: string[]; readonly units: Promise<ShownUnit[]> } | undefined;

  const show = async (names: readonly string[]): Promise<ShownUnit[]> => {
    await new Promise(setImmediate);
    batch = undefined;
    const stdout = await systemctl(["show", `--property=${PROPERTIES}`, "--", ...names]);
    const units = splitUnits({ code: 0, stdout, stderr: "" }, names.length);
    if (units === undefined) throw new Error(`systemctl has not shown ${names.join(", ")}.`);
    return units;
  };
  const request = async (name: string) => {
    const names = batch?.names ?? [];
    batch ??= { names, units: show(names) };
    const index = names.push(name) - 1;
    return (await batch.units)[index];
  };

  return async (names) => {
    for (const name of names) if (!known.has(name)) known.set(name, request(name));
    return (await Promise.all(names.map((name) => known.get(name)))).filter((unit) => unit !== undefined);
  };
}

/** Whether `starter` runs, and can start `unit` at any time. */
function isLiveStarter(starter: ShownUnit, unit: ShownUnit): boolean {
  if (phaseOf(starter) !== "up" || isResource(starter)) return false;

  // The unit's own start has brought it up, and the stop takes it down.
  const isOwn = phaseOf(unit) !== "down" && pulledInBy([unit]).includes(idOf(starter));
  return !isOwn && listProperty(unit, "TriggeredBy", "UpheldBy").includes(idOf(starter));
}

/** `chain`: a member of the family, then each unit that starts the previous one. */
function startFinding(chain: readonly ShownUnit[], when: "boot" | "running", resource: string): Finding {
  const [member = "", ...starters] = chain.map(idOf);
  const enabled = chain.findLast((unit) => unitProperty(unit, "UnitFileState") === "enabled");
  const cause = when === "running" || enabled === undefined ? (starters.at(-1) ?? member) : idOf(enabled);
  const risk = `so the service of ${resource} can run outside the cluster's control, or on two nodes`;

  if (when === "boot" && cause === member && enabled !== undefined)
    return {
      topic: "cluster",
      text: `${member} starts at boot, ${risk}. Disable the unit.`,
      command: `systemctl disable ${member}`,
    };

  const subject = when === "boot" ? `${cause} starts at boot, and` : `${cause} is active, and`;
  if (TRIGGER.test(cause)) {
    const text = `${subject} can start ${member}, ${risk}. Disable and stop it.`;
    return { topic: "cluster", text, command: `systemctl disable --now ${cause}` };
  }

  const isEnabled = when === "boot" && enabled !== undefined;
  const text = `${subject} starts ${member}, ${risk}. ${isEnabled ? "Disable it, or remove" : "Remove"} that dependency.`;
  const command = isEnabled ? `systemctl disable ${cause}` : `systemctl list-dependencies --reverse ${member}`;
  return { topic: "cluster", text, command };
}

/** Follows the dependents of the family, breadth first. */
export async function starterFindings(read: ReadUnits, family: Family, resource: string): Promise<Finding[]> {
  const findings: Finding[] = [];
  const seen = new Set(membersOf(family).map(idOf));
  const chains = membersOf(family).map((unit) => ({ unit, chain: [unit] }));

  for (const { unit, chain } of chains) {
    const names = [...new Set(listProperty(unit, ...STARTED_BY))];
    if (names.some((name) => BOOT_TARGET.test(name))) findings.push(startFinding(chain, "boot", resource));

    // A device starts its mount only if the mount is in fstab, and the boot then does so too.
    const unseen = names.filter((name) => !seen.has(name) && !BOOT_TARGET.test(name) && !name.endsWith(".device"));
    for (const name of unseen) seen.add(name);
    for (const starter of await read(unseen)) {
      if (isLiveStarter(starter, unit)) findings.push(startFinding([...chain, starter], "running", resource));
      else chains.push({ unit: starter, chain: [...chain, starter] });
    }
  }
  return findings;
}

/** A drop-in whose name sorts after the cluster's has the last word. */
export function restartFindings(family: Family, resource: string): Finding[] {
  const setsRestart = (path: string) => /^\s*Restart\s*=/m.test(tryOrUndefined(() => readFileSync(path, "utf8")) ?? "");

  return membersOf(family).flatMap((unit): Finding[] => {
    const restart = unitProperty(unit, "Restart");
    const later = listProperty(unit, "DropInPaths").filter((path) => basename(path) > DROP_INS.resource);
    const path = restart === "no" ? undefined : later.findLast(setsRestart);
    if (path === undefined) return [];

    const text = `${path} sets Restart=${restart}, which overrides the cluster's Restart=no. systemd then restarts ${idOf(unit)}, and the cluster may miss the failures of ${resource}. Remove that line.`;
    return [{ topic: "cluster", text, command: `vi ${path}` }];
  });
}

export async function familyOf(read: ReadUnits, name: string): Promise<Family | undefined> {
  const [main] = await read([name]);
  return main === undefined || unitProperty(main, "LoadState") !== "loaded" ? undefined : await readFamily(read, main);
}
