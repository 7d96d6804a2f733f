// What the cluster durably knows of a replicated service: its last primary, and which replicas have its data. docs/internals/replication.md has the proof.

import { AgentError, type SharedRecord, type Static, Type } from "systole/sdk";
import { matches, parseJson } from "./json.ts";

/** How far a copy of the data goes, as the data itself says. */
export const Position = Type.Object({
  /** The same in all copies of one database. */
  database: Type.String(),
  /** Each promotion begins a new history, whose name sorts after the earlier ones. */
  history: Type.String(),
  /** Bytes of the log of changes. */
  offset: Type.Number(),
});
export type Position = Static<typeof Position>;

const Nodes = Type.Array(Type.String());

const ReplicationRecord = Type.Object({
  /** Counts promotions. */
  term: Type.Integer(),
  primary: Type.String(),
  database: Type.String(),
  history: Type.String(),
  /** Where this history forked from the one before. */
  parent: Type.Optional(Type.Object({ history: Type.String(), offset: Type.Number() })),
  /** No copy that ends before this offset is promoted. */
  floor: Type.Number(),
  /** The primary has stopped cleanly, and wrote nothing after `floor`. */
  isClosed: Type.Boolean(),
  /** The replicas that are within the lag limits. */
  inSync: Nodes,
  /** Those that have left `inSync` in this term: when each last had everything, and an offset that the primary had reached when it left. */
  outOfSync: Type.Optional(
    Type.Array(Type.Object({ node: Type.String(), sinceMs: Type.Number(), offset: Type.Number() })),
  ),
  /** Each acknowledged commit after `floor` is on this many `followers`; 0 for asynchronous replication. */
  acks: Type.Integer(),
  /** Whoever may have acknowledged a commit after `floor`. */
  followers: Nodes,
  /** Counts registrations of followers, so that a registration defeats a concurrent removal. */
  joins: Type.Integer(),
  /** A node whose server was promoted by hand and has been demoted since. It may have taken the clients' writes, unless the primary still runs. */
  rival: Type.Optional(Type.String()),
  /** The last history that a promotion by hand began. No rule has judged it, so copies from before it may hold writes that it lacks. */
  manualHistory: Type.Optional(Type.String()),
  /** The node whose data an operator has accepted, whatever is lost. */
  accepted: Type.Optional(Type.String()),
  /** The value of `takeDataOf` that has been used: it counts once. */
  taken: Type.Optional(Type.String()),
});
export type ReplicationRecord = Static<typeof ReplicationRecord>;

/** The cluster cannot commit a change now, as during a change of its members. That is no fault of the service. */
export class NotCommitted extends AgentError {
  constructor(reason: string) {
    super("generic", `The state of replication was not recorded: ${reason}`);
  }
}

const MAX_ATTEMPTS = 64;

function parse(text: string | undefined): ReplicationRecord | undefined {
  if (text === undefined) return undefined;
  const value = parseJson(text);
  if (matches(ReplicationRecord, value)) return value;
  throw new AgentError("generic", "The replication record was written by another agent. Give this resource a new id.");
}

export async function readRecord(store: SharedRecord): Promise<ReplicationRecord | undefined> {
  return parse(await store.get());
}

type Change = ReplicationRecord | undefined;

/** Commits what `change` makes of the current record; undefined leaves it. After a conflict, `change` is called again. */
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

/** Sorted and without duplicates, so that equal sets make equal records. */
export function nodeSet(nodes: Iterable<string>): string[] {
  return [...new Set(nodes)].sort();
}
