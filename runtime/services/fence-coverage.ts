// Finds the nodes that no device can fence, even with all other nodes online. It uses the fencer's own device
// selection, so its result agrees with what the fencer would do.

import type { Element } from "../kernel/cib/element.ts";
import { type Configuration, configurationAt } from "../model/cib/configuration.ts";
import type { Moment } from "../model/cib/moment.ts";
import { propertiesIn } from "../model/cib/properties.ts";
import { remoteNodes, remoteNodesIn } from "../model/cib/remote-nodes.ts";
import { agentRefusal, PLUG_PARAMETERS, plugArgument, SBD_ADVICE } from "../model/fence-agents.ts";
import { isFenceAgent } from "../model/plugin-kinds.ts";
import type { FenceAdvice } from "../model/status/schema.ts";
import type { Steps } from "../model/steps.ts";
import { promiseByName, WATCHDOG, watchdogUse } from "../model/watchdog.ts";
import { mayCall } from "./fencer/callers.ts";
import { type FenceDevice, readDevices, readLevels, readStoppedDevices, serves } from "./fencer/devices.ts";
import { levelsFor } from "./fencer/fence.ts";

/** By node name. */
type Gaps = ReadonlyMap<string, FenceGap>;

/** Caches the result of `unfenceableNodes`, with the member names for which it was computed. */
const known = new WeakMap<Configuration, { readonly nodes: string; readonly gaps: Gaps }>();

/** The members, and the remote nodes that a device must fence. A guest is fenced through its host. */
export function fenceTargets(cib: Element, moment: Moment, members: readonly string[]): string[] {
  const remotes = [...remoteNodesIn(configurationAt(cib, moment)).values()];
  return [...members, ...remotes.filter(({ kind }) => kind === "remote").map(({ name }) => name)];
}

/**
 * The nodes that cannot be fenced, among the members `nodes` and the remote nodes. Empty if fencing is disabled. The
 * only member of a cluster needs no fencing.
 */
export function* unfenceableNodes(cib: Element, moment: Moment, nodes: readonly string[]): Steps<Gaps> {
  const configuration = configurationAt(cib, moment);
  const gaps = new Map<string, FenceGap>();
  if (!propertiesIn(configuration).fencingEnabled) return gaps;
  const before = known.get(configuration);
  if (before?.nodes === nodes.join(" ")) return before.gaps;
  for (const target of fenceTargets(cib, moment, nodes.length < 2 ? [] : nodes)) {
    const { gap } = usableLevels(cib, moment, target, nodes);
    if (gap !== undefined) gaps.set(target, gap);
    yield;
  }
  // Do not cache if a device's parameters have rules: those may depend on transient attributes.
  if (readDevices(cib, moment).every(({ byNode }) => byNode === undefined)) {
    known.set(configuration, { nodes: nodes.join(" "), gaps });
  }
  return gaps;
}

/** Why a node cannot be fenced. `text` says what to do. */
export interface FenceGap {
  readonly code: "no-caller" | "agent-refused" | "watchdog" | "level-incomplete" | "device-stopped" | "not-listed";
  readonly text: string;
  readonly advice: FenceAdvice;
}

function gapOf(code: FenceGap["code"], advice: FenceAdvice): FenceGap {
  return { code, text: `${advice.cause} ${advice.fix}`, advice };
}

/** The levels with which `callers` can fence the node, in the order of the fencer; or why there is none. */
export function usableLevels(
  cib: Element,
  moment: Moment,
  target: string,
  callers: readonly string[],
): { readonly levels: readonly (readonly FenceDevice[])[]; readonly gap?: FenceGap } {
  const obstacle = (device: FenceDevice): FenceGap | undefined => {
    if (!callers.some((name) => mayCall(name, device, target, "off"))) {
      const fix = "Check its location constraints and its pcmk_host_list.";
      return gapOf("no-caller", { cause: `No other node may use ${device.id}.`, fix });
    }
    if (device.type === WATCHDOG) return watchdogGap(cib, moment, target);
    return agentRefusal(device.type) === undefined ? undefined : gapOf("agent-refused", SBD_ADVICE);
  };
  const all = levelsFor(cib, target, (device) => serves(device, target), moment).map((level) =>
    level.map(({ device }) => device),
  );
  const obstacles = all.map((level) => level.map(obstacle).find((gap) => gap !== undefined));
  const levels = all.filter((_, at) => obstacles[at] === undefined);
  return levels.length > 0 ? { levels } : { levels, gap: obstacles[0] ?? missingLevel(cib, moment, target) };
}

