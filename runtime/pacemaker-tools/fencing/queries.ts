// The commands of stonith_admin that read the fence history and the configured devices.

import { readFencingBoard } from "../../client/fencing.ts";
import { clockText, zonedText } from "../../formats/status/results.ts";
import { escapeXml } from "../../formats/xml.ts";
import { element } from "../../kernel/cib/element.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { counted } from "../../model/values/wording.ts";
import { momentNow } from "../../os/time-zone.ts";
import { rateReading } from "../../protocol/peer/power-status.ts";
import { fenceTargets } from "../../services/fence-coverage.ts";
import { readDevices, serves } from "../../services/fencer/devices.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { completedEpochMs, describeEvent, eventElement, fenceEvents, hasTarget } from "./events.ts";

export interface Output extends ToolContext {
  readonly isXml: boolean;
}

const countLine = (count: number, noun: string): string => `${counted(count, noun)} found\n`;

export function printList(output: Output, title: string, kind: "device" | "target", items: readonly string[]): void {
  if (!output.isXml) {
    output.print(`${items.map((item) => `${item}\n`).join("")}${countLine(items.length, `fence ${kind}`)}`);
    return;
  }
  const lines = items.map((item) => `  <item name="${kind}">${escapeXml(item)}</item>\n`);
  output.print(`<list name="${title}" count="${items.length}">\n${lines.join("")}</list>\n`);
}

async function eventsOf(context: ToolContext, node: string) {
  const { fencingHistory, cib } = await (await context.localNode()).report();
  return fenceEvents(fencingHistory, cib).filter((record) => hasTarget(record, node));
}

/** `last` is the latest successful event, and `time` only its time. */
export async function printHistory(output: Output, node: string, form: "all" | "last" | "time"): Promise<void> {
  const all = await eventsOf(output, node);
  const shown = form === "all" ? all : all.filter(({ state }) => state === "done").slice(0, 1);
  if (output.isXml) {
    const attributes = { name: "fencing history", count: `${shown.length}` };
    output.print(indentedXml(element("list", attributes, shown.map(eventElement))));
  } else if (form === "time") {
    for (const record of shown) output.print(`${Math.floor(completedEpochMs(record) / 1000)}\n`);
  } else {
    for (const record of shown) output.print(`${describeEvent(record, form === "all" ? all : undefined)}\n`);
    output.print(countLine(shown.length, "event"));
  }
}

export async function printLastFenced(output: Output, target: string, isId: boolean): Promise<void> {
  const { nodes } = await output.localNode();
  const isMemberId = isId && !remoteNodes(await output.cib.read()).has(target);
  const node = isMemberId ? nodes.find(({ id }) => `${id}` === target)?.name : target;
  const events = node === undefined ? [] : await eventsOf(output, node);
  const last = events.find(({ state, action }) => state === "done" && action !== "on");
  if (last === undefined) {
    if (!output.isXml) output.print(`Node ${target} has never been fenced\n`);
    return;
  }
  const epochMs = completedEpochMs(last);
  if (output.isXml) output.print(indentedXml(element("last-fenced", { target, when: zonedText(epochMs / 1000) })));
  else output.print(`Node ${target} last fenced at: ${clockText(epochMs / 1000)}\n`);
}

/** All enabled devices, or those for one node. */
export async function printDevices(output: Output, node?: string): Promise<void> {
  const devices = readDevices(await output.cib.read()).filter((device) => node === undefined || serves(device, node));
  const ids = devices.map(({ id }) => id);
  printList(output, "registered fence devices", "device", ids);
}

async function findDevice({ cib }: ToolContext, id: string) {
  const device = readDevices(await cib.read()).find((candidate) => candidate.id === id);
  if (device === undefined)
    throw new ToolError("noSuchObject", `No such device: ${id} is not an enabled fence device.`);
  return device;
}

/** The nodes for which the cluster would use the device. */
export async function printTargets(output: Output, id: string): Promise<void> {
  const device = await findDevice(output, id);
  const { nodes } = await output.localNode();
  const members = nodes.map(({ name }) => name);
  const names = fenceTargets(await output.cib.read(), momentNow(), members).filter((name) => serves(device, name));
  printList(output, "fence targets", "target", names);
}

/** Succeeds if the device reads the power state of each of its nodes. */
export async function checkDevice(context: ToolContext, id: string): Promise<void> {
  await findDevice(context, id);
  const { nodes } = await readFencingBoard(await context.process().session());
  const readings = nodes.flatMap(({ name, devices }) =>
    devices.flatMap((device) => (device.id === id ? device.readings.map((reading) => ({ name, ...reading })) : [])),
  );
  if (readings.length === 0) throw new ToolError("error", `No node could try ${id}. "systole fencing" shows why.`);
  // `false`: the node need not be on, so a reading of "off" is a success too.
  const failed = readings.find((reading) => rateReading(reading, false) !== "works");
  if (failed !== undefined) {
    const text = `${id} cannot read the power state of ${failed.name} from ${failed.from}. "systole fencing" shows why.`;
    throw new ToolError("error", text);
  }
}
