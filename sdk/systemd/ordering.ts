// Orders a cluster-managed systemd unit against the node's unit, so that the cluster stops it during a shutdown. Shared
// by the class `systemd` and agents that run units.
//
// systemd stops units in reverse start order. It breaks an ordering cycle by dropping an arbitrary stop job, possibly
// the node's, and then unmounts file systems under running services. So no ordering is added that would close a cycle.
// Sources: systemd.unit(5), systemd.mount(5), systemd.special(7).

import { listProperty } from "./properties.ts";

/**
 * Runs `systemctl` with these arguments, and resolves to its output. Needs the permission
 * `systemctl show --property=* -- ...`.
 */
export type Systemctl = (args: readonly string[]) => Promise<string>;

type Direction = "After" | "Before";

/** The units in which Systole runs: on a cluster member, and on a remote node. */
export const NODE_UNITS: readonly string[] = ["systole.service", "systole-remote.service"];
/** The prefix of the units that order a container or guest before the node. */
export const ORDER_UNIT_PREFIX = "systole-order-";

/**
 * Units that the node's unit is ordered after. A unit that precedes one of them stops after the node, with or without a
 * drop-in.
 */
const EARLY_UNITS = [
  ...["sysinit.target", "basic.target", "local-fs.target", "remote-fs-pre.target", "remote-fs.target"],
  ...["network.target", "network-online.target", "resource-agents-deps.target"],
];

/** Units at which a search ends: no service is ordered before a device or slice, or after the shutdown. */
const DEAD_END = /\.(device|slice)$|^shutdown\.target$/;

/** The direct ordering dependencies of each unit. */
async function neighbours(systemctl: Systemctl, units: readonly string[], direction: Direction): Promise<string[][]> {
  const shown = await systemctl(["show", `--property=${direction}`, "--", ...units]);
  const lines = shown.split("\n").filter((line) => line.startsWith(`${direction}=`));
  return lines.map((stdout) => listProperty({ stdout }, direction));
}

interface Search {
  readonly from: string;
  readonly direction: Direction;
  readonly to: readonly string[];
  /** Units that are known to lead to none of `to`. */
  readonly skip?: readonly string[];
}

/** Breadth-first search for a chain of orderings, with one systemctl call per level. The result includes both ends. */
async function findChain(
  systemctl: Systemctl,
  { from, direction, to, skip = [] }: Search,
): Promise<readonly string[] | undefined> {
  const seen = new Set([from, ...skip]);
  for (let chains = [{ last: from, units: [from] }]; chains.length > 0; ) {
    const ends = chains.map(({ last }) => last);
    const lists = await neighbours(systemctl, ends, direction);
    const longer: typeof chains = [];
    for (const [index, { units }] of chains.entries()) {
      for (const next of lists[index] ?? []) {
        if (to.includes(next)) return [...units, next];
        if (!seen.has(next) && !DEAD_END.test(next)) longer.push({ last: next, units: [...units, next] });
        seen.add(next);
      }
    }
    chains = longer;
  }
  return undefined;
}

/** Whether the unit is ordered, directly or not, before one of EARLY_UNITS. */
async function isEarly(systemctl: Systemctl, unit: string): Promise<boolean> {
  const search = { from: unit, direction: "Before", to: EARLY_UNITS, skip: NODE_UNITS } as const;
  return (await findChain(systemctl, search)) !== undefined;
}

/** An ordering cycle through this unit, as "a after b after a"; undefined if there is none. */
export async function orderingCycle(systemctl: Systemctl, unit: string): Promise<string | undefined> {
  // Search along `Before`, which is the cheaper direction: few units follow the node, and many precede it.
  const chain = await findChain(systemctl, { from: unit, direction: "Before", to: [unit] });
  return chain && [...chain].reverse().join(" after ");
}

/**
 * Builds the drop-in for a unit that the cluster starts or adopts. With it, systemd does not restart the unit, and
 * leaves its stop to the cluster during a shutdown. `warning` is set if an ordering cycle prevents the second effect.
 * Remove the drop-in before you stop the unit.
 */
export async function planUnitDropIn(
  systemctl: Systemctl,
  unit: string,
): Promise<{ readonly text: string; readonly warning?: string }> {
  const beforeNode = (await neighbours(systemctl, NODE_UNITS, "After")).flat();
  // A chain shows that the unit is ordered after the node, so `Before=` would close a cycle. The search begins at the
  // unit, because systemd does not know the orderings of a unit that is not loaded yet.
  const chain = await findChain(systemctl, { from: unit, direction: "After", to: NODE_UNITS, skip: beforeNode });
  const isService = unit.endsWith(".service");
  const lines = [
    ...["# Written by Systole while the cluster runs this unit", "[Unit]"],
    ...(chain === undefined ? [`Before=${NODE_UNITS.join(" ")}`] : []),
    // Keeps network file systems mounted for a service that outlives the node, as in maintenance.
    ...(isService && !(await isEarly(systemctl, unit)) ? ["After=remote-fs.target"] : []),
    ...(isService ? ["[Service]", "Restart=no"] : []),
  ];
  const text = `${lines.join("\n")}\n`;
  if (chain === undefined) return { text };
  const warning = `At a shutdown of this machine, systemd will stop ${unit} first, not in the cluster's order. Leaving the stop to the cluster would close an ordering cycle: ${chain.join(" after ")}. Remove one of these orders, then restart the resource.`;
  return { text, warning };
}

/**
 * The `systemctl` arguments that stop a unit whose drop-in is gone. They avoid a deadlock during a shutdown: the queued
 * stop of an early unit, such as a mount, waits for the node, which waits for this stop.
 */
export async function unitStopArguments(systemctl: Systemctl, unit: string): Promise<readonly string[]> {
  const shown = await systemctl(["show", "--property=Job,Before", "--", unit]);
  const later = listProperty({ stdout: shown }, "Before");
  const precedesNode = later.some((name) => NODE_UNITS.includes(name) || name.startsWith(ORDER_UNIT_PREFIX));
  const waitsForNode = /^Job=[1-9]/m.test(shown) && (precedesNode || (await isEarly(systemctl, unit)));
  return waitsForNode ? ["stop", "--job-mode=ignore-dependencies", unit] : ["stop", unit];
}