function watchdogGap(cib: Element, moment: Moment, target: string): FenceGap | undefined {
  const isArmed = promiseByName(cib, target) !== undefined;
  const fix = remoteNodes(cib).has(target)
    ? "It arms one while it is connected. If it cannot, the event watchdog-unusable says why."
    : `"systole status" on ${target} says why.`;
  const unarmed = { cause: `${target} has no armed watchdog.`, fix };
  const advice = watchdogUse(cib, moment)?.objection ?? (isArmed ? undefined : unarmed);
  return advice && gapOf("watchdog", advice);
}

function missingLevel(cib: Element, moment: Moment, target: string): FenceGap {
  const inLevels = readLevels(cib, target, moment).flatMap(({ devices }) => devices);
  if (inLevels.length > 0) {
    const cause = `Each fencing level of ${target} has a device that is disabled or missing.`;
    const incomplete = gapOf("level-incomplete", { cause, fix: "Start the device, or correct the level." });
    return levelGap(cib, target, inLevels, moment) ?? incomplete;
  }

  const stopped = readStoppedDevices(cib, moment).find((device) => serves(device, target))?.id;
  if (stopped !== undefined) {
    const cause = `Its device ${stopped} is stopped.`;
    const command = `systole resource start ${stopped}`;
    const advice = { cause, fix: "Start it.", command };
    return { code: "device-stopped", text: `${cause} Start it with "${command}".`, advice };
  }

  const command = "systole fence-device create";
  const fix = `List ${target} in pcmk_host_list or pcmk_host_map of a running device, or add a device with "${command}".`;
  return { code: "not-listed", text: fix, advice: { cause: "No running fence device lists it.", fix, command } };
}

/** Warnings about fence agents that use one fixed plug for several nodes. `only` limits the check to these devices. */
export function sharedPlugs(cib: Element, moment: Moment, nodes: readonly string[], only?: FenceDevice[]): string[] {
  if (!propertiesIn(configurationAt(cib, moment)).fencingEnabled) return [];
  return (only ?? readDevices(cib, moment)).flatMap((device) => {
    const argument = isFenceAgent(device.type) ? plugArgument(device.settings, PLUG_PARAMETERS) : undefined;
    // With rules, each node may have a plug of its own.
    if (argument?.isFixed !== true || device.byNode !== undefined) return [];
    const served = fenceTargets(cib, moment, nodes).filter((node) => {
      if (!serves(device, node)) return false;
      const levels = readLevels(cib, node, moment);
      return levels.length === 0 || levels.some(({ devices }) => devices.includes(device.id));
    });
    if (served.length < 2) return [];
    return [`The fence device ${device.id}: ${formatSharedPlug(argument.name, served.join(" and "))}`];
  });
}

export function formatSharedPlug(parameter: string, nodes: string): string {
  return `${parameter} is set, so this device switches the same plug for ${nodes}: a fence can power off the wrong machine, while its target keeps running. Remove ${parameter} and give each node its plug in pcmk_host_map, or name the one node in pcmk_host_list.`;
}

/** Why a level with these devices cannot fence the node, if so. */
export function levelGap(cib: Element, target: string, ids: readonly string[], moment?: Moment): FenceGap | undefined {
  const devices = [...readDevices(cib, moment), ...readStoppedDevices(cib, moment)];
  const id = devices.find((device) => ids.includes(device.id) && !serves(device, target))?.id;
  if (id === undefined) return undefined;

  const cause = `The pcmk_host_list or pcmk_host_map of ${id} does not name ${target}, so a level with ${id} cannot fence it.`;
  return gapOf("level-incomplete", { cause, fix: "Use another device in the level, or list the node there." });
}
