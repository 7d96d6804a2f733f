// Promotion eligibility rules: pure functions of the record and of the positions that the instances publish.

import type { Position, ReplicationRecord } from "./record.ts";

/** The final positions of the instances while there is no primary, by node. */
export type Positions = ReadonlyMap<string, Position>;

export interface Refusal {
  readonly code: "foreign" | "old-history" | "behind" | "followers-absent" | "out-of-sync" | "undecided" | "rival";
  /** Includes what a promotion would lose. */
  readonly reason: string;
}

/** How much of the last primary's data a copy has; -1 if it is of another database or history. */
export function reachOf(record: ReplicationRecord, position: Position | undefined): number {
  if (position?.database !== record.database) return -1;
  if (position.history === record.history) return position.offset;
  return position.history === record.parent?.history ? Math.min(position.offset, record.parent.offset) : -1;
}

function compare(record: ReplicationRecord | undefined, one: Position, other: Position): number {
  if (record !== undefined) return reachOf(record, one) - reachOf(record, other);
  if (one.database !== other.database) return 0;
  return one.history === other.history ? one.offset - other.offset : one.history < other.history ? -1 : 1;
}

/** The node with the newest data, if that is newer than `own`. */
export function newerThan(record: ReplicationRecord | undefined, own: Position, all: Positions): string | undefined {
  const [newest] = [...all].sort(([, one], [, other]) => compare(record, other, one));
  return newest !== undefined && compare(record, newest[1], own) > 0 ? newest[0] : undefined;
}

/**
 * The copies that a candidate competes with. A cut-off primary would outrank all replicas alike, and hide which of them
 * is the newest.
 */
export function competitorsOf(record: ReplicationRecord | undefined, all: Positions): Positions {
  return record?.cutOffAtMs === undefined ? all : new Map([...all].filter(([node]) => node !== record.primary));
}

/** The bytes are a lower bound: the end of the primary's log is unknown. */
function outOfSyncReason(record: ReplicationRecord, node: string, all: Positions): string {
  const left = record.outOfSync?.find((one) => one.node === node);
  const known = Math.max(left?.offset ?? 0, ...[...all.values()].map((position) => reachOf(record, position)));
  const bytes = known - reachOf(record, all.get(node));
  const since = left === undefined ? "its promotion" : new Date(left.sinceMs).toISOString().replace(/\.\d+Z$/, "Z");
  const atLeast = bytes > 0 ? `lacks at least ${bytes} bytes, and ` : "";
  return `it ${atLeast}may lack all that ${record.primary} wrote after ${since}`;
}

/** Only an operator can choose between two histories. */
function manualPromotionRefusal(primary: string, manuallyPromoted: string, node: string): Refusal {
  const reason =
    node === manuallyPromoted
      ? `it was promoted by hand, and may lack writes that ${primary} took`
      : `${manuallyPromoted} was promoted by hand, and may have taken writes that this copy lacks`;
  return { code: "rival", reason };
}

/** Why the copy on `node` may not succeed the last primary; undefined if it may. `all` includes its own position. */
export function refusalOf(record: ReplicationRecord, node: string, all: Positions): Refusal | undefined {
  const { primary, floor, acks, followers } = record;
  const reachOn = (name: string): number => reachOf(record, all.get(name));
  const reach = reachOn(node);
  const lacks = (offset: number): Refusal => ({
    code: "behind",
    reason: `it lacks ${record.isClosed ? "" : "at least "}${offset - reach} bytes that ${primary} wrote`,
  });

  if (record.accepted === node) return undefined;
  if (all.get(node)?.database !== record.database)
    return { code: "foreign", reason: `it is not the database that ${primary} served` };
  if (record.rival !== undefined) return manualPromotionRefusal(primary, record.rival, node);
  if (reach < 0) return { code: "old-history", reason: `it lacks everything that ${primary} wrote as the primary` };
  if (reach < floor) return lacks(Math.max(floor, reachOn(primary)));

  if (record.isClosed || (reachOn(primary) >= floor && reach >= reachOn(primary))) return undefined;
  if (reachOn(primary) > reach && record.cutOffAtMs === undefined) return lacks(reachOn(primary));
  if (acks === 0 && record.inSync.includes(node)) return undefined;
  if (acks === 0) return { code: "out-of-sync", reason: outOfSyncReason(record, node, all) };

  const absent = followers.filter((name) => !all.has(name));
  if (absent.length >= acks)
    return {
      code: "followers-absent",
      reason: `acknowledged commits may be only on ${[primary, ...absent].join(", ")}`,
    };

  const newest = Math.max(...followers.map(reachOn));
  return newest > reach ? lacks(newest) : undefined;
}

/** The same before the first promotion. `unknown`: the nodes that may have data, and have not published a position. */
export function firstRefusalOf(own: Position, all: Positions, unknown: readonly string[]): Refusal | undefined {
  const others = [...all].filter(([, { database }]) => database !== own.database).map(([name]) => name);
  if (others.length > 0) return { code: "foreign", reason: `there is another database on ${others.join(", ")}` };
  if (unknown.length > 0) return { code: "undecided", reason: `newer data may be on ${unknown.join(", ")}` };
  const newer = newerThan(undefined, own, all);
  return newer === undefined ? undefined : { code: "behind", reason: `the data on ${newer} is newer` };
}
