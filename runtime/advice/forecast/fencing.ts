// Predicts whether the remaining nodes can fence a lost one: by the fencer's device selection, and by what the devices
// read just now.

import { propertiesOf } from "../../model/cib/properties.ts";
import { isConnected } from "../../model/cib/remote-nodes.ts";
import { UNFENCED_REMEDY } from "../../model/two-nodes.ts";
import { plural } from "../../model/values/wording.ts";
import { promiseByName, WATCHDOG } from "../../model/watchdog.ts";
import type { ApiResult, StatusReport } from "../../protocol/control/schema.ts";
import { distrustByText } from "../../protocol/older-texts.ts";
import { rateReading } from "../../protocol/peer/power-status.ts";
import { sharedPlugs, usableLevels } from "../../services/fence-coverage.ts";
import { mayCall } from "../../services/fencer/callers.ts";
import { type FenceDevice, readDevices, readStoppedDevices } from "../../services/fencer/devices.ts";
import { formatLostKey, mustReadOn } from "../../services/fencer/storage-fencing.ts";
import { formatDistrust } from "../../services/fencer/trust.ts";
import { fenceRisks } from "./fence-risks.ts";
import { type LostNode, membersOf, type NamedNode, type QuorumInput, type Survivors } from "./survivors.ts";
import type { FencingCode, FencingOutlook, Remark } from "./types.ts";

export interface FenceInput extends QuorumInput {
  /** The power states that the members have just read through the devices. If absent, only the configuration counts. */
  readonly board?: ApiResult<"fencing"> | undefined;
}

export interface FenceProspect {
  readonly outlook: FencingOutlook;
  /** The level that would succeed. */
  readonly level: readonly FenceDevice[];
  readonly warnings: readonly Remark[];
  /** The weaknesses of the configuration (fence-risks.ts), which no reading shows. */
  readonly risks: readonly Remark[];
  /** What the fence depends on, but could not be verified. */
  readonly doubts: readonly Remark[];
}

export function fenceProspect(input: FenceInput, target: LostNode, survivors: Survivors): FenceProspect {
  const host = target.remote?.host;
  if (host !== undefined) return withoutDevices("ready", `${target.name} is fenced by stopping ${host}.`);

  const { fencingEnabled, unfenced, noQuorumPolicy } = propertiesOf(input.report.cib, input.moment);
  if (unfenced && !survivors.needsFence)
    return withoutDevices("disabled", `In the unfenced mode, ${target.name} is assumed to be off.`);
  if (!fencingEnabled) return withoutFencing(target.name, survivors);

  const prospect = deviceProspect(input, target, survivors);
  const mayFence = survivors.standing.quorate || noQuorumPolicy === "ignore";
  if (mayFence || prospect.outlook.code !== "ready") return prospect;
  return withoutDevices("no-quorum", `If ${target.name} fails, the other nodes have no quorum, and may not fence it.`);
}

/** Whether the devices would do it, if the survivors were to call them. */
export function deviceProspect(input: FenceInput, target: LostNode, survivors: Survivors): FenceProspect {
  const { report, moment } = input;
  const { cib } = report;
  if (survivors.nodes.length === 0) return withoutDevices("no-caller", `No other node could fence ${target.name}.`);
  if (readDevices(cib, moment).length + readStoppedDevices(cib, moment).length === 0)
    return withoutDevices("no-device", 'There is no fence device. Add one with "systole fence-device create".');

  const callers = callersInOrder(survivors);
  const { levels, gap } = usableLevels(cib, moment, target.name, callers);
  if (gap !== undefined) return withoutDevices(gap.code, `${target.name} cannot be fenced. ${gap.text}`);

  // Each level is judged by its first caller. If all levels fail, the fencer may retry them from other members.
  const checkRound = (isRetry: boolean) =>
    levels.map((level) => level.map((device) => checkDevice(input, device, target, callers, isRetry)));
  const firstRound = checkRound(false);
  const allFail = firstRound.every((level) => level.some(({ failure }) => failure !== undefined));
  const checks = allFail ? checkRound(true) : firstRound;

  const failures = checks.map((level) => level.find(({ failure }) => failure !== undefined)?.failure);
  const at = failures.indexOf(undefined);
  const level = levels[at];
  if (level === undefined)
    return withoutDevices("device-failing", `${target.name} cannot be fenced. ${failures.join(" ")}`);

  const workingLevels = levels.filter((_, index) => failures[index] === undefined);
  const devices = level.map(({ id }) => id);
  const how = level.every(({ type }) => type === WATCHDOG)
    ? "its watchdog"
    : `the ${plural(devices.length, "device")} ${devices.join(" and ")}`;
  const skipped = failures.slice(0, at).map((failure) => ({
    code: "level-failing",
    text: `${failure} The fence takes longer, because it falls back to a later level.`,
  }));
  return {
    outlook: { code: "ready", text: `${target.name} can be fenced by ${how}.`, devices },
    level,
    warnings: [...skipped, ...(checks[at] ?? []).flatMap(({ warning }) => warning ?? [])],
    risks: fenceRisks(input, target, workingLevels),
    doubts: (checks[at] ?? []).flatMap(({ doubt }) => doubt ?? []),
  };
}

/**
 * Whether the device must read "on" for the target: the target is a member or a connected remote node. A storage device
 * is an exception, because it reads "off" until the node is unfenced.
 */
export function mustBeOn({ report }: FenceInput, device: string, target: LostNode): boolean {
  const { id, name } = target;
  const runs = id === undefined ? isConnected(report.cib, name) : membersOf(report).some((member) => member.id === id);
  return runs && mustReadOn(report.cib, device, id ?? name);
}

