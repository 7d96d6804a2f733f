// `pcs stonith sbd status`: Systole's watchdog fencing in the terms of the sbd daemon.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Moment } from "../../model/cib/moment.ts";
import { formatUnarmed, promiseOfNode, WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import { errorText } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { readDevices, serves } from "../../services/fencer/devices.ts";
import type { ToolContext } from "../context.ts";

const SBD = "/usr/sbin/sbd";
/** The limit for a call of sbd, because a disk may hang. */
const DISK_TIMEOUT_MS = 20_000;

/** One row of the status. A member is undefined if the local node cannot know its value. */
interface NodeWatchdog {
  readonly name: string;
  /** True for every member of the cluster, because watchdog fencing is part of Systole. */
  readonly isInstalled: true | undefined;
  /** The configuration fences the node by its watchdog. */
  readonly isEnabled: boolean;
  /** The node has armed its watchdog, and the others rely on that. */
  readonly isRunning: boolean | undefined;
}

export async function showSbdStatus(context: ToolContext, isFull: boolean): Promise<void> {
  const report = await (await context.localNode()).report();
  const moment = momentNow();
  const { disk, objection } = watchdogUse(report.cib, moment) ?? {};
  const nodes = nodeWatchdogs(report, moment);

  context.print(formatSbdStatus(nodes));
  const unarmed = nodes.filter(({ isEnabled, isRunning }) => isEnabled && isRunning === false);
  const warnings = objection ? [`${objection.cause} ${objection.fix}`] : unarmed.map(({ name }) => formatUnarmed(name));
  for (const text of warnings) context.printError(`Warning: ${text}\n`);

  if (disk === undefined) return;
  await showDisk(context, disk, "list", "Messages list");
  if (isFull) await showDisk(context, disk, "dump", "SBD header");
}

export function nodeWatchdogs({ cib, nodes, standing }: StatusReport, moment: Moment): NodeWatchdog[] {
  const use = watchdogUse(cib, moment);
  const devices = use === undefined ? [] : readDevices(cib, moment).filter(({ type }) => type === WATCHDOG);

  return nodes.map(({ id, name }) => {
    const isMember = standing?.view.members.some((member) => member.id === id) === true;
    const isEnabled = devices.some((device) => serves(device, name));
    const isArmed = isEnabled && use?.objection === undefined && promiseOfNode(cib, `${id}`) !== undefined;
    // A node records its armed watchdog in the CIB (its "promise"). Without quorum, that record may be left from an
    // earlier process.
    const isKnown = isMember && (standing?.primary === true || !isArmed);
    return { name, isInstalled: isMember || undefined, isEnabled, isRunning: isKnown ? isArmed : undefined };
  });
}

export function formatSbdStatus(nodes: readonly NodeWatchdog[]): string {
  const cell = (value: boolean | undefined): string => (value === undefined ? "N/A" : value ? "YES" : " NO");
  const rows = nodes.map(
    ({ name, isInstalled, isEnabled, isRunning }) =>
      `${name}: ${[isInstalled, isEnabled, isRunning].map(cell).join(" | ")}\n`,
  );
  return `SBD STATUS\n<node name>: <installed> | <enabled> | <running>\n${rows.join("")}`;
}

/** Prints the output of `sbd list` or `sbd dump` for the shared disk. */
async function showDisk(context: ToolContext, disk: string, command: string, title: string): Promise<void> {
  try {
    const { stdout } = await promisify(execFile)(SBD, ["-d", disk, command], { timeout: DISK_TIMEOUT_MS });
    context.print(`\n${title} on device '${disk}':\n${stdout}`);
  } catch (error) {
    context.printError(`Warning: ${SBD} cannot show ${disk}: ${errorText(error).trim()}\n`);
  }
}
