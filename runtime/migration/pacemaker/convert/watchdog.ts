// Converts fencing by the daemon sbd, with or without a disk, to Systole's device `watchdog`.

import { childrenNamed, type Element, element, withAttributes, withChildren } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { type Properties, propertyNames } from "../../../model/cib/properties.ts";
import { type ConfiguredResource, fenceDevicesOf, isDisabled, readParameters } from "../../../model/cib/resources.ts";
import { RESOURCES } from "../../../model/cib/sections.ts";
import { freshId, idMaker, plan } from "../../../model/edits/plan.ts";
import { isNegative } from "../../../model/values/duration.ts";
import { IMPLICIT_WATCHDOG, PACEMAKER_WATCHDOG, WATCHDOG, watchdogUse } from "../../../model/watchdog.ts";
import { SHORT_TIMEOUT, shortfallOf, type WatchdogTiming } from "../../../model/watchdog-timeout.ts";
import { diskList } from "../source/sbd.ts";
import { blocking, type Choices, difference, note, type SbdSettings } from "../types.ts";
import type { Draft } from "./draft.ts";

export const WATCHDOG_TIMEOUT = "stonith-watchdog-timeout";

/** The fence agents that send messages through sbd's disks, each with the name of its parameter for the disks. */
const DISK_PARAMETERS: ReadonlyMap<string, string> = new Map([
  ["fence_sbd", "devices"],
  ["external/sbd", "sbd_device"],
]);
/** The parameters that the new device keeps. All others belong to the agent that is replaced. */
const KEPT_PARAMETERS = ["pcmk_host_list", "pcmk_delay_base", "pcmk_delay_max"];

export function isSbdDevice({ name, attributes: { class: agentClass, type = "" } }: Element): boolean {
  return name === "primitive" && agentClass === "stonith" && (DISK_PARAMETERS.has(type) || type === PACEMAKER_WATCHDOG);
}

/** The text of a property, under whichever of its names it is set. */
export function propertyText({ values }: Properties, name: string): string | undefined {
  return propertyNames(name).flatMap((alias) => values.get(alias) ?? [])[0];
}

/**
 * Pacemaker's timeout for diskless fencing, or 0 without that. A negative value of the property stands for twice the
 * watchdog's timeout. Source: Pacemaker Explained.
 */
function disklessTimeoutMs(properties: Properties, sbd: SbdSettings): number {
  const isDerived = isNegative(propertyText(properties, WATCHDOG_TIMEOUT));
  return isDerived ? 2 * sbd.watchdogTimeoutMs : properties.watchdogTimeoutMs;
}

function parametersOf(draft: Draft, device: ConfiguredResource): ReadonlyMap<string, string> {
  return readParameters(device, configurationAt(draft.cib, draft.moment).input);
}

function disksOf(draft: Draft, device: ConfiguredResource, sbd: SbdSettings): readonly string[] {
  const parameter = DISK_PARAMETERS.get(device.config.attributes["type"] ?? "");
  if (parameter === undefined) return [];
  const own = diskList(parametersOf(draft, device).get(parameter));
  return own.length > 0 ? own : sbd.disks;
}

/**
 * Turns an sbd device into a watchdog device. It keeps its id, so that constraints and fencing levels still name it.
 */
function replaceDevice(draft: Draft, device: ConfiguredResource, disk: string | undefined): void {
  const newId = idMaker(draft.cib);
  const kept = [...parametersOf(draft, device)].filter(([name]) => KEPT_PARAMETERS.includes(name));
  const pairs = [...(disk === undefined ? [] : [["disk", disk]]), ...kept].map(([name, value]) =>
    element("nvpair", { id: newId(`${device.id}-${name}`), name, value }),
  );
  const set = element("instance_attributes", { id: newId(`${device.id}-parameters`) }, pairs);

  draft.rewrite((part) => {
    if (!isSbdDevice(part) || part.attributes["id"] !== device.id) return part;
    const others = part.children.filter((child) => !childrenNamed(part, "instance_attributes").includes(child));
    return withChildren(withAttributes(part, { type: WATCHDOG }), pairs.length > 0 ? [set, ...others] : others);
  });
}