function withoutDevices(code: FencingCode, text: string): FenceProspect {
  return { outlook: { code, text, devices: [] }, level: [], warnings: [], risks: [], doubts: [] };
}

function withoutFencing(target: string, { needsFence, standing }: Survivors): FenceProspect {
  if (needsFence && standing.quorate) {
    const text = `Fencing is disabled, and the other nodes have no majority without ${target}. They start nothing until you run "systole fence confirm ${target}". ${UNFENCED_REMEDY}`;
    return withoutDevices("disabled", text);
  }
  const text =
    "Fencing is disabled. If a node only hangs or is partitioned, its services can run twice and destroy their data. Add a fence device, and set stonith-enabled to true.";
  const warnings = standing.quorate ? [{ code: "fencing-disabled", text }] : [];
  return { ...withoutDevices("disabled", `Fencing is disabled, so ${target} is assumed to be off.`), warnings };
}

/** The names of the survivors, with the coordinator first: it calls a device itself if it may. */
function callersInOrder({ nodes, standing }: Survivors): string[] {
  const rank = ({ id }: NamedNode): number => (id === standing.coordinator ? 0 : 1);
  return nodes.toSorted((one, other) => rank(one) - rank(other)).map(({ name }) => name);
}

/** Whether a storage device reads "off" for a member that was unfenced. */
function isCutOff({ report, board }: FenceInput, device: string, node: string | undefined): boolean {
  const member = membersOf(report).find(({ name }) => name === node);
  if (member === undefined || !mustReadOn(report.cib, device, member.id)) return false;

  const status = board?.nodes.find(({ name }) => name === node)?.devices.find(({ id }) => id === device);
  return status?.readings.some(({ power }) => power === "off") === true;
}

/** Why a node's fencer distrusts the device, if it does: the device has reported a running node as off. */
function distrustOf(
  { distrustedDevices, fencingProblems = [] }: Pick<StatusReport, "distrustedDevices" | "fencingProblems">,
  id: string,
): string | undefined {
  if (distrustedDevices === undefined) return distrustByText(fencingProblems, id);
  const found = distrustedDevices.find(({ device }) => device === id);
  return found && formatDistrust(found);
}

/**
 * Judges one device by the power readings of its caller, the node that would use it for the fence. That is the first of
 * `callers` that may call it. With `isRetry`, a caller whose reading has not failed is preferred.
 *
 * A `failure` rules out the device's fencing level. A `doubt` makes the verdict `unknown`, and a `warning` does not
 * change it. An empty result means that the device works.
 */
function checkDevice(
  input: FenceInput,
  device: FenceDevice,
  target: LostNode,
  callers: readonly string[],
  isRetry: boolean,
): { readonly failure?: string; readonly warning?: Remark; readonly doubt?: Remark } {
  const { report, board, observations = [] } = input;
  const { id } = device;

  const [distrust] = [report, ...observations].flatMap((source) => distrustOf(source, id) ?? []);
  if (distrust !== undefined) return { failure: distrust };

  // A watchdog without a shared disk has no reading to judge.
  if (device.type === WATCHDOG && promiseByName(report.cib, target.name)?.disk === undefined) return {};
  if (board === undefined) return { doubt: { code: "device-unread", text: `${id} was not read.` } };

  const status = board.nodes.find(({ name }) => name === target.name)?.devices.find((entry) => entry.id === id);
  if (status?.machine === "other")
    return { failure: `${id} would switch another machine. Correct its pcmk_host_map, or its address.` };

  const isOn = mustBeOn(input, id, target);
  const readings = (status?.readings ?? [])
    .map((reading) => ({ ...reading, rating: rateReading(reading, isOn) }))
    .filter(({ rating }) => rating !== "skipped");

  const eligible = callers.filter((name) => mayCall(name, device, target.name, "off"));
  const ratingOf = (name: string) =>
    device.cutsOff && isCutOff(input, id, name) ? "fails" : readings.find(({ from }) => from === name)?.rating;
  const substitute = isRetry ? eligible.find((name) => (ratingOf(name) ?? "fails") !== "fails") : undefined;
  const caller = substitute ?? eligible[0];

  const ofCaller = readings.find(({ from }) => from === caller);
  if (ofCaller?.rating === "wrongly-off" && device.cutsOff) return { failure: formatLostKey(id, target.name) };
  if (ofCaller?.rating === "wrongly-off")
    return { failure: `${id} reads "off" although ${target.name} runs. Check its pcmk_host_map.` };
  if (device.cutsOff && isCutOff(input, id, caller))
    return { failure: `${caller} has lost its own registration with ${id}, so it cannot cut off another node.` };
  if (ofCaller?.rating === "fails") {
    const problem = (ofCaller.problem ?? "it does not know the power state").replace(/\.$/, "");
    return { failure: `${id} fails from ${caller}: ${problem}.` };
  }
  if (ofCaller === undefined) {
    const text = `${id} was not read from ${caller}, so it is unknown whether it works. "systole fencing" reads it.`;
    return { warning: { code: "device-unread", text }, doubt: { code: "device-unread", text } };
  }

  // A device with one plug for several nodes reads "on" for each, but switches the right machine for at most one.
  const [shared] = sharedPlugs(
    report.cib,
    input.moment,
    report.nodes.map(({ name }) => name),
    [device],
  );
  if (shared !== undefined) return { doubt: { code: "plug-shared", text: shared } };

  const names = eligible.filter((name) => (ratingOf(name) ?? "works") !== "works");
  if (names.length === 0) return {};
  const text = `${id} works from ${caller}, but fails from ${names.join(", ")}. "systole fencing" says why.`;
  return { warning: { code: "device-partly-failing", text } };
}
