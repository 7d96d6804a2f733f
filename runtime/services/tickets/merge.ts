// Merges the copies of ticket records that different nodes hold. A grant stands only if it was made in knowledge of
// every withdrawal (revocation or standby). Version vectors show that, so the merge needs neither clocks nor quorum.
// See "Tickets" in docs/internals/replicated-state.md.

import { isSameState, leaseEnd, type TicketRecord } from "../../model/records/ticket-record.ts";
import { compareText } from "../../model/values/text.ts";

type Withdrawals = TicketRecord["withdrawals"];

/** How much each permit allows. `forgotten`: the ticket was granted until the machine rebooted. */
const RANK = { forgotten: 0, revoked: 1, standby: 2, granted: 3 } as const;

/** One record for each ticket, sorted by id. */
export function mergeRecords(records: readonly TicketRecord[]): TicketRecord[] {
  const ids = [...new Set(records.map(({ id }) => id))].sort(compareText);
  return ids.flatMap((id) => mergeCopies(records.filter((record) => record.id === id)) ?? []);
}

/** Whether one permit allows less than another. */
export function isStricter(one: TicketRecord["permit"], other: TicketRecord["permit"]): boolean {
  return one !== "forgotten" && RANK[one] < RANK[other];
}

/**
 * Merges the copies of one ticket's record. A copy is overruled by any stricter copy that it does not follow, so a
 * grant that missed a revocation loses. Of the remaining copies, the one that permits most wins, and among equals the
 * newest.
 */
function mergeCopies(copies: readonly TicketRecord[]): TicketRecord | undefined {
  const isOverruled = (copy: TicketRecord) =>
    copies.some((other) => isStricter(other.permit, copy.permit) && !follows(copy, other));
  const ageOf = copies.some(({ isUnordered }) => isUnordered) ? dates : serials;
  const [winner] = copies
    .filter((copy) => !isOverruled(copy))
    .sort((a, b) => compareNumbers([RANK[b.permit], ...ageOf(b)], [RANK[a.permit], ...ageOf(a)]));
  if (winner === undefined) return undefined;

  // Each node counts a lease from the moment at which it has learnt of it, so the shortest is the most exact.
  const leases = copies.flatMap((copy) => (isSameChange(copy, winner) ? (copy.leaseMs ?? []) : []));
  return {
    ...winner,
    withdrawals: copies.map(({ withdrawals }) => withdrawals).reduce(latestOf),
    serial: Math.max(...copies.map(({ serial }) => serial)),
    grantedEpochSeconds:
      winner.permit === "revoked"
        ? Math.max(...copies.map(({ grantedEpochSeconds }) => grantedEpochSeconds))
        : winner.grantedEpochSeconds,
    ...(leases.length === 0 ? {} : { leaseMs: Math.min(...leases) }),
  };
}

/** Whether both describe the same grant with the same lease. */
export function isSameChange(one: TicketRecord, other: TicketRecord): boolean {
  return one.permit === other.permit && isSameState(one.state, other.state);
}

/** Whether a change was made after a withdrawal. If an earlier release made either, only `last-granted` can tell. */
function follows(change: TicketRecord, withdrawal: TicketRecord): boolean {
  if (change.isUnordered || withdrawal.isUnordered) return change.grantedEpochSeconds > withdrawal.grantedEpochSeconds;

  return Object.entries(withdrawal.withdrawals).every(
    ([node, mark]) => compareNumbers(change.withdrawals[node] ?? [0, 0], mark) >= 0,
  );
}

/** The sort key of a copy: the highest is the newest. */
function serials({ serial, state }: TicketRecord): number[] {
  return [serial, Number(state !== undefined), leaseEnd(state) ?? 0];
}

/** The sort key if a copy comes from an earlier release, which does not maintain `serial`. */
function dates({ grantedEpochSeconds, state, serial }: TicketRecord): number[] {
  return [grantedEpochSeconds, Number(state !== undefined), leaseEnd(state) ?? 0, serial];
}

function latestOf(one: Withdrawals, other: Withdrawals): Withdrawals {
  const newer = Object.entries(other).filter(([node, mark]) => compareNumbers(mark, one[node] ?? [0, 0]) > 0);
  return { ...one, ...Object.fromEntries(newer) };
}

/** Lexicographic, for lists of one length. */
function compareNumbers(one: readonly number[], other: readonly number[]): number {
  return one.map((value, at) => value - (other[at] ?? 0)).find((difference) => difference !== 0) ?? 0;
}
