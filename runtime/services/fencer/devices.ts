// Reads fence devices, their pcmk_* parameters and the fencing topology from the CIB (Pacemaker Explained, "Fencing").

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { append } from "../../kernel/objects.ts";
import { type Configuration, configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
import { parametersByNode, permanentAttributes } from "../../model/cib/node-attributes.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { type ConfiguredResource, fenceDevicesOf, isDisabled, readParameters } from "../../model/cib/resources.ts";
import { staysOff } from "../../model/fence-agents.ts";
import { topologiesFor } from "../../model/fencing-topology.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { traitsOf } from "../../model/plugins/traits.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { readHostMap } from "../../model/values/host-map.ts";
import { parseScore } from "../../model/values/score.ts";
import { compareText, sameText } from "../../model/values/text.ts";
import { IMPLICIT_WATCHDOG, longestWaitMs, PACEMAKER_WATCHDOG, WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import type { OffTiming } from "../calls.ts";
import type { FenceDevice } from "./device.ts";
import type { FenceAction } from "./types.ts";

export type { FenceDevice } from "./device.ts";
export type { FenceAction } from "./types.ts";

/** Default of pcmk_off_retries and the like. */
export const DEFAULT_ATTEMPTS = 2;
export const MAX_ATTEMPTS = 20;

/** Time in which most devices cut the power. */
export const USUAL_SWITCH_MS = 4_000;

/** `provides=unfencing` marks a storage fencing device. Fence agents also get it as a parameter. */
export const PROVIDES = "provides";
export const UNFENCING = "unfencing";

/** A fencing level: all its devices must succeed. */
export interface FenceLevel {
  readonly index: number;
  readonly devices: readonly string[];
}

/** The enabled devices, by priority, then power before storage fencing, then id. */
export function readDevices(cib: Element, moment: Moment = lastWritten(cib)): FenceDevice[] {
  const configuration = configurationAt(cib, moment);
  const bans = readBans(configuration.element);
  const devices = fenceDevicesOf(configuration)
    .filter((resource) => !isDisabled(resource))
    .map((resource) => readDevice(cib, moment, resource, bans.get(resource.id) ?? []));
  return withWatchdogs(devices, cib, moment).sort(
    (a, b) => b.priority - a.priority || Number(a.cutsOff) - Number(b.cutsOff) || compareText(a.id, b.id),
  );
}

export function readStoppedDevices(cib: Element, moment: Moment = lastWritten(cib)): FenceDevice[] {
  const stopped = fenceDevicesOf(configurationAt(cib, moment)).filter((resource) => isDisabled(resource));
  return stopped.map((resource) => readDevice(cib, moment, resource, []));
}

function readDevice(
  cib: Element,
  moment: Moment,
  resource: ConfiguredResource,
  bannedFrom: readonly string[],
): FenceDevice {
  const { type = "" } = resource.config.attributes;
  const cutsOff = providesUnfencing(resource);
  const shaped = (values: ReadonlyMap<string, string>) => {
    const settings = Object.fromEntries(values);
    return {
      settings,
      parameters: { ...ownParameters(type, settings), ...(cutsOff ? { [PROVIDES]: UNFENCING } : {}) },
    };
  };
  const common = shaped(readParameters(resource, configurationAt(cib, moment).input));
  const priority = parseScore(common.settings["priority"] ?? "0") ?? 0;
  const switchMs =
    durationMs(common.settings["pcmk_switch_time"]) ?? parseIntervalMs(traitsOf(`stonith:${type}`, cib).switchTime);
  const timing = switchMs > USUAL_SWITCH_MS ? { slowSwitchMs: switchMs } : {};

  const device = { id: resource.id, type, ...common, ...timing, priority, bannedFrom, cutsOff };
  const byNode = parametersByNode(cib, moment, resource);
  if (byNode === undefined) return device;
  return { ...device, byNode: new Map([...byNode].map(([name, values]) => [name, shaped(values)])) };
}

export function providesUnfencing({ config, meta }: ConfiguredResource): boolean {
  return config.attributes["type"]?.startsWith("systole:") !== true && sameText(meta.get(PROVIDES), UNFENCING);
}

/** The device with the parameters that apply on the calling node. */
export function deviceOn(device: FenceDevice, caller: string): FenceDevice {
  const own = device.byNode?.get(caller);
  return own === undefined ? device : { ...device, ...own };
}

/** Removes the fencer's own parameters, which the strict schemas of native devices would refuse. */
export function ownParameters(
  type: string,
  settings: Readonly<Record<string, string>>,
): Readonly<Record<string, string>> {
  if (!type.startsWith("systole:")) {
    // The plugin host would mistake this parameter for the meta attribute `provides`.
    const { [PROVIDES]: _provides, ...others } = settings;
    return others;
  }
  return Object.fromEntries(
    Object.entries(settings).filter(([name]) => !name.startsWith("pcmk_") && name !== "priority"),
  );
}

/**
 * The nodes that may not call each device, by device id. Only a plain -INFINITY location bans a node. A location with
 * rules merely chooses where the device is monitored.
 */
function readBans(configuration: Element | undefined): Map<string, string[]> {
  const names = childrenNamed(childNamed(configuration, "nodes"), "node").map((node) => node.attributes["uname"] ?? "");
  const bans = new Map<string, string[]>();
  for (const location of childrenNamed(childNamed(configuration, "constraints"), "rsc_location")) {
    const { rsc, node, score } = location.attributes;
    if (rsc === undefined || node === undefined || parseScore(score ?? "0") !== parseScore("-INFINITY")) continue;
    // Node names in constraints are case-insensitive.
    const name = names.find((known) => sameText(known, node)) ?? node;
    append(bans, rsc, name);
  }
  return bans;
}

/** Whether the device covers the target, according to pcmk_host_list, pcmk_host_map and pcmk_host_check. */
export function canFence(device: Pick<FenceDevice, "settings">, target: string): boolean {
  const list = splitList(device.settings["pcmk_host_list"]);
  const written = device.settings["pcmk_host_map"] ?? "";
  const map = readHostMap(written);
  const name = target.toLowerCase();
  // An ambiguous mapping could power off another node.
  if (map.doubtful.has(name)) return false;

  const isListed = map.plugs.has(name) || list.some((listed) => sameText(listed, target));
  const hasList = list.length > 0 || written.trim() !== "";
  const check = device.settings["pcmk_host_check"] ?? (hasList ? "static-list" : "none");
  if (check === "none") return true;
  // A dynamic list is checked by trying: the device cannot report an unknown node as off.
  return check === "static-list" || hasList ? isListed : true;
}

/** Whether the device covers the target with the parameters of at least one calling node. */
export function serves(device: FenceDevice, target: string): boolean {
  const variants = [...(device.byNode?.values() ?? [])];
  return (variants.length === 0 ? [device] : variants).some((own) => canFence(own, target));
}

/** The device's own name for the target. */
export function targetName(device: Pick<FenceDevice, "settings">, target: string): string {
  return readHostMap(device.settings["pcmk_host_map"] ?? "").plugs.get(target.toLowerCase()) ?? target;
}

function splitList(text: string | undefined): string[] {
  return (text ?? "").split(/[\s,;]+/).filter((word) => word !== "");
}

/**
 * True if the fence ends with a power-on. Honours pcmk_reboot_action, pcmk_off_action and, like Pacemaker, the legacy
 * `action=off`.
 */
export function switchesOnAgain({ type, settings, cutsOff }: FenceDevice, action: FenceAction): boolean {
  // A cut-off node unfences itself after its reboot, and a reset node starts by itself.
  if (cutsOff || type === WATCHDOG || staysOff(type, settings)) return false;
  const legacy = isFenceAgent(type) && sameText(settings["action"], "off") ? "off" : undefined;
  const mapped = (settings[`pcmk_${action}_action`] ?? legacy)?.toLowerCase();
  return mapped === "reboot" || (action === "reboot" && mapped !== "off" && mapped !== "on");
}

/** The settle time and minimum off time: those that the device declares, unless its resource overrides them. */
export function offTiming(device: FenceDevice, declared: OffTiming | undefined): OffTiming {
  return {
    settleMs: durationMs(device.settings["pcmk_settle_time"]) ?? declared?.settleMs ?? 0,
    minOffMs: durationMs(device.settings["pcmk_min_off_time"]) ?? declared?.minOffMs ?? 0,
  };
}

/** Parses a duration. Returns undefined if it is malformed, so that a typo does not turn a settle time into 0. */
function durationMs(text: string | undefined): number | undefined {
  const ms = parseIntervalMs(text);
  return ms > 0 || /^\s*0+\s*[a-z]*\s*$/i.test(text ?? "") ? ms : undefined;
}

export function powerOnTimeoutMs(device: FenceDevice, stonithTimeoutMs: number): number {
  return deviceTimeoutMs(device, "on", deviceTimeoutMs(device, "reboot", stonithTimeoutMs));
}

/** The number of attempts for the power-on of a reboot. Without pcmk_on_retries, only the timeout limits them. */
export function powerOnAttempts(device: FenceDevice): number {
  const isLimited = device.settings["pcmk_on_retries"] !== undefined;
  return isLimited ? deviceAttempts(device, "on", true) : Number.POSITIVE_INFINITY;
}

/**
 * The time that a device gets for an action, including retries and read-back. The default is long enough for each
 * attempt of a slow device to take effect.
 */
export function deviceTimeoutMs(device: FenceDevice, action: FenceAction, stonithTimeoutMs: number): number {
  const configured = parseIntervalMs(device.settings[`pcmk_${action}_timeout`]);
  return configured > 0 ? configured : Math.max(stonithTimeoutMs, DEFAULT_ATTEMPTS * (device.slowSwitchMs ?? 0));
}

/** The number of attempts for an action (pcmk_*_retries). Unless the level is the last to try, the default is one. */
export function deviceAttempts(device: FenceDevice, action: FenceAction, isLast: boolean): number {
  const preset = isLast ? DEFAULT_ATTEMPTS : 1;
  const configured = Number(device.settings[`pcmk_${action}_retries`] ?? preset);
  return Number.isInteger(configured) && configured > 0 ? Math.min(configured, MAX_ATTEMPTS) : preset;
}

/**
 * Concurrent actions per device. Fence agents default to 1 as in Pacemaker, because many devices allow only one login.
 */
export function deviceActionLimit({ settings, type }: Pick<FenceDevice, "settings" | "type">): number {
  const configured = Number(settings["pcmk_action_limit"] ?? Number.NaN);
  if (Number.isInteger(configured) && configured !== 0) return configured < 0 ? Number.POSITIVE_INFINITY : configured;
  return type.startsWith("systole:") ? Number.POSITIVE_INFINITY : 1;
}

/** The delay that decides a fence race (pcmk_delay_base, pcmk_delay_max). */
export function deviceDelayMs(device: FenceDevice, target: string, random: () => number): number {
  const baseMs = parseIntervalMs(delayBaseFor(device.settings["pcmk_delay_base"], target));
  const maxMs = parseIntervalMs(device.settings["pcmk_delay_max"]);
  return maxMs > baseMs ? Math.floor(baseMs + random() * (maxMs - baseMs)) : baseMs;
}

/** The target's entry in pcmk_delay_base, which is either "5s" for all nodes, or "node1:0s;node2:10s". */
function delayBaseFor(text: string | undefined, target: string): string | undefined {
  if (text === undefined || !text.includes(":")) return text;
  for (const entry of text.split(/[\s;]+/)) {
    const colon = entry.indexOf(":");
    if (colon > 0 && sameText(entry.slice(0, colon), target)) return entry.slice(colon + 1);
  }
  return undefined;
}

/** The target's fencing levels in order; empty if it has no topology. */
export function readLevels(cib: Element, target: string, moment: Moment = lastWritten(cib)): FenceLevel[] {
  const levels = new Map<number, string[]>();
  for (const level of topologyFor(configurationAt(cib, moment), target)) {
    const index = Number(level.attributes["index"]);
    if (!Number.isInteger(index) || index < 1) continue;
    const devices = (level.attributes["devices"] ?? "").split(",").map((device) => device.trim());
    levels.set(index, [...(levels.get(index) ?? []), ...devices.filter((device) => device !== "")]);
  }
  return [...levels].sort(([a], [b]) => a - b).map(([index, devices]) => ({ index, devices }));
}

function topologyFor(configuration: Configuration, target: string): readonly Element[] {
  const levels = childrenNamed(childNamed(configuration.element, "fencing-topology"), "fencing-level");
  return topologiesFor(levels, target, Object.fromEntries(permanentAttributes(configuration, target)))[0] ?? [];
}

/** A fingerprint of the devices, the topology and the stonith-* properties. */
export function fenceSetup(cib: Element): string {
  const configuration = configurationAt(cib, lastWritten(cib));
  const properties = [...propertiesIn(configuration).values].filter(([name]) => /^(stonith|fencing)-/.test(name));
  const devices = readDevices(cib).map((device) => ({ ...device, byNode: [...(device.byNode ?? [])] }));
  return JSON.stringify([devices, childNamed(configuration.element, "fencing-topology") ?? null, properties]);
}

/**
 * The timeout of a watchdog fence, as a multiple of the longest wait. It allows for new views, which restart the wait.
 */
const WATCHDOG_TIMEOUT_FACTOR = 4;

/**
 * Presents watchdog self-fencing as a fence device that any node may call. As in Pacemaker, the property
 * stonith-watchdog-timeout alone enables it: without a watchdog resource, an implicit device is added.
 */
function withWatchdogs(devices: readonly FenceDevice[], cib: Element, moment: Moment): FenceDevice[] {
  const use = watchdogUse(cib, moment);
  if (use === undefined) return [...devices];

  const timeout = `${WATCHDOG_TIMEOUT_FACTOR * longestWaitMs(cib, use)}ms`;
  const waits = {
    pcmk_off_timeout: timeout,
    pcmk_reboot_timeout: timeout,
    pcmk_off_retries: "1",
    pcmk_reboot_retries: "1",
  };

  const nothing = { parameters: {}, settings: {}, priority: 0, bannedFrom: [], cutsOff: false };
  const implicit = { id: IMPLICIT_WATCHDOG, type: WATCHDOG, ...nothing };
  const named = devices.map((one) =>
    one.type === PACEMAKER_WATCHDOG ? { ...one, type: WATCHDOG, parameters: {} } : one,
  );
  const all: readonly FenceDevice[] = named.some(({ type }) => type === WATCHDOG) ? named : [...named, implicit];

  return all.map((device) => {
    if (device.type !== WATCHDOG) return device;
    const { byNode: _byNode, ...common } = device;
    return { ...common, settings: { ...waits, ...device.settings }, bannedFrom: [] };
  });
}
