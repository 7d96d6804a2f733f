// Repeats the failed levels of a fence from other nodes, which may reach a device that the first caller cannot.
//
// A round tries each level once, so a dead BMC delays the next level by one timeout, however many nodes there are.
// `Callers` remembers which nodes have failed, so if a fence runs out of time, the next fence continues with the
// others.

import { groupBy } from "../../kernel/objects.ts";
import type { Callers } from "./callers.ts";
import type { DeviceFailure, Fence } from "./fence.ts";
import { deviceIds, type LevelEntry } from "./types.ts";

/** The most failures that a record's text lists. Each node may report the same failure in other words. */
const MAX_LISTED_FAILURES = 8;

/**
 * Whether the fence may have another round. If not, it fails, which raises the alert and lets the scheduler decide
 * again. An operator's fence has no time limit, because nobody would request it again.
 */
export function allowsRound(fence: Fence, callers: Callers, isPrimary: boolean, nowMs: number): boolean {
  const member = callers.memberNamed(fence.target);
  const hasRejoined = member !== undefined && member.incarnation !== fence.memberIncarnation;
  if (hasRejoined && fence.want === "off") return false;

  return fence.isAwaited || (isPrimary && nowMs < fence.startedMs + fence.timeoutMs);
}

/** The levels in which a device has failed in this round, if each device has a caller that has not failed. */
export function levelsToRepeat(fence: Fence, usable: Fence["levels"], callers: Callers): Fence["levels"] {
  const hasCaller = ({ device }: LevelEntry): boolean => {
    const caller = callers.callerFor(device, fence.target, fence.want);
    if (caller === undefined) return false;
    return !fence.failures.some((failure) => failure.device === device.id && failure.by === callers.nameOf(caller));
  };
  return usable.filter((level) => fence.failedLevels.has(deviceIds(level)) && level.every(hasCaller));
}

/** Lists the failures by reason: "bmc: no route (tried from n1, n2); pdu: …" */
export function formatFailures(failures: readonly DeviceFailure[]): string {
  const texts = [...groupBy(failures, ({ reason }) => reason)].map(([reason, group]) => {
    const names = new Set(group.flatMap(({ by }) => by ?? []));
    return names.size === 0 ? reason : `${reason} (tried from ${[...names].join(", ")})`;
  });
  return texts.slice(-MAX_LISTED_FAILURES).join("; ");
}
