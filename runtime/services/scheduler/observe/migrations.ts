// Live migrations that have not run to their end. Only the histories of both nodes together tell where the resource may
// be active.

import { compareWithoutCallIds, type Entry, isMigration, isProbe, STATUS } from "../../../model/history/entries.ts";
import { type Verdict, verdictOf } from "../../../model/history/verdict.ts";
import {
  ensureFact,
  type FactDraft,
  failureOf,
  type InstanceDraft,
  isActive,
  type NodeDraft,
  type ObservationDraft,
} from "./drafts.ts";
import type { Reading } from "./facts.ts";
import type { Migration } from "./state.ts";

/** The other node of a migration, and the resource's history there. */
export interface Peer {
  readonly node: NodeDraft;
  readonly entries: readonly Entry[];
}

type PeerLookup = (nodeName: string | undefined, historyId: string) => Peer | undefined;

const DECISIVE: ReadonlySet<string> = new Set(["start", "stop", "migrate_to", "migrate_from"]);

export function hasMigrated({ history }: Reading): boolean {
  return history.entries.some(({ operation }) => isMigration(operation));
}

/** Corrects the instance's facts by the last migration in one node's history, and notes it if it is unfinished. */
export function observeMigration(
  draft: ObservationDraft,
  instance: InstanceDraft,
  reading: Reading,
  peerOf: PeerLookup,
): void {
  const { history, replay } = reading;

  const departure = history.entries.findLast(
    (entry) => entry.operation === "migrate_to" && !replay.expired.includes(entry),
  );
  const target = peerOf(departure?.element.attributes["migrate_target"], history.id);
  if (departure !== undefined && target !== undefined) observeDeparture(draft, instance, reading, departure, target);

  // If migrate_from has failed here, the resource may still be active on the source.
  const arrival = replay.failures.findLast(({ operation }) => operation === "migrate_from");
  const source = peerOf(arrival?.element.attributes["migrate_source"], history.id);
  if (arrival === undefined || source === undefined || source.entries.length === 0) return;
  // A source that has recorded its migrate_to is judged from its own history, by `observeDeparture`.
  const sourceHasDeparture = source.entries.some(({ operation }) => operation === "migrate_to");
  if (!sourceHasDeparture && !isSettledAfter(source.entries, arrival)) suspect(instance, source.node, history.id);
}

/** How far a migration has come. A node is settled if its history tells what became of the resource afterwards. */
interface Progress {
  /** The result of migrate_to. */
  readonly left: Verdict;
  /** The result of migrate_from. */
  readonly arrived: Verdict;
  readonly sourceLost: boolean;
  readonly sourceSettled: boolean;
  readonly targetOnline: boolean;
  readonly targetKnown: boolean;
  readonly targetSettled: boolean;
  /** A later probe has found it running there. */
  readonly targetRuns: boolean;
}

/** What the progress of a migration implies for its source and its target. */
interface MigrationState {
  readonly source?: "stopped" | "failed";
  /** It may be active on the target, unless that is settled. */
  readonly target?: "active" | "failed";
  readonly unfinished?: Migration["kind"];
}

const isTargetOpen = (progress: Progress): boolean => progress.targetOnline && !progress.targetSettled;

/** The first rule that applies decides. */
const RULES: readonly (readonly [applies: (progress: Progress) => boolean, finding: MigrationState])[] = [
  // migrate_to is in flight. If the source is lost, nobody will learn how it ended.
  [(at) => at.left === "pending" && at.sourceLost && isTargetOpen(at), { unfinished: "target-not-stopped" }],
  [(at) => at.left === "pending", {}],
  // The target is probed before anything starts.
  [(at) => at.targetOnline && !at.targetKnown, {}],
  // migrate_to has failed.
  [(at) => at.left !== "succeeded" && at.sourceSettled, { target: "failed" }],
  [(at) => at.left !== "succeeded", { target: "active" }],
  // Both halves have succeeded.
  [(at) => at.arrived === "succeeded" && at.sourceSettled, {}],
  [(at) => at.arrived === "succeeded", { source: "stopped", unfinished: "source-not-stopped" }],
  // The target has lost the history of its migrate_from, by a restart or a cleanup.
  [(at) => at.targetRuns && !at.sourceSettled, { source: "stopped", unfinished: "source-not-stopped" }],
  // migrate_from has not run.
  [
    (at) => at.arrived === "pending" && isTargetOpen(at) && at.sourceSettled,
    { target: "active", unfinished: "unconfirmed" },
  ],
  [(at) => at.arrived === "pending" && isTargetOpen(at), { target: "active", unfinished: "half-done" }],
  // The source has handed the resource over to nobody.
  [(at) => !at.sourceSettled, { source: "failed", target: "active" }],
];

