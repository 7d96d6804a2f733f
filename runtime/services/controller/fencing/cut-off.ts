// Nodes that were cut off from their storage and whose machines have not rebooted since.
//
// A device that switches no power leaves the machine running. What ran there may still hold data that it has not written yet. If the node were let in
// to its storage again, that would be written over what others have written since. So such a node runs no services before it has rebooted; a node
// that comes back without that counts as one that was never fenced. This must outlive a restart of the whole cluster, so it stands in the configuration.
// The mark is INCARNATION.MACHINE.BOOT of the incarnation that was cut off, or INCARNATION alone where the boot is not known.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId, View } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { type Configuration, configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten, type Moment } from "../../../model/cib/moment.ts";
import { CUT_OFF, LAST_BOOT, nodeRecord, nodeRecordEdits } from "../../../model/records/node-records.ts";
import { WATCHDOG } from "../../../model/watchdog.ts";
import { namesOnlyCutting } from "../../fencer/cutting.ts";
import { readDevices } from "../../fencer/devices.ts";
import { type ConfiguredNode, statusBoot } from "../status/node-states.ts";

/** A coordinator of a lower level does not record boots, so the records would be out of date after its term. */
const LEVEL_OF_BOOT_RECORDS = 5;

/** By the element that has them: they are asked for after each step. */
const knownMarks = new WeakMap<Element, ReadonlyMap<string, string>>();

function marksIn(cib: Element): ReadonlyMap<string, string> {
  const nodes = childNamed(childNamed(cib, "configuration"), "nodes");
  if (nodes === undefined) return new Map();
  let marks = knownMarks.get(nodes);
  if (marks === undefined) {
    const found = childrenNamed(nodes, "node").flatMap(({ attributes: { id = "" } }) => {
      const mark = nodeRecord(cib, id, CUT_OFF);
      return mark === undefined ? [] : [[id, mark] as const];
    });
    marks = new Map(found);
    knownMarks.set(nodes, marks);
  }
  return marks;
}

/** Which boot of which machine this is; "" if that is not known. */
function bootIn(text: string | undefined): string {
  return text?.split(".").slice(1).join(".") ?? "";
}

function hasRebooted(cib: Element, id: string, mark: string): boolean {
  const [before, now] = [bootIn(mark), statusBoot(cib, id)];
  return before !== "" && now !== "" && before !== now;
}

/**
 * The life of the node that was cut off, if this is that one or a later one on the same boot of its machine. That one can be here, too: it hung, and who has
 * cut it off is not the coordinator any more.
 */
export function cutOffBefore(cib: Element, id: NodeId, incarnation: Incarnation): Incarnation | undefined {
  const mark = marksIn(cib).get(`${id}`);
  if (mark === undefined || hasRebooted(cib, `${id}`, mark)) return undefined;
  const life = Number.parseInt(mark, 10);
  return life <= incarnation ? life : undefined;
}

/** What a fence means for the mark: `device` has ended this life. Whoever switched the power, or answers for it, has ended more than a device that cuts off. */
export function markEdits(
  cib: Element,
  id: NodeId,
  incarnation: Incarnation,
  device: string | undefined,
  moment = lastWritten(cib),
): readonly CibEdit[] {
  // Whoever is fenced by his watchdog may have stopped everything instead of being reset.
  const isByWatchdog = readDevices(cib, moment).some((one) => one.id === device && one.type === WATCHDOG);
  if (isByWatchdog) return [];
  if (!namesOnlyCutting(cib, device)) return nodeRecordEdits(cib, `${id}`, CUT_OFF, undefined);
  // The status knows no boot of a node that has not been seen since the cluster started.
  const boots = [statusBoot(cib, `${id}`), nodeRecord(cib, `${id}`, LAST_BOOT), bootIn(marksIn(cib).get(`${id}`))];
  const boot = boots.find((one) => one !== undefined && one !== "");
  return nodeRecordEdits(cib, `${id}`, CUT_OFF, boot === undefined ? `${incarnation}` : `${incarnation}.${boot}`);
}

/** Whether a mark is written and not committed. Nothing may be recovered until it is: the next coordinator would let that node unfence itself. */
export function hasUncommittedMark(committed: Element, working: Element): boolean {
  const known = marksIn(committed);
  return [...marksIn(working)].some(([id, mark]) => known.get(id) !== mark);
}

/** Who is here again and has rebooted needs no mark any more. */
export function outdatedMarks(cib: Element): readonly CibEdit[] {
  const outdated = [...marksIn(cib)].filter(([id, mark]) => hasRebooted(cib, id, mark));
  return outdated.flatMap(([id]) => nodeRecordEdits(cib, id, CUT_OFF, undefined));
}

/** This is asked after each step. */
const usesStorageFencing = new WeakMap<Configuration, boolean>();

function hasCuttingDevice(cib: Element, moment: Moment): boolean {
  const configuration = configurationAt(cib, moment);
  const uses = usesStorageFencing.get(configuration) ?? readDevices(cib, moment).some(({ cutsOff }) => cutsOff);
  usesStorageFencing.set(configuration, uses);
  return uses;
}

/**
 * Records the boot of each member, so that a node that is cut off while the cluster starts without it needs only one reboot. A record that nobody
 * keeps up to date would pass an old boot off as a reboot, so then there is none.
 */
export function lastBootEdits(
  cib: Element,
  nodes: readonly ConfiguredNode[],
  { members }: View,
  moment: Moment,
): CibEdit[] {
  const isKept =
    hasCuttingDevice(cib, moment) && members.every(({ featureLevel }) => featureLevel >= LEVEL_OF_BOOT_RECORDS);
  return nodes.flatMap(({ id }) => {
    const recorded = nodeRecord(cib, `${id}`, LAST_BOOT);
    const now = members.some((member) => member.id === id) ? statusBoot(cib, `${id}`) || undefined : recorded;
    const wanted = isKept ? now : undefined;
    return wanted === recorded ? [] : nodeRecordEdits(cib, `${id}`, LAST_BOOT, wanted);
  });
}

/** Whether the committed record of a node names an earlier boot than the one that it runs on: nothing may start there before that is replaced. */
export function hasStaleBoot(committed: Element, working: Element, nodes: readonly ConfiguredNode[]): boolean {
  if (childNamed(committed, "configuration") === childNamed(working, "configuration")) return false;
  return nodes.some(({ id }) => {
    const recorded = nodeRecord(committed, `${id}`, LAST_BOOT);
    return recorded !== undefined && recorded !== nodeRecord(working, `${id}`, LAST_BOOT);
  });
}

/** What there is to do about a node that was cut off; undefined if it was not, or has rebooted. */
export function notRebootedWords(cib: Element, id: NodeId, name: string): string | undefined {
  if (cutOffBefore(cib, id, Number.POSITIVE_INFINITY) === undefined) return undefined;
  return `${name} was cut off from its storage. It runs no services until its machine has rebooted. Reboot ${name}, and start the node`;
}