function replaceSbdDevices(draft: Draft, sbd: SbdSettings): void {
  const devices = fenceDevicesOf(configurationAt(draft.cib, draft.moment)).filter(({ config }) => isSbdDevice(config));
  const withDisks = devices.filter(({ config }) => config.attributes["type"] !== PACEMAKER_WATCHDOG);
  const lists = withDisks.filter((device) => !isDisabled(device)).map((device) => disksOf(draft, device, sbd));
  // Systole uses one disk: the first that all enabled devices have in common.
  const [disk, ...others] = (lists[0] ?? []).filter((candidate) => lists.every((list) => list.includes(candidate)));

  if (lists.length > 0 && disk === undefined) {
    const ids = withDisks.map(({ id }) => id).join(", ");
    draft.report(blocking("sbd-disk-unknown", `No disk is known that all of ${ids} use. Name it in their parameters.`));
  }
  if (others.length > 0) {
    const text = `Systole uses one disk, ${disk}, and not ${others.join(", ")}. While that disk cannot be read, no node can be fenced through it.`;
    draft.report(difference("sbd-one-disk", text));
  }
  for (const device of devices) {
    replaceDevice(draft, device, disk ?? disksOf(draft, device, sbd)[0]);
    const through = disk === undefined ? "" : `, with the disk ${disk}`;
    const text = `The fence device ${device.id} (${device.config.attributes["type"]}) becomes a device watchdog${through}.`;
    draft.report(note("sbd-device", text));
  }
}

function addDevice(draft: Draft): void {
  const id = freshId(draft.cib, IMPLICIT_WATCHDOG);
  const device = element("primitive", { id, class: "stonith", type: WATCHDOG });
  draft.edit(plan([{ edit: "put", parent: RESOURCES, element: device }], ""));
  draft.report(note("watchdog-device", `The new fence device ${id} stands for the watchdogs of all nodes.`));
}

function convertTimeout(draft: Draft, fromMs: number, timing: WatchdogTiming): void {
  const shortfall = shortfallOf(fromMs, timing);
  const seconds = shortfall?.neededSeconds ?? Math.ceil(fromMs / 1_000);
  if (shortfall !== undefined || fromMs !== draft.properties.watchdogTimeoutMs)
    draft.setProperty(WATCHDOG_TIMEOUT, `${seconds}s`);

  const text = `A lost node counts as reset by its watchdog after ${seconds} s.`;
  const why = `${shortfall?.cause}, so it is raised. A shorter --detection-timeout allows less.`;
  draft.report(shortfall === undefined ? note(SHORT_TIMEOUT, text) : difference(SHORT_TIMEOUT, `${text} ${why}`));
}

/** Returns this node's watchdog device if the converted cluster fences by watchdog. */
export function convertWatchdog(
  draft: Draft,
  sbd: SbdSettings,
  choices: Choices,
  timing: WatchdogTiming,
): string | undefined {
  const disklessMs = disklessTimeoutMs(draft.properties, sbd);
  // Pacemaker maintains this property while sbd runs. Under Systole, nothing would keep it up to date.
  draft.setProperty("have-watchdog", undefined);
  if (choices.watchdog !== undefined) draft.setProperty("stonith-enabled", "true");
  replaceSbdDevices(draft, sbd);

  const hasDevice = fenceDevicesOf(configurationAt(draft.cib, draft.moment)).some(
    ({ config }) => config.attributes["type"] === WATCHDOG,
  );
  if (draft.properties.fencingEnabled && !hasDevice && (disklessMs > 0 || choices.watchdog !== undefined))
    addDevice(draft);

  const use = watchdogUse(draft.cib, draft.moment);
  if (use === undefined) {
    const text = "sbd runs, but the cluster does not fence by it. Without sbd, nothing resets a node that hangs.";
    if (sbd.isRunning) draft.report(difference("sbd-unused", `${text} --watchdog DEVICE enables watchdog fencing.`));
    return undefined;
  }
  convertTimeout(draft, disklessMs || use.totalMs, timing);

  const device = choices.watchdog ?? sbd.watchdogDevice;
  draft.report(note("watchdog", `Systole feeds ${device} itself. The daemon sbd must stay disabled.`));
  return device;
}

/** Checks that the watchdog and the shared disk exist. Neither is opened: that would arm the watchdog. */
export function checkDevices(draft: Draft, watchdog: string, hasFile: (path: string) => boolean): void {
  if (watchdog === "/dev/null" || !hasFile(watchdog)) {
    const text = `This machine has no watchdog at ${watchdog}. Load a driver such as softdog, and name its device with --watchdog.`;
    draft.report(blocking("watchdog-missing", text));
  }
  const disk = watchdogUse(draft.cib, draft.moment)?.disk;
  if (disk !== undefined && !hasFile(disk))
    draft.report(blocking("sbd-disk-missing", `This machine does not have the disk ${disk}. Attach it to each node.`));
}
