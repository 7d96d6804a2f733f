// Tracks nodes that were cut off from their storage and have not rebooted since.
//
// Storage fencing leaves the machine running, perhaps with unwritten data that would overwrite newer data after
// unfencing. So such a node runs no services until it has rebooted, and its process exits if it rejoins before that.
//
// The "mark" `systole-cut-off` records this. It is in the configuration, to survive a cluster restart. Its value is
// INCARNATION.MACHINE.BOOT, or INCARNATION alone if the boot is unknown.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId, View, ViewMember } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { type Configuration, configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../../model/cib/moment.ts";
import { type BootMark, formatBootMark, statusBoot } from "../../../model/fencing/boots.ts";
import { CUT_OFF, LAST_BOOT, nodeRecord, nodeRecordEdits } from "../../../model/records/node-records.ts";
import { WATCHDOG } from "../../../model/watchdog.ts";
import { readDevices } from "../../fencer/devices.ts";
import { areStorageDevices } from "../../fencer/storage-fencing.ts";
import { cutOffMarks, footprintOf } from "../../footprint.ts";
import type { ConfiguredNode } from "../status/node-states.ts";

/**
 * The node's incarnation that was cut off, if that is `incarnation` or an earlier one, and the machine has not rebooted
 * since. It is `incarnation` itself if that process hung, and another coordinator cut it off meanwhile.
 */
export function cutOffBefore(cib: Element, id: NodeId, incarnation: Incarnation): Incarnation | undefined {
  // This runs for each pending operation after each step.
  if (cutOffMarks(cib).size === 0) return undefined;

  const footprint = footprintOf(cib, `${id}`);
  // NaN fails the comparison below.
  const cutOff = footprint.runs === "cut-off" ? footprint.mark.incarnation : Number.NaN;
  return cutOff <= incarnation ? cutOff : undefined;
}

/** True if the mark names this boot: MACHINE.BOOT, or "" if unknown. */
export function isCutOffOnBoot(cib: Element, id: NodeId, incarnation: Incarnation, boot: string): boolean {
  return cutOffBefore(cib, id, incarnation) !== undefined && cutOffMarks(cib).get(`${id}`)?.boot === boot;
}

/** Whether a member will read its own mark and exit (fence-reaction.ts). It then needs no further fence. */
export function endsByItself(cib: Element, member: ViewMember | undefined): boolean {
  if (member === undefined) return false;
  return isCutOffOnBoot(cib, member.id, member.incarnation, statusBoot(cib, `${member.id}`));
}

/** Updates the mark after a fence: storage fencing sets it; power fencing or an operator's confirmation removes it. */
export function markEdits(
  cib: Element,
  id: NodeId,
  incarnation: Incarnation,
  device: string | undefined,
  moment = lastWritten(cib),
): readonly CibEdit[] {
  // The watchdog leaves the mark as it is, because the node may have stopped its resources instead of being reset.
  const isByWatchdog = readDevices(cib, moment).some((one) => one.id === device && one.type === WATCHDOG);
  if (isByWatchdog) return [];
  if (!areStorageDevices(cib, device)) return nodeRecordEdits(cib, `${id}`, CUT_OFF, undefined);
  // The status has no boot for a node unseen since the cluster started.
  const boots = [statusBoot(cib, `${id}`), nodeRecord(cib, `${id}`, LAST_BOOT), cutOffMarks(cib).get(`${id}`)?.boot];
  const boot = boots.find((candidate) => candidate !== undefined && candidate !== "") ?? "";
  return nodeRecordEdits(cib, `${id}`, CUT_OFF, formatBootMark({ incarnation, boot }));
}

/**
 * Whether a mark is not committed yet. Recovery waits for that commit, or the next coordinator would let the node
 * unfence itself.
 */
export function hasUncommittedMark(committed: Element, working: Element): boolean {
  const known = cutOffMarks(committed);
  const isKnown = (id: string, { incarnation, boot }: BootMark) =>
    Object.is(known.get(id)?.incarnation, incarnation) && known.get(id)?.boot === boot;
  return [...cutOffMarks(working)].some(([id, mark]) => !isKnown(id, mark));
}

/** Removes the marks of nodes that have rebooted. */
export function outdatedMarks(cib: Element): readonly CibEdit[] {
  const outdated = [...cutOffMarks(cib).keys()].filter((id) => footprintOf(cib, id).runs !== "cut-off");
  return outdated.flatMap((id) => nodeRecordEdits(cib, id, CUT_OFF, undefined));
}

/** Cached, because it is read after every step. */
const usesStorageFencing = new WeakMap<Configuration, boolean>();

function hasCuttingDevice(cib: Element, moment: Moment): boolean {
  const configuration = configurationAt(cib, moment);
  const uses = usesStorageFencing.get(configuration) ?? readDevices(cib, moment).some(({ cutsOff }) => cutsOff);
  usesStorageFencing.set(configuration, uses);
  return uses;
}

/**
 * Records each member's boot in the configuration, so that a node that is cut off at the start of the cluster gets a
 * mark with its boot, and needs only one reboot. An outdated record would look like a reboot later, so it is removed if
 * the member's boot is unknown, or if no device cuts nodes off.
 */
export function lastBootEdits(
  cib: Element,
  nodes: readonly ConfiguredNode[],
  { members }: View,
  moment: Moment,
): CibEdit[] {
  const isKept = hasCuttingDevice(cib, moment);
  return nodes.flatMap(({ id }) => {
    const recorded = nodeRecord(cib, `${id}`, LAST_BOOT);
    const now = members.some((member) => member.id === id) ? statusBoot(cib, `${id}`) || undefined : recorded;
    const wanted = isKept ? now : undefined;
    return wanted === recorded ? [] : nodeRecordEdits(cib, `${id}`, LAST_BOOT, wanted);
  });
}

/** True if a node's committed boot record is outdated. Nothing may start until it is replaced. */
export function hasStaleBoot(committed: Element, working: Element, nodes: readonly ConfiguredNode[]): boolean {
  if (childNamed(committed, "configuration") === childNamed(working, "configuration")) return false;
  return nodes.some(({ id }) => {
    const recorded = nodeRecord(committed, `${id}`, LAST_BOOT);
    return recorded !== undefined && recorded !== nodeRecord(working, `${id}`, LAST_BOOT);
  });
}

/** The advice for a node that was cut off and has not rebooted, if so. */
export function formatRebootNeeded(cib: Element, id: NodeId, name: string): string | undefined {
  if (footprintOf(cib, `${id}`).runs !== "cut-off") return undefined;
  return `${name} was cut off from its storage. It runs no services until its machine has rebooted. Reboot ${name}, and start the node`;
}
