// Decides which copies of a database may be promoted. The rules are pure functions of the shared record (record.ts) and
// of the positions that the instances publish. docs/internals/replication.md explains why they are safe.
//
// A copy's "reach" is the offset up to which it has the last primary's writes. The "floor" is the least reach that the
// record demands.

import { contains, isNamesake, isUnknownHistory } from "./histories.ts";
import { forksOf, type Position, type ReplicationRecord } from "./record.ts";

/** The final positions of the instances while there is no primary, by node. */
export type Positions = ReadonlyMap<string, Position>;

export interface Refusal {
  readonly code: "foreign" | "old-history" | "behind" | "followers-absent" | "out-of-sync" | "undecided" | "rival";
  /** Includes what a promotion would lose. */
  readonly reason: string;
}

/** How much of the last primary's data a copy has; -1 if it is of another database or history. */
export function reachOf(record: ReplicationRecord, position: Position | undefined): number {
  if (position?.database !== record.database || isNamesake(record, position)) return -1;
  if (position.history === record.history) return position.offset;
  return position.history === record.parent?.history ? Math.min(position.offset, record.parent.offset) : -1;
}

/** The node with the newest data, if that has all of this copy's and more. */
export function newerThan(record: ReplicationRecord | undefined, copy: Position, all: Positions): string | undefined {
  const isNewer = (left: Position, right: Position): boolean =>
    record === undefined
      ? left.database === right.database && contains(left, right) && !contains(right, left)
      : reachOf(record, left) > reachOf(record, right);

  const newer = [...all].filter(([, position]) => isNewer(position, copy));
  return newer.find(([, position]) => !newer.some(([, other]) => isNewer(other, position)))?.[0];
}

/**
 * The copies that a candidate competes with. A primary that was cut off from its replicas (link-loss.ts) is left out:
 * it would outrank all of them alike, and hide which is the newest.
 */
export function competitorsOf(record: ReplicationRecord | undefined, all: Positions): Positions {
  return record?.cutOffAtMs === undefined ? all : new Map([...all].filter(([node]) => node !== record.primary));
}

/**
 * What a replica that is out of sync may lack. The bytes are a lower bound, because the end of the primary's log is
 * unknown.
 */
function outOfSyncReason(record: ReplicationRecord, node: string, all: Positions): string {
  const left = record.outOfSync?.find((one) => one.node === node);
  const known = Math.max(left?.offset ?? 0, ...[...all.values()].map((position) => reachOf(record, position)));
  const bytes = known - reachOf(record, all.get(node));
  const since = left === undefined ? "its promotion" : new Date(left.sinceMs).toISOString().replace(/\.\d+Z$/, "Z");
  const atLeast = bytes > 0 ? `lacks at least ${bytes} bytes, and ` : "";
  return `it ${atLeast}may lack all that ${record.primary} wrote after ${since}`;
}

/**
 * The node whose data the cluster adopts, because it has run the only primary: at the end of a maintenance, or with all
 * writes of the other copies (`isSoleSuccessor`). The record's own primary needs no adoption, unless there is a rival.
 */
function adopteeOf({ primaries = [], primary, rival }: ReplicationRecord): string | undefined {
  const [only] = primaries;
  return primaries.length === 1 && (only !== primary || rival !== undefined) ? only : undefined;
}

/** The node whose data the operator has chosen, by accepting a loss or by running it as the primary. */
export function chosenNode(record: ReplicationRecord): string | undefined {
  return record.accepted ?? adopteeOf(record);
}

/** A node whose copy may have writes that the record does not know. */
export function rivalOf(record: ReplicationRecord, all: Positions): string | undefined {
  // A promotion that was interrupted may have taken another name than it had claimed.
  const isClaimant = (node: string): boolean => record.isUnverified === true && node === record.primary;
  const [unknownHistoryNode] =
    [...all].find(([node, position]) => !isClaimant(node) && isUnknownHistory(record, position)) ?? [];
  return adopteeOf(record) ?? record.rival ?? unknownHistoryNode;
}

/**
 * Whether the rival on `node` has all writes of the other copies, so that its adoption loses none. Its history must
 * continue the record's, whose end must be known. An offline replica has no more than that.
 */
