// Eras. A view that owes its quorum to a restore or to `cib recover --accept-loss` founds one. The argument is in
// docs/internals/eras.md.
//
// The absent nodes may have gone on under primary numbers that this view cannot know. Skipping those lets its log win
// against theirs.

import type { LogPosition } from "../messages.ts";

const NUMBERS_PER_ERA = 100_000;
/** A store of 0.2.0 or earlier may be in an era that has no record. Its numbers are below this one. */
export const FIRST_RECORDED_NUMBER = 100 * NUMBERS_PER_ERA;
/** A log remembers so many eras. A store of a forgotten one waits for the operator. */
export const MAX_ERAS = 32;

export function eraOf(primaryNumber: number): number {
  return Math.floor(primaryNumber / NUMBERS_PER_ERA);
}

/** Skips at least one whole era. Coordinators with a different `rank` among `nodes` never begin the same era. */
export function numberAfterRecovery(highest: number, { rank, nodes } = { rank: 0, nodes: 1 }): number {
  const round = Math.ceil((eraOf(highest) + 2) / nodes);
  return (round * nodes + rank) * NUMBERS_PER_ERA;
}

/**
 * An era is named after the promise that founds it. The number alone can recur, for example if one backup is restored
 * twice. The incarnations cannot.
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
