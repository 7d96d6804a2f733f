// The store that `systole restore` makes of a backup. The configuration and its history are the backup's; the safety state is as new as can be known.

import { type Element, withChildren } from "../kernel/cib/element.ts";
import { History } from "../kernel/cib/history.ts";
import { compareLogs } from "../kernel/cib/log.ts";
import { makePatchset } from "../kernel/cib/patchset.ts";
import { versionOf, withVersion } from "../kernel/cib/version.ts";
import type { LogEntry, LogSnapshot } from "../kernel/messages.ts";
import { isSameList, type NodeList } from "./node-list.ts";
import { ROSTER_PROPERTY, rosterOf } from "./records/roster.ts";
import { isEmptyCluster, keepSafetyState, type SafetyRecord, safetyRecords } from "./records/safety-state.ts";

/**
 * `present` is the store that is replaced, if the node has a readable one. Where that is at least as new as the backup, its safety state stays.
 * `nodes` is the list in the configuration file. The members of the backup's last view are left out: nobody waits for machines that may not exist any more.
 */
export function restoredSnapshot(
  backup: LogSnapshot,
  present: LogSnapshot | undefined,
  nodes: NodeList = [],
): LogSnapshot {
  const position = { ...backup.position, promisedMembers: [], intact: true, empty: false };
  if (present === undefined || isEmptyCluster(present.cib) || compareLogs(present.position, backup.position) < 0)
    return withChange({ ...backup, position }, forNewCluster(backup.cib, present?.cib, nodes));
  // Of several restored nodes, the one whose store was the newest must win: a node that was fenced does not know of its own mark.
  const { adoptedPrimary, promisedPrimary } = present.position;
  const ranked = { ...backup, position: { ...position, adoptedPrimary, promisedPrimary } };
  return withChange(ranked, keepSafetyState(backup.cib, present.cib).cib);
}

/** Only what a new cluster may take from a backup, and the restrictions that an older store has on its nodes. */
function forNewCluster(backup: Element, older: Element | undefined, nodes: NodeList): Element {
  // The configuration file says who the nodes are. A roster that says the same stays, and with it the ids that must not be used again.
  const roster = rosterOf(backup);
  const isSettled = roster !== undefined && roster.unstarted.length + roster.outdated.length === 0;
  const hasSameNodes = isSettled && isSameList(roster.nodes, nodes);
  const isTaken = ({ kind, name }: SafetyRecord) =>
    kind.fromBackup === true || (name === ROSTER_PROPERTY && hasSameNodes);
  const { cib } = keepSafetyState(backup, withChildren(backup, []), isTaken);
  if (older === undefined) return cib;
  const isInBackup = ({ key }: SafetyRecord) => safetyRecords(cib).some((record) => record.key === key);
  return keepSafetyState(
    cib,
    older,
    (record) => record.node === undefined || !record.kind.fromBackup || isInBackup(record),
  ).cib;
}

/**
 * What differs from the backup is one more change in the history. No primary view has made it, so it has the number 0 and is never taken for the
 * entry of that index in another node's log.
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