function observeDeparture(
  draft: ObservationDraft,
  instance: InstanceDraft,
  { history, fact }: Reading,
  departure: Entry,
  target: Peer,
): void {
  const arrival = arrivalOf(departure, fact.node, target);
  const progress: Progress = {
    left: verdictOf(departure, true),
    arrived: arrival === undefined ? "pending" : verdictOf(arrival, true),
    sourceLost: draft.distrusted.has(fact.node),
    sourceSettled: isSettledAfter(history.entries, departure),
    targetOnline: target.node.presence === "online",
    targetKnown: target.entries.some(({ status }) => status !== STATUS.pending),
    targetSettled: isSettledAfter(target.entries, arrival ?? departure),
    targetRuns: arrival === undefined && isFoundAfter(target.entries, departure),
  };
  const finding = RULES.find(([applies]) => applies(progress))?.[1] ?? {};
  const failed = { failure: failureOf(arrival ?? departure), recovery: "restart" } as const;

  if (finding.source === "stopped") Object.assign(fact, { role: "Stopped", failed: undefined, changed: undefined });
  if (finding.source === "failed") fact.failed ??= failed;

  if (finding.target !== undefined && !progress.targetSettled) {
    const suspected = suspect(instance, target.node, history.id);
    if (suspected !== undefined && finding.target === "failed") suspected.failed = failed;
  }
  if (finding.source === "failed") prefer(instance, fact);
  if (finding.unfinished !== undefined) {
    instance.migrations.push({ kind: finding.unfinished, source: fact.node, target: target.node });
  }
}

/**
 * The migrate_from that belongs to a migrate_to. An entry belongs to an earlier migration if it precedes the
 * migrate_to, and a later operation on the target has settled the state.
 */
function arrivalOf(departure: Entry, source: NodeDraft, { entries }: Peer): Entry | undefined {
  const arrival = entries.findLast(
    ({ operation, element }) => operation === "migrate_from" && element.attributes["migrate_source"] === source.name,
  );
  const isEarlier =
    arrival !== undefined && isSettledAfter(entries, arrival) && compareWithoutCallIds(arrival, departure) < 0;
  return isEarlier ? undefined : arrival;
}

/** Whether a node's history settles the resource's state after an event, on that node or another. */
function isSettledAfter(entries: readonly Entry[], event: Entry): boolean {
  const position = entries.findIndex(({ element }) => element === event.element);
  const isLater = (entry: Entry, index: number): boolean =>
    position >= 0 ? index > position && entry.callId !== event.callId : compareWithoutCallIds(entry, event) > 0;
  return entries.some((entry, index) => isLater(entry, index) && isDecisive(entry));
}

function isFoundAfter(entries: readonly Entry[], event: Entry): boolean {
  const last = entries.findLast(isDecisive);
  return last !== undefined && isProbe(last) && last.result === 0 && compareWithoutCallIds(last, event) > 0;
}

function isDecisive(entry: Entry): boolean {
  if (entry.status === STATUS.pending) return false;
  return isProbe(entry) ? verdictOf(entry, true) !== "failed" : DECISIVE.has(entry.operation);
}

/**
 * Notes that the resource may be active on the node, whatever its history there says. Returns the fact if it has
 * changed.
 */
function suspect(instance: InstanceDraft, node: NodeDraft, historyId: string): FactDraft | undefined {
  if (node.presence !== "online") return undefined;
  const fact = ensureFact(instance, node, historyId);
  prefer(instance, fact);
  if (isActive(fact)) return undefined;

  fact.role = instance.service.pool?.promotable === true ? "Unpromoted" : "Started";
  return fact;
}

/** Moves the fact to the front. Other things being equal, an instance is recovered on the node of its first fact. */
function prefer({ facts }: InstanceDraft, fact: FactDraft): void {
  facts.sort((a, b) => Number(b === fact) - Number(a === fact));
}
