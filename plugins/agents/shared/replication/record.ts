// The durable record of a replicated service, which all nodes share: its last primary, and which replicas have its
// data. docs/internals/replication.md has the proof that no synchronous commit is lost.

import { AgentError, matchesSchema, parseJson, type SharedRecord, type Static, Type } from "systole/sdk";

const Nodes = Type.Array(Type.String());
/** An offset in a history. A history is the line of writes that a promotion begins, such as a PostgreSQL timeline. */
const Point = Type.Object({ history: Type.String(), offset: Type.Number() });

/** The replication position of a copy, read from its data. */
export const Position = Type.Object({
  /** The same in all copies of one database. */
  database: Type.String(),
  /** Each promotion begins a new history, whose name sorts after the earlier ones. */
  history: Type.String(),
  /** Byte offset in the replication log. */
  offset: Type.Number(),
  /** Where the last histories before this one end, oldest first, if the data tells. */
  ancestors: Type.Optional(Type.Array(Point)),
});
export type Position = Static<typeof Position>;

/** Where a history ends in its successor. Only an election by the cluster sets the optional members. */
const HistoryEnd = Type.Object({
  history: Type.String(),
  offset: Type.Number(),
  /** No write was taken after this point. */
  isLossless: Type.Optional(Type.Boolean()),
  /** The primary that an automatic failover has replaced. It may have written after this point. */
  failedPrimary: Type.Optional(Type.String()),
  /** That primary's history, if its successor never saw it. */
  failedHistory: Type.Optional(Type.String()),
  /** That primary's commits waited for a replica, so none that waited was acknowledged after this point. */
  isSynchronous: Type.Optional(Type.Boolean()),
});
export type HistoryEnd = Static<typeof HistoryEnd>;

/** A history, and the point at which it left its parent. */
const Fork = Type.Object({ history: Type.String(), parent: HistoryEnd });
export type Fork = Static<typeof Fork>;

/** What a primary has yet to archive: its log from `offset` on, and the files that describe these histories. */
export const ArchiveBacklog = Type.Object({ offset: Type.Number(), histories: Type.Array(Type.String()) });
export type ArchiveBacklog = Static<typeof ArchiveBacklog>;

const ReplicationRecord = Type.Object({
  /** Counts promotions. */
  term: Type.Integer(),
  primary: Type.String(),
  database: Type.String(),
  history: Type.String(),
  /** Where this history forked from the previous one. */
  parent: Type.Optional(HistoryEnd),
  /** Where earlier histories forked, oldest first. */
  forks: Type.Optional(Type.Array(Fork)),
  /** The primary has claimed its role, and has yet to confirm that its history begins at `floor` or later. */
  isUnverified: Type.Optional(Type.Boolean()),
  /** No copy that ends before this offset is promoted. */
  floor: Type.Number(),
  /** The primary has stopped cleanly, and wrote nothing after `floor`. */
  isClosed: Type.Boolean(),
  /** The exact backlog at that stop. */
  backlog: Type.Optional(ArchiveBacklog),
  /**
   * When the primary stepped down without reaching a replica, by its own clock. The rules for a crash apply, although
   * its data is there.
   */
  cutOffAtMs: Type.Optional(Type.Number()),
  /** The replicas that are within the lag limits. */
  inSync: Nodes,
  /** Replicas that left `inSync` in this term: when each was last caught up, and the primary's offset when it left. */
  outOfSync: Type.Optional(
    Type.Array(Type.Object({ node: Type.String(), sinceMs: Type.Number(), offset: Type.Number() })),
  ),
  /** Each acknowledged commit after `floor` is on this many `followers`; 0 for asynchronous replication. */
  acks: Type.Integer(),
  /** Every node that may have acknowledged a commit after `floor`. */
  followers: Nodes,
  /** Counts registrations of followers, so that a registration defeats a concurrent removal. */
  joins: Type.Integer(),
  /** A node whose copy may have writes that this record does not know. It stops elections. */
  rival: Type.Optional(Type.String()),
  /** The nodes on which a primary ran when the maintenance ended. */
  primaries: Type.Optional(Nodes),
  /** The node whose data an operator has accepted despite a loss. */
  accepted: Type.Optional(Type.String()),
  /** The value of the parameter `takeDataOf` that a promotion has used. That choice of a node counts only once. */
  taken: Type.Optional(Type.String()),
});
export type ReplicationRecord = Static<typeof ReplicationRecord>;

/** The cluster cannot commit now, as during a membership change. That is no failure of the service. */
export class NotCommitted extends AgentError {
  constructor(reason: string) {
    super("generic", `The state of replication was not recorded: ${reason}`);
  }
}

const MAX_ATTEMPTS = 64;
/** How many forks the record keeps. Its size is limited. */
export const MAX_FORKS = 32;

function parse(text: string | undefined): ReplicationRecord | undefined {
  if (text === undefined) return undefined;
  const value = parseJson(text);
  if (matchesSchema(ReplicationRecord, value)) return value;
  throw new AgentError("generic", "The replication record was written by another agent. Give this resource a new id.");
}

export async function readRecord(store: SharedRecord): Promise<ReplicationRecord | undefined> {
  return parse(await store.get());
}

type Change = ReplicationRecord | undefined;

/**
 * Compare-and-swap loop. `change` returns the new record, or undefined to keep it, and is called again after a
 * conflict.
 */
export async function updateRecord(
  store: SharedRecord,
  change: (record: ReplicationRecord | undefined) => Change | Promise<Change>,
): Promise<ReplicationRecord | undefined> {
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const text = await store.get();
    const current = parse(text);
    const next = await change(current);
    if (next === undefined || JSON.stringify(next) === text) return current;
    const isReplaced = await store.replace(text, JSON.stringify(next)).catch((error: unknown) => {
      throw new NotCommitted(error instanceof Error ? error.message : String(error));
    });
    if (isReplaced) return next;
  }
  throw new NotCommitted("other nodes kept changing it.");
}

/** The forks that a record knows, including that of its own history. */
export function forksOf(record: ReplicationRecord | undefined, database: string): Fork[] {
  if (record?.database !== database) return [];
  const { history, parent, forks = [] } = record;
  // A primary that has resumed is its own parent.
  if (parent === undefined || parent.history === history) return forks;
  return [...forks.filter((fork) => fork.history !== history), { history, parent }].slice(-MAX_FORKS);
}

/** Sorted and without duplicates, so that equal sets make equal records. */
export function nodeSet(nodes: Iterable<string>): string[] {
  return [...new Set(nodes)].sort();
}
