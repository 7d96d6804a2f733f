// Asks systemd what can start a resource's unit outside the cluster's control: the boot, a trigger, or its own
// `Restart=`. The check covers the unit's family: the unit, and those that start and stop with it
// (sdk/systemd/family.ts).
//
// A unit lists only loaded units as its dependents. That is enough, because all units of the boot are loaded.
// Source: systemd.unit(5).

import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { DROP_INS, isResource } from "../../../sdk/systemd/drop-ins.ts";
import { type Family, membersOf, phaseOf, pulledInBy, readFamily, readTriggered } from "../../../sdk/systemd/family.ts";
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
import type { UnitRelations } from "../../model/unit-dependencies.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";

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

  // A starter that the unit itself has pulled in does not count: the unit's stop takes it down.
  const isOwn = phaseOf(unit) !== "down" && pulledInBy([unit]).includes(idOf(starter));
  return !isOwn && listProperty(unit, "TriggeredBy", "UpheldBy").includes(idOf(starter));
}

/**
 * Words a finding. `chain`: a member of the family, then each unit that starts the previous one. The unit to blame is
 * the last one of the chain. For a start at boot, it is the last one that is enabled, if any.
 */
function startFinding(chain: readonly ShownUnit[], when: "boot" | "running", resource: string): MachineResult {
  const [member = "", ...starters] = chain.map(idOf);
  const enabled = chain.findLast((unit) => unitProperty(unit, "UnitFileState") === "enabled");
  const cause = when === "running" || enabled === undefined ? (starters.at(-1) ?? member) : idOf(enabled);
  const risk = `so the service of ${resource} can run outside the cluster's control, or on two nodes`;

  if (when === "boot" && cause === member && enabled !== undefined)
    return {
      code: "started-outside",
      topic: "cluster",
      text: `${member} starts at boot, ${risk}. Disable the unit.`,
      command: `systemctl disable ${member}`,
    };

  const subject = when === "boot" ? `${cause} starts at boot, and` : `${cause} is active, and`;
  if (TRIGGER.test(cause)) {
    const text = `${subject} can start ${member}, ${risk}. Disable and stop it.`;
    return { code: "started-outside", topic: "cluster", text, command: `systemctl disable --now ${cause}` };
  }

  const isEnabled = when === "boot" && enabled !== undefined;
  const text = `${subject} starts ${member}, ${risk}. ${isEnabled ? "Disable it, or remove" : "Remove"} that dependency.`;
  const command = isEnabled ? `systemctl disable ${cause}` : `systemctl list-dependencies --reverse ${member}`;
  return { code: "started-outside", topic: "cluster", text, command };
}

/** Follows the dependents of the family, breadth first, except the `skipped` ones. */
export async function starterFindings(
  read: ReadUnits,
  family: Family,
  resource: string,
  skipped: readonly string[] = [],
): Promise<MachineResult[]> {
  const findings: MachineResult[] = [];
  const seen = new Set([...membersOf(family).map(idOf), ...skipped]);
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

/**
 * Finds a drop-in that overrides the cluster's `Restart=no`. It does so if its name sorts after that of the cluster's
 * drop-in.
 */
async function restartFindings(unit: ShownUnit, resource: string): Promise<MachineResult[]> {
  const restart = unitProperty(unit, "Restart");
  const later = listProperty(unit, "DropInPaths").filter((path) => basename(path) > DROP_INS.resource);

  for (const path of restart === "no" ? [] : later.toReversed()) {
    if (!/^\s*Restart\s*=/m.test(await readFile(path, "utf8").catch(() => ""))) continue;

    const text = `${path} sets Restart=${restart}, which overrides the cluster's Restart=no. systemd then restarts ${idOf(unit)}, and the cluster may miss the failures of ${resource}. Remove that line.`;
    return [{ code: "restarted-outside", topic: "cluster", text, command: `vi ${path}` }];
  }
  return [];
}

/**
 * Finds the services that the resource's unit starts, but does not stop. This concerns a target or a one-shot unit: it
 * has no process of its own, so those services are what the resource runs.
 */
async function uncoveredFindings(read: ReadUnits, family: Family, resource: string): Promise<MachineResult[]> {
  const { main } = family;
  if (!idOf(main).endsWith(".target") && unitProperty(main, "Type") !== "oneshot") return [];

  const covered = membersOf(family).map(idOf);
  const names = pulledInBy([main]).filter((name) => name.endsWith(".service") && !covered.includes(name));
  const findings: MachineResult[] = [];

  for (const unit of await read(names)) {
    const isDaemon = unitProperty(unit, "LoadState") === "loaded" && unitProperty(unit, "Type") !== "oneshot";
    if (!isDaemon || isResource(unit) || covered.includes(idOf(unit))) continue;
    // What starts by itself belongs to the machine.
    if ((await starterFindings(read, { main: unit, parts: [] }, resource, covered)).length > 0) continue;

    const text = `${idOf(main)} starts ${idOf(unit)}, but does not stop it. So ${resource} does not monitor it, and leaves it running after a move. If it belongs to the service, add PartOf=${idOf(main)} to its section [Unit].`;
    findings.push({ code: "unit-uncovered", topic: "cluster", text, command: `systemctl edit ${idOf(unit)}` });
  }
  return findings;
}

export async function relationsOf(read: ReadUnits, family: Family): Promise<UnitRelations> {
  const members = membersOf(family);
  const pulledBy = members.flatMap((unit) => listProperty(unit, "WantedBy", "RequiredBy", "BoundBy", "UpheldBy"));
  return { pulledIn: pulledInBy([...members, ...(await readTriggered(read, family))]), pulledBy };
}

export async function familyFindings(read: ReadUnits, family: Family, resource: string): Promise<MachineResult[]> {
  const restarts = await Promise.all(membersOf(family).map((unit) => restartFindings(unit, resource)));
  return [
    ...(await starterFindings(read, family, resource)),
    ...restarts.flat(),
    ...(await uncoveredFindings(read, family, resource)),
  ];
}

export async function familyOf(read: ReadUnits, name: string): Promise<Family | undefined> {
  const [main] = await read([name]);
  return main === undefined || unitProperty(main, "LoadState") !== "loaded" ? undefined : await readFamily(read, main);
}
