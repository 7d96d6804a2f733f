// Writes and removes the drop-in files with which the cluster takes a unit over from systemd; ordering.ts builds their
// text. They lie in /run, so none survives a boot.

import type { SystemdAccess } from "./access.ts";
import { planUnitDropIn } from "./ordering.ts";
import { listProperty, type ShownUnit } from "./properties.ts";

/**
 * The file names of the drop-ins: for a resource's unit, and for its parts (family.ts). They begin with `zz`, because
 * systemd applies drop-ins in the order of their names, and the last `Restart=` wins.
 */
export const DROP_INS = {
  resource: "zz-systole.conf",
  part: "zz-systole-part.conf",
  /** Never written here. A stored plugin may write it, and a unit that has run since release 0.3.0 has it. */
  older: "50-systole.conf",
} as const;

export interface DropIn {
  readonly unit: string;
  readonly directory: string;
  readonly path: string;
}

export function dropInOf(runtimeDirectory: string, unit: string, kind: keyof typeof DROP_INS): DropIn {
  const directory = `${runtimeDirectory}/${unit}.d`;
  return { unit, directory, path: `${directory}/${DROP_INS[kind]}` };
}

export function hasLoaded(unit: ShownUnit, { path }: DropIn): boolean {
  return listProperty(unit, "DropInPaths").includes(path);
}

/** Whether the cluster runs the unit as a resource on this node. */
export function isResource(unit: ShownUnit): boolean {
  const names = listProperty(unit, "DropInPaths").map((path) => path.split("/").at(-1));
  return names.includes(DROP_INS.resource) || names.includes(DROP_INS.older);
}

export async function exists(access: SystemdAccess, { path }: DropIn): Promise<boolean> {
  return (await access.readText(path)) !== undefined;
}

/** Writes a drop-in unless it is up to date. It takes effect at the next `daemon-reload`. */
export async function writeDropIn(access: SystemdAccess, { unit, directory, path }: DropIn) {
  const { text, warning } = await planUnitDropIn(async (args) => (await access.systemctl(args)).stdout, unit);
  if (warning !== undefined) access.warn(warning);

  if ((await access.readText(path)) === text) return "current";
  return (await access.writeDropIn(directory, path, text)) ? "written" : "refused";
}

/** Removes those of the drop-ins that exist. Resolves with whether it has removed any. */
export async function removeDropIns(access: SystemdAccess, dropIns: readonly DropIn[]): Promise<boolean> {
  let hasRemoved = false;
  for (const dropIn of dropIns) {
    if (!(await exists(access, dropIn))) continue;

    await access.remove(dropIn.path);
    hasRemoved = true;
  }
  return hasRemoved;
}
