// Builds the store that `systole restore` writes: the backup's configuration and history, with the newest known safety
// state (the records that must never be rolled back: records/safety-state.ts). The restored node has no vote until it
// takes part in founding an era, a new period of the log (runtime/kernel/quorum/eras.md).

import { assert } from "../kernel/assert.ts";
import { applyEdits } from "../kernel/cib/edits.ts";
import { type Element, sameElement, withChildren } from "../kernel/cib/element.ts";
import { History } from "../kernel/cib/history.ts";
import { compareLogs } from "../kernel/cib/log.ts";
import { makePatchset } from "../kernel/cib/patchset.ts";
import { versionOf, withVersion } from "../kernel/cib/version.ts";
import type { CibEdit, LogEntry, LogSnapshot } from "../kernel/messages.ts";
import { mapChildrenNamed } from "./cib/sections.ts";
import { entryOf, isSameList, mergeLists, type NodeList, votesOf } from "./node-list.ts";
import { keepAgentValues } from "./records/agent-values.ts";
import { withoutAgentValues } from "./records/agent-written.ts";
import { keepDrbdFences } from "./records/drbd/kept-fences.ts";
import { erasEdit, erasOf } from "./records/eras.ts";
import { withoutNeverRun } from "./records/never-run.ts";
import { type Roster, rosterEdit, rosterOf } from "./records/roster.ts";
import {
  ACTIVATION,
  clusterRecordEdit,
  isEmptyCluster,
  keepSafetyState,
  recordNamed,
  type SafetyRecord,
  safetyRecords,
  WEB_REVOCATION,
} from "./records/safety-state.ts";
import { isLastingRecord } from "./records/shared-record.ts";

const VOTERS = "systole-voters";

/**
 * The restored store. `present` is the store that is replaced, if the node has a readable one. If `present` is at least
 * as new as the backup, its safety state is kept. `nodes` is the list in the configuration file. The members of the
 * backup's last view are left out, so that no node waits for machines that may not exist any more.
 */
export function restoredSnapshot(
  backup: LogSnapshot,
  present: LogSnapshot | undefined,
  nodes: NodeList = [],
): LogSnapshot {
  const settings = mapChildrenNamed(backup.cib, "configuration", withoutAgentValues);
  const isNewer =
    present !== undefined && !isEmptyCluster(present.cib) && compareLogs(present.position, backup.position) >= 0;
  const cib = isNewer ? withStateOf(settings, present.cib) : forNewCluster(settings, present?.cib);

  const eras = [backup, present ?? backup].flatMap((snapshot) => erasOf(snapshot.cib));
  const edited = applyEdits(cib, [...memberEdits(cib, nodes), ...(eras.length > 0 ? [erasEdit(cib, eras)] : [])]);
  assert(edited.ok, "the records of a restore do not fit the configuration");

  // Take `adoptedPrimary` from the newer store, so that the restored node with the newest store wins. That matters
  // because a fenced node does not have the record that says it was cut off from its storage.
  const { adoptedPrimary } = (isNewer ? present : backup).position;
  const unpromised = { promisedPrimary: 0, promisedMembers: [], intact: false, empty: false };
  return withChange({ ...backup, position: { ...backup.position, adoptedPrimary, ...unpromised } }, edited.cib);
}

/** The backup with the safety state, the DRBD fence constraints and the agents' values of a newer CIB. */
function withStateOf(backup: Element, newer: Element): Element {
  // The settings come from the backup, so their activation records (records/activation.ts) come from there too.
  const kept = keepSafetyState(backup, newer, ({ kind }) => kind === ACTIVATION).cib;
  return keepAgentValues(keepDrbdFences(withoutNeverRun(kept), newer).cib, newer, undefined).cib;
}

/**
 * Adds the nodes of the file to the roster and to the voters. The cluster may have grown since the backup, and a
 * minority of it must not pass for a restored majority.
 */
function memberEdits(cib: Element, file: NodeList): CibEdit[] {
  const roster = rosterOf(cib);
  const nodes = mergeLists(file, roster?.nodes ?? []);
  const edits = roster === undefined ? [] : [rosterEdit(settledRoster(roster, nodes))];

  const entries = recordNamed(cib, VOTERS)?.pair.attributes["value"]?.match(/\d+:\d+/g);
  if (!entries) return edits;

  const idOf = (entry: string) => Number.parseInt(entry, 10);
  const isRenumbered = (id: number) => entryOf(roster?.nodes ?? [], id) && !entryOf(nodes, id);
  const kept = entries.filter((entry) => !isRenumbered(idOf(entry)));
  const added = nodes.filter((node) => votesOf(node) > 0 && !kept.some((entry) => idOf(entry) === node.id));
  const voters = [...kept, ...added.map((node) => `${node.id}:${votesOf(node)}`)].sort((a, b) => idOf(a) - idOf(b));
  return [...edits, clusterRecordEdit(cib, VOTERS, voters.join(" "))];
}

/**
 * The roster with these nodes, and without the changes that were under way at the time of the backup. Since then, an
 * unstarted node may have started, and an address may have changed.
 */
function settledRoster({ pendingLinks: _pending, formerLinks: _former, ...roster }: Roster, nodes: NodeList): Roster {
  return {
    ...roster,
    version: roster.version + (isSameList(roster.nodes, nodes) ? 0 : 1),
    nodes,
    lastId: Math.max(roster.lastId, ...nodes.map(({ id }) => id)),
    removed: roster.removed.filter(({ id }) => entryOf(nodes, id) === undefined),
    unstarted: [],
    outdated: [],
  };
}

/**
 * The backup for a node that has no newer store. Of the backup's safety state, only the kinds marked `fromBackup` stay,
 * and the shared records that do not age. The node's `older` store, if any, adds its restrictions: token revocations,
 * and records about nodes.
 */
function forNewCluster(backup: Element, older: Element | undefined): Element {
  const stays = (record: SafetyRecord) => record.kind.fromBackup === true || isLastingRecord(backup, record);
  const { cib } = keepSafetyState(backup, withChildren(backup, []), stays);
  if (older === undefined) return cib;
  const isInBackup = ({ key }: SafetyRecord) => safetyRecords(cib).some((record) => record.key === key);
  const isRestriction = ({ node, kind }: SafetyRecord) =>
    kind === WEB_REVOCATION || (node !== undefined && kind.fromBackup === true);
  return keepSafetyState(cib, older, (record) => !isRestriction(record) || isInBackup(record)).cib;
}

/**
 * Appends a log entry for the difference between the backup and `changed`. No primary view made the entry, so it has
 * primary number 0 and never matches another node's entry.
 */
function withChange(snapshot: LogSnapshot, changed: Element): LogSnapshot {
  if (sameElement(changed, snapshot.cib) && snapshot.position.index > 0) return snapshot;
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
