// The numbers and ids of eras. A view that owes its quorum to a restore or to `cib recover --accept-loss` founds a new
// era (eras.md).
//
// Each era has its own range of primary numbers. The absent nodes may have gone on under numbers that the founding view
// cannot know, so it skips a whole range. Its log then wins against theirs.

import type { LogPosition } from "../messages.ts";

const NUMBERS_PER_ERA = 100_000;
/** New eras lie above this number. Below it, a store of 0.2.0 or earlier may be in an era without a record. */
export const FIRST_RECORDED_NUMBER = 100 * NUMBERS_PER_ERA;
/** A log remembers so many eras. A store of a forgotten one waits for the operator. */
export const MAX_ERAS = 32;

export function eraOf(primaryNumber: number): number {
  return Math.floor(primaryNumber / NUMBERS_PER_ERA);
}

/**
 * The first primary number of a new era, at least one whole range above `highest`. Coordinators with a different `rank`
 * among `nodes` never get the same number.
 */
export function numberAfterRecovery(highest: number, { rank, nodes } = { rank: 0, nodes: 1 }): number {
  const round = Math.ceil((eraOf(highest) + 2) / nodes);
  return (round * nodes + rank) * NUMBERS_PER_ERA;
}

/**
 * The id of an era, made from the promise that founds it. It includes an incarnation, because the number alone can
 * recur, for example if one backup is restored twice.
 */
export function eraId(promise: Pick<LogPosition, "promisedPrimary" | "promisedMembers">): string {
  const [first] = promise.promisedMembers;
  return `${promise.promisedPrimary}-${first?.id}-${first?.incarnation}`;
}

export function eraOfId(id: string): number {
  return eraOf(Number.parseInt(id, 10));
}

/** The store holds a backup, and no primary view has adopted it yet. */
export function isRestored({ intact, index }: Pick<LogPosition, "intact" | "index">): boolean {
  return !intact && index > 0;
}
