// Rates each node by the power readings of `systole fencing`: could the others fence it now?

import type { ClusterStatus } from "../../model/status/schema.ts";
import { type DeviceStatus, type FencingStatus, readsOff } from "../fencing.ts";

/** BMCs, which lose power together with their server. */
export const BMC_TYPES = /^(systole:(ipmi|redfish)|fence_(ipmilan\w*|idrac|drac5?|ilo\w*|imm|redfish|amt\w*))$/;

export const NO_READER = "No other node is online that could fence it.";
const NO_QUORUM = "This partition has no quorum, so it does not fence.";
export const NO_DEVICE = "No fence device can switch it. Add one, or correct its pcmk_host_map or pcmk_host_list.";
export const OTHER_MACHINE =
  "would switch ANOTHER MACHINE: its UUID is not that of this node. Correct pcmk_host_map, or the address";

/** The nodes that got the same result from a device. */
export interface ReadingGroup {
  readonly result: "on" | "off" | "unknown" | "failed";
  /** It failed, is inconclusive, or contradicts a response of the node. */
  readonly isWrong: boolean;
  readonly from: readonly string[];
  readonly slowestMs: number;
  readonly problem?: string;
}

export interface NodeReadiness {
  readonly node: string;
  /** `at risk`: some device works from some node, but not all do. `unknown`: a node that could tell did not respond. */
  readonly verdict: "ready" | "at risk" | "not ready" | "unknown";
  readonly devices: readonly (Omit<DeviceStatus, "readings"> & { readonly readings: readonly ReadingGroup[] })[];
  readonly notes: readonly string[];
}

/** `nodes` tell why a node has no device. */
export function readinessOf(
  board: FencingStatus,
  { nodes, quorum }: Pick<ClusterStatus, "nodes" | "quorum">,
): NodeReadiness[] {
  return board.nodes.map(({ name, devices }) => {
    const isOnline = board.readers.includes(name);
    const grouped = devices.map((device) => ({ ...device, readings: groupsOf(device, isOnline) }));
    const silent = board.silent.filter((other) => other !== name);
    const rated = (verdict: NodeReadiness["verdict"], ...notes: string[]) => ({
      node: name,
      verdict,
      devices: grouped,
      notes,
    });
    const gap = nodes.find((node) => node.name === name)?.unfenceable;
    if (gap !== undefined) return rated("not ready", gap);
    if (board.readers.every((reader) => reader === name) && silent.length === 0) return rated("not ready", NO_READER);
    if (quorum.established && !quorum.quorate) return rated("not ready", NO_QUORUM);
    if (devices.length === 0) return silent.length > 0 ? rated("unknown") : rated("not ready", NO_DEVICE);
    const misdirected = devices.filter(({ machine }) => machine === "other").map(({ id }) => `${id} ${OTHER_MACHINE}.`);
    const notes = [...misdirected, ...deviceNotes(devices, isOnline)];
    const readings = grouped.flatMap((device) => device.readings);
    if (misdirected.length > 0 || readings.every(({ isWrong }) => isWrong)) return rated("not ready", ...notes);
    if (readings.some(({ isWrong }) => isWrong)) return rated("at risk", ...notes);
    return rated(silent.length > 0 ? "unknown" : "ready", ...notes);
  });
}

function groupsOf({ readings }: DeviceStatus, isOnline: boolean): ReadingGroup[] {
  const groups = new Map<string, ReadingGroup>();
  for (const { from, power, problem, tookMs } of readings) {
    const result = power ?? "failed";
    const key = `${result} ${problem}`;
    const before = groups.get(key);
    groups.set(key, {
      result,
      isWrong: result !== "on" && (result !== "off" || isOnline),
      from: [...(before?.from ?? []), from],
      slowestMs: Math.max(before?.slowestMs ?? 0, tookMs),
      ...(problem === undefined ? {} : { problem }),
    });
  }
  return [...groups.values()];
}

/** Warnings about the devices of one node. */
export function deviceNotes(devices: readonly DeviceStatus[], isOnline: boolean): string[] {
  const notes = devices
    .filter((device) => isOnline && readsOff(device))
    .map(
      ({ id }) =>
        `${id} reads "off", but this node is on. If the node runs on another supply, as after a fence that failed halfway, switch this one on. Otherwise ${id} is WRONG: check its machine or outlet for the node (pcmk_host_map).`,
    );
  if (!devices.every(({ type }) => BMC_TYPES.test(type))) return notes;
  return [
    ...notes,
    "When this server loses all power, nothing can read that it is off. A device of another kind closes this gap.",
  ];
}