export function isSoleSuccessor(record: ReplicationRecord, node: string, all: Positions): boolean {
  const own = all.get(node);
  if (own?.database !== record.database || chosenNode(record) !== undefined || record.rival !== node) return false;

  const recorded = forksOf(record, own.database).filter(({ history }) => history === own.history);
  const ancestors = own.ancestors ?? recorded.map(({ parent }) => parent);
  const fork = ancestors.find(({ history }) => history === record.history);
  const isEndKnown = record.isClosed || (record.primary !== node && all.has(record.primary));
  if (fork === undefined || fork.offset < record.floor || !isEndKnown) return false;

  const successor = { ...own, ancestors };
  return [...all.values()].every((other) => other.database !== own.database || contains(successor, other));
}

function rivalRefusal(rival: string, node: string): Refusal {
  const reason =
    node === rival
      ? "it has run as a primary outside the cluster, so it and the other copies may each have writes of their own"
      : `the copy on ${rival} may have writes that this one lacks, because it has run as a primary outside the cluster`;
  return { code: "rival", reason };
}

/**
 * Why the copy on `node` may not succeed the last primary; undefined if it may. `all` includes its own position.
 *
 * The operator's choice overrides every rule. Any other copy must be of the record's database, face no rival, and reach
 * the floor. That is enough if the end of the primary's log is known and the copy has it. After a crash that end is
 * unknown, and the rules for asynchronous or synchronous replication decide.
 */
export function refusalOf(record: ReplicationRecord, node: string, all: Positions): Refusal | undefined {
  const { primary, floor, acks, followers } = record;
  const reachOn = (name: string): number => reachOf(record, all.get(name));
  const reach = reachOn(node);
  const lacks = (offset: number): Refusal => ({
    code: "behind",
    reason: `it lacks ${record.isClosed ? "" : "at least "}${offset - reach} bytes that ${primary} wrote`,
  });

  if (chosenNode(record) === node) return undefined;
  if (all.get(node)?.database !== record.database)
    return { code: "foreign", reason: `it is not the database that ${primary} served` };
  const rival = rivalOf(record, all);
  if (rival !== undefined) return rivalRefusal(rival, node);
  if (reach < 0) return { code: "old-history", reason: `it lacks everything that ${primary} wrote as the primary` };
  if (reach < floor) return lacks(Math.max(floor, reachOn(primary)));

  // The copy has everything: the primary stopped cleanly at the floor, or is back and has no more than this copy.
  if (record.isClosed || (reachOn(primary) >= floor && reach >= reachOn(primary))) return undefined;
  // The primary is back with more. If it was cut off (link-loss.ts), clients cannot reach it, so that bars no replica.
  if (reachOn(primary) > reach && record.cutOffAtMs === undefined) return lacks(reachOn(primary));

  // Asynchronous replication: being in sync is enough.
  if (acks === 0 && record.inSync.includes(node)) return undefined;
  if (acks === 0) return { code: "out-of-sync", reason: outOfSyncReason(record, node, all) };

  // Synchronous replication: each commit is on `acks` followers, so fewer may be absent, and none may be newer.
  const absent = followers.filter((name) => !all.has(name));
  if (absent.length >= acks)
    return {
      code: "followers-absent",
      reason: `acknowledged commits may be only on ${[primary, ...absent].join(", ")}`,
    };

  const newest = Math.max(...followers.map(reachOn));
  return newest > reach ? lacks(newest) : undefined;
}

/**
 * Like `refusalOf`, for the first election, when there is no record: a copy must have the writes of all others.
 * `unknown`: the nodes that may have data, and have not published a position.
 */
export function firstRefusalOf(copy: Position, all: Positions, unknown: readonly string[]): Refusal | undefined {
  const nodesWhere = (test: (position: Position) => boolean) =>
    [...all].flatMap(([node, position]) => (test(position) ? node : [])).join(", ");

  const foreign = nodesWhere(({ database }) => database !== copy.database);
  if (foreign !== "") return { code: "foreign", reason: `there is another database on ${foreign}` };
  if (unknown.length > 0) return { code: "undecided", reason: `newer data may be on ${unknown.join(", ")}` };

  const newer = newerThan(undefined, copy, all);
  if (newer !== undefined) return { code: "behind", reason: `the data on ${newer} is newer` };
  const diverged = nodesWhere((position) => !contains(copy, position));
  return diverged === "" ? undefined : { code: "rival", reason: `it and ${diverged} each have writes of their own` };
}
