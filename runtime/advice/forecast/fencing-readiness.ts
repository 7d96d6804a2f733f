// Rates each node for `systole fencing` and the console: whether the readiness assessment expects its fence to work,
// and which readings of the devices show that.

import { momentAt } from "../../model/cib/moment.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { localZone } from "../../os/time-zone.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import { rateReading } from "../../protocol/peer/power-status.ts";
import type { Observation } from "../../protocol/peer/readiness.ts";
import { areStorageDevices, formatLostKey } from "../../services/fencer/storage-fencing.ts";
import { deviceProspect, type FenceInput, fenceProspect, mustBeOn } from "./fencing.ts";
import { type LostNode, survivorsOf } from "./survivors.ts";
import type { Remark } from "./types.ts";

type FencingBoard = ApiResult<"fencing">;
type DeviceStatus = FencingBoard["nodes"][number]["devices"][number];

/** The nodes that got the same result from a device. */
export interface ReadingGroup {
  readonly result: "on" | "off" | "unknown" | "failed";
  /** The reading failed, was skipped or is inconclusive, or says "off" although the node runs. */
  readonly isWrong: boolean;
  /** Like `isWrong`, but false for a reading that was skipped. */
  readonly isFaulty: boolean;
  readonly from: readonly string[];
  readonly slowestMs: number;
  readonly problem?: string;
}

export interface NodeReadiness {
  readonly node: string;
  /** `at risk`: the fence would work, but not every device does from every node. `unknown`: a reading is missing. */
  readonly verdict: "ready" | "at risk" | "not ready" | "unknown";
  /** Every device works from every other member. Unlike the verdict, this holds without quorum too. */
  readonly isUsable: boolean;
  readonly devices: readonly (Omit<DeviceStatus, "readings"> & { readonly readings: readonly ReadingGroup[] })[];
  readonly notes: readonly string[];
}

export function readinessOf(
  board: FencingBoard,
  { standing, ...rest }: StatusReport,
  observations: readonly Observation[] = [],
): NodeReadiness[] {
  if (standing === undefined) {
    const notes = [`${rest.node.name} has not joined its cluster yet.`];
    return rest.nodes.map(({ name }) => ({ node: name, verdict: "unknown", isUsable: false, devices: [], notes }));
  }

  const input = { report: { ...rest, standing }, moment: momentAt(rest.epochMs, localZone), board, observations };
  return targetsOf(rest).map((node) => rateNode(input, node));
}

/** The risks of the fencing configuration, without reading a device. */
export function fencingRisksOf({ standing, ...rest }: StatusReport): Remark[] {
  if (standing === undefined) return [];

  const input = { report: { ...rest, standing }, moment: momentAt(rest.epochMs, localZone) };
  const risks = targetsOf(rest).flatMap((node) => fenceProspect(input, node, survivorsOf(input, node)).risks);
  return [...new Map(risks.map((risk) => [risk.text, risk])).values()];
}

function targetsOf({ nodes, cib }: Pick<StatusReport, "nodes" | "cib">): LostNode[] {
  const remotes = [...remoteNodes(cib).values()].filter(({ kind }) => kind === "remote");
  return [...nodes, ...remotes.map((remote) => ({ name: remote.name, remote }))];
}

/**
 * The verdict for one node is the first that applies:
 * - `not ready`: the devices would not fence it, or the other nodes would lack the quorum to do so.
 * - `at risk`: a reading has failed, says "off" for a running node, or is of another machine.
 * - `unknown`: a reading is missing, or the fence depends on something that was not verified.
 * - Else `ready`.
 */
function rateNode(input: FenceInput & { readonly board: FencingBoard }, node: LostNode): NodeReadiness {
  const { board } = input;
  const survivors = survivorsOf(input, node);
  const { outlook, risks, doubts } = deviceProspect(input, node, survivors);
  const read = board.nodes.find(({ name }) => name === node.name)?.devices ?? [];
  const ratingsOf = ({ id, readings }: DeviceStatus) =>
    readings.map((reading) => rateReading(reading, mustBeOn(input, id, node)));

  const ratings = new Set(read.flatMap(ratingsOf));
  const misdirected = read.filter(({ machine }) => machine === "other");
  const wronglyOff = read.filter((device) => ratingsOf(device).includes("wrongly-off"));
  const isFaulty = ratings.has("fails") || misdirected.length + wronglyOff.length > 0;
  const isPartial = doubts.length > 0 || ratings.has("skipped") || board.silent.some((name) => name !== node.name);
  const ofReadings = isFaulty ? "at risk" : isPartial ? "unknown" : "ready";
  const ofDevices = outlook.code === "ready" ? ofReadings : "not ready";

  // Devices are tested before fencing is enabled, so disabled fencing alone does not count against them.
  const fence = fenceProspect(input, node, survivors).outlook;
  const obstacles = [outlook, fence].filter(({ code }) => code !== "ready");
  const remarks = [...obstacles, ...risks].map(({ text }) => text);
  const offNotes = wronglyOff.map((device) =>
    areStorageDevices(input.report.cib, device.id) ? formatLostKey(device.id, node.name) : wronglyOffNote(device),
  );
  if (read.length === 0 && outlook.code === "ready") remarks.push("No other member has read its power state.");
  return {
    node: node.name,
    verdict: fence.code === "no-quorum" ? "not ready" : ofDevices,
    isUsable: ofDevices === "ready",
    devices: read.map((device) => ({ ...device, readings: groupsOf(device, mustBeOn(input, device.id, node)) })),
    notes: [...new Set([...remarks, ...misdirected.map(misdirectedNote), ...offNotes])],
  };
}

function groupsOf({ readings }: DeviceStatus, isOn: boolean): ReadingGroup[] {
  const groups = new Map<string, ReadingGroup>();
  for (const reading of readings) {
    const { from, power, problem, tookMs } = reading;
    const result = power ?? "failed";
    const key = `${result} ${problem}`;
    const before = groups.get(key);
    const rating = rateReading(reading, isOn);
    groups.set(key, {
      result,
      isWrong: rating !== "works",
      isFaulty: rating === "fails" || rating === "wrongly-off",
      from: [...(before?.from ?? []), from],
      slowestMs: Math.max(before?.slowestMs ?? 0, tookMs),
      ...(problem === undefined ? {} : { problem }),
    });
  }
  return [...groups.values()];
}

function misdirectedNote({ id }: DeviceStatus): string {
  return `${id} would switch ANOTHER MACHINE: its UUID is not that of this node. Correct pcmk_host_map, or the address.`;
}

function wronglyOffNote({ id }: DeviceStatus): string {
  return `${id} reads "off", but this node is on. If the node runs on another supply, as after a fence that failed halfway, switch this one on. Otherwise ${id} is WRONG: check its machine or outlet for the node (pcmk_host_map).`;
}
