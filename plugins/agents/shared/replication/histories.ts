// Compares the histories of copies with each other, and with the shared record (record.ts). Names and offsets alone are
// not enough: two servers that are promoted without knowing of each other can give their histories the same number.

import { forksOf, type HistoryEnd, type Position, type ReplicationRecord } from "./record.ts";

type Point = Pick<Position, "history" | "offset">;

/** The number with which the name of a history begins, as a text that sorts. */
function numberOf(history: string): string {
  return history.split("-")[0] ?? "";
}

/** Whether both are known, and differ. */
function differ(left: Point | undefined, right: Point | undefined): boolean {
  return left !== undefined && right !== undefined && (left.history !== right.history || left.offset !== right.offset);
}

/** All histories in the record, including abandoned ones, whose names may sort after the primary's. */
export function recordedHistories(record: ReplicationRecord): string[] {
  return [record.history, ...(record.forks ?? []).map(({ history }) => history)];
}

/** Whether the record has a history of this name that begins elsewhere. */
export function isNamesake(record: ReplicationRecord, { database, history, ancestors }: Position): boolean {
  // The fork of an unconfirmed promotion is only what its candidate has claimed, so it is not compared.
  if (record.isUnverified && history === record.history) return false;
  const recorded = forksOf(record, database).findLast((fork) => fork.history === history);
  return differ(recorded?.parent, ancestors?.at(-1));
}

/** Whether a copy of this database has a history that the cluster has not begun, and that is not merely old. */
export function isUnknownHistory(record: ReplicationRecord, position: Position): boolean {
  if (position.database !== record.database) return false;
  const isRecorded = recordedHistories(record).includes(position.history);
  const isLater = !isRecorded && numberOf(position.history) >= numberOf(record.history);
  return isLater || isNamesake(record, position);
}

/**
 * Whether `copy` has all writes of `other`, which must be of the same database. In the same history, the offsets
 * decide. Otherwise `other` must end within an ancestor of `copy`. A history with a lower number than any that `copy`
 * knows of is assumed to be contained.
 */
export function contains(copy: Position, other: Position): boolean {
  const { history, offset, ancestors } = copy;
  if (history === other.history) return offset >= other.offset && !differ(ancestors?.at(-1), other.ancestors?.at(-1));

  const [oldest = copy] = ancestors ?? [];
  if (numberOf(other.history) < numberOf(oldest.history)) return true;
  return ancestors?.some((end) => end.history === other.history && end.offset >= other.offset) === true;
}

/** Where each ancestor of the primary's history ends, newest first, as far as the record knows. */
function ancestryOf(record: ReplicationRecord): HistoryEnd[] {
  const ends: HistoryEnd[] = [];
  for (const { history, parent } of forksOf(record, record.database).toReversed())
    if (history === (ends.at(-1) ?? record).history) ends.push(parent);
  return ends;
}

/** Where the primary's history has left an earlier one. Undefined if the record does not show it as a descendant. */
export function endOf(record: ReplicationRecord, earlier: string): HistoryEnd | undefined {
  return ancestryOf(record).find(({ history }) => history === earlier);
}

/** The fork of the automatic failover that has replaced this node as the primary of that history. */
export function failoverFrom(record: ReplicationRecord, node: string, history: string): HistoryEnd | undefined {
  return ancestryOf(record).find((end) => end.failedPrimary === node && (end.failedHistory ?? end.history) === history);
}
