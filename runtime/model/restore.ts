// Builds the store for `systole restore`: the backup's configuration and history, with the newest known safety state.

import { type Element, withChildren } from "../kernel/cib/element.ts";
import { History } from "../kernel/cib/history.ts";
import { compareLogs } from "../kernel/cib/log.ts";
import { makePatchset } from "../kernel/cib/patchset.ts";
import { versionOf, withVersion } from "../kernel/cib/version.ts";
import type { LogEntry, LogSnapshot } from "../kernel/messages.ts";
import { isSameList, type NodeList } from "./node-list.ts";
import { keepDrbdFences } from "./records/drbd-fences.ts";
import { withoutNeverRun } from "./records/never-run.ts";
import { ROSTER_PROPERTY, rosterOf } from "./records/roster.ts";
import {
  ACTIVATION,
  isEmptyCluster,
  keepSafetyState,
  type SafetyRecord,
  safetyRecords,
  WEB_REVOCATION,
} from "./records/safety-state.ts";

/**
 * `present` is the store that is replaced, if the node has a readable one. Where that is at least as new as the backup,
 * its safety state stays. `nodes` is the list in the configuration file. The members of the backup's last view are left
 * out: nobody waits for machines that may not exist any more.
 */
export function restoredSnapshot(
  backup: LogSnapshot,
  present: LogSnapshot | undefined,
  nodes: NodeList = [],
): LogSnapshot {
  const position = { ...backup.position, promisedMembers: [], intact: true, empty: false };
  if (present === undefined || isEmptyCluster(present.cib) || compareLogs(present.position, backup.position) < 0)
    return withChange({ ...backup, position }, forNewCluster(backup.cib, present?.cib, nodes));
  // Among restored nodes, the one with the newest store must win: a fenced node does not know its own cut-off record.
  const { adoptedPrimary, promisedPrimary } = present.position;
  const ranked = { ...backup, position: { ...position, adoptedPrimary, promisedPrimary } };
  // The settings are the backup's, so they are as active as they were then.
  const kept = keepSafetyState(backup.cib, present.cib, ({ kind }) => kind === ACTIVATION).cib;
  return withChange(ranked, keepDrbdFences(withoutNeverRun(kept), present.cib).cib);
}

/**
 * Keeps only the records that a new cluster may take from a backup, and an older store's restrictions on its nodes and
 * on tokens.
 */
function forNewCluster(backup: Element, older: Element | undefined, nodes: NodeList): Element {
  // The configuration file defines the nodes. A matching roster is kept, and with it the ids that must not be reused.
  const roster = rosterOf(backup);
  const isSettled = roster !== undefined && roster.unstarted.length + roster.outdated.length === 0;
  const hasSameNodes = isSettled && isSameList(roster.nodes, nodes);
  const isTaken = ({ kind, name }: SafetyRecord) =>
    kind.fromBackup === true || (name === ROSTER_PROPERTY && hasSameNodes);
  const { cib } = keepSafetyState(backup, withChildren(backup, []), isTaken);
  if (older === undefined) return cib;
  const isInBackup = ({ key }: SafetyRecord) => safetyRecords(cib).some((record) => record.key === key);
  const isRestriction = ({ node, kind }: SafetyRecord) =>
    kind === WEB_REVOCATION || (node !== undefined && kind.fromBackup === true);
  return keepSafetyState(cib, older, (record) => !isRestriction(record) || isInBackup(record)).cib;
}

/**
 * Logs the difference from the backup. No primary view made it, so it has primary number 0 and never matches another
 * node's entry.
 */
function withChange(snapshot: LogSnapshot, changed: Element): LogSnapshot {
  if (changed === snapshot.cib) return snapshot;
  const version = versionOf(snapshot.cib);
  const cib = withVersion(changed, { ...version, epoch: version.epoch + 1 });
  const entry: LogEntry = {
    primaryNumber: 0,
    index: snapshot.position.index + 1,
    requestId: "restore",
    who: "systole restore",
    why: "the cluster keeps its own records",
    // The same on every node that is restored.
    epochMs: snapshot.history.at(-1)?.epochMs ?? 0,
    patchset: makePatchset(snapshot.cib, cib),
    durable: true,
  };
  const history = new History(snapshot.history);
  history.add(entry, snapshot.cib, cib);
  const position = { ...snapshot.position, primaryNumber: entry.primaryNumber, index: entry.index };
  return { ...snapshot, cib, position, history: history.changes };
}
