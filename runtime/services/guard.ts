// Admission control for client changes. It runs on the coordinator, so that no client of any release can bypass it.
//
// It protects the safety state: the records that the cluster keeps in the configuration for its own use
// (model/records/safety-state.ts). If a client replaces the whole configuration, the current records are kept. An edit
// aimed directly at such a record is refused, because ignoring it would report a false success.

import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import type { ProposedChange } from "../kernel/cib/replication.ts";
import { elementAt } from "../kernel/cib/version.ts";
import type { CibEdit, ConfigurationProblem } from "../kernel/messages.ts";
import { lastWritten } from "../model/cib/moment.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { ADDRESS, LOST } from "../model/cib/remote-nodes.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { BOOT } from "../model/fencing/boots.ts";
import { RESTART } from "../model/fencing/restarts.ts";
import { FENCE_WAITS } from "../model/fencing/waits.ts";
import { refusedFiles } from "../model/files/rules.ts";
import { withActivations } from "../model/records/activation.ts";
import { remoteKeyRecords, SECRET_REQUEST } from "../model/records/cluster-secrets.ts";
import { holdOf } from "../model/records/cluster-stop.ts";
import { withCreations } from "../model/records/creations.ts";
import { withBindingsFollowing } from "../model/records/data-bindings.ts";
import { withFormerFiles } from "../model/records/former-files.ts";
import { withoutEndedLifetimes } from "../model/records/lifetimes.ts";
import { withNewResources } from "../model/records/never-run.ts";
import { WATCHDOG_PROMISE } from "../model/records/node-records.ts";
import { withoutOutdatedResults } from "../model/records/proofs.ts";
import { rosterOf } from "../model/records/roster.ts";
import {
  CLUSTER_SECRET,
  keepSafetyState,
  recordName,
  type SafetyRecord,
  safetyChanges,
} from "../model/records/safety-state.ts";
import { LEFT_RUNNING, OPEN_INCARNATION } from "../model/status/nodes.ts";
import { OWN_REQUEST } from "../model/watchdog.ts";
import { standingOf } from "./controller/status/file-standing.ts";
import { activeResources } from "./controller/status/history.ts";
import { type ConfiguredNode, DOWN, INCARNATION, isDown, missingNodes } from "./controller/status/node-states.ts";
import { committedVoters } from "./controller/voters.ts";
import { recordedFootprint } from "./footprint.ts";
import { refusedDeletion } from "./remote/deletion.ts";
import { withUnusedNodes } from "./remote/first-key.ts";
import { ISSUED_EPOCH, OWNER, remoteState, remoteStates, SILENCE } from "./remote/node-state.ts";

export interface GuardConfig {
  readonly nodes: readonly ConfiguredNode[];
}

/** Returns the CIB to use, or a refusal. */
export function guardChange(config: GuardConfig, change: ProposedChange): Element | ConfigurationProblem {
  const { previous, next } = change;
  const isSame = childNamed(next, "configuration") === childNamed(previous, "configuration");
  // Each check returns the text of its refusal, if it refuses.
  const guarded = refusedStatus(config, previous, next) ?? (isSame ? next : guardConfiguration(config, change));
  if (typeof guarded === "string") return { code: "protected", text: guarded };
  // The change that stores the first key of a remote node also records that the node runs nothing.
  return change.request.id.startsWith(SECRET_REQUEST) ? withUnusedNodes(previous, guarded) : guarded;
}

function guardConfiguration(
  { nodes }: GuardConfig,
  { request, from, previous, next, epochMs }: ProposedChange,
): Element | string {
  if (holdsServices(previous) && holdOf(next) !== undefined && !holdsServices(next))
    return 'The cluster is stopped, and nodes that are absent are not fenced meanwhile. Start the services with "systole cluster start".';
  const deletion = refusedDeletion(previous, next);
  if (deletion !== undefined) return deletion;
  const ofFiles = refusedFiles(next);
  if (ofFiles !== undefined) return ofFiles;

  // Safety records belong to node ids, so first restore any missing <node>. Prefer the roster to this node's file: a
  // node that only the file names would be fenced once it is listed.
  const listed = applyEdits(next, missingNodes(next, rosterOf(previous)?.nodes ?? nodes));
  const wanted = listed.ok ? listed.cib : next;

  // Refuse a direct edit of a record that only the cluster writes. Such a kind of record has the text `instead`, which
  // tells the operator what to do. A node may still write its own watchdog promise (watchdog/README.md), and the
  // records of the secrets that it stores.
  const targeted = new Set(request.edits.flatMap((edit) => targetedNames(edit, previous, next)));
  const isOwnPromise = ({ name, node }: SafetyRecord) =>
    name === WATCHDOG_PROMISE && node?.attributes["id"] === `${from}` && request.id.includes(OWN_REQUEST);
  const isOwnSecret = ({ kind }: SafetyRecord) => kind === CLUSTER_SECRET && request.id.startsWith(SECRET_REQUEST);
  const changes = safetyChanges(previous, wanted);
  const forbidden = [...changes.from, ...changes.to].find(
    (record) =>
      record.kind.instead !== undefined && targeted.has(record.name) && !isOwnPromise(record) && !isOwnSecret(record),
  );
  if (forbidden !== undefined) return `Only the cluster writes ${recordName(forbidden)}. ${forbidden.kind.instead}`;

  // Every other record keeps its value, unless it was edited directly or its node is removed.
  const isOfRemovedNode = ({ node }: SafetyRecord) =>
    node !== undefined && !isListed(wanted, node.attributes["id"] ?? "");
  const mayChange = (record: SafetyRecord) => targeted.has(record.name) || isOfRemovedNode(record);
  const kept = withoutEndedLifetimes(keepSafetyState(wanted, previous, mayChange).cib);
  const completed = withNewResources(previous, withActivations(previous, withBindingsFollowing(previous, kept)));
  const recorded = withFormerFiles(previous, completed, (id) => standingOf(previous, id));
  return withoutOutdatedResults(previous, withCreations(previous, recorded, epochMs));
}

/**
 * True if `cluster stop` is in effect (its property set, the hold, exists), and keeps all services stopped. That
 * command turns startup fencing off, which is safe only while nothing may start.
 */
function holdsServices(cib: Element): boolean {
  return holdOf(cib) !== undefined && propertiesOf(cib, lastWritten(cib)).stopAll;
}

function isListed(cib: Element, id: string): boolean {
  return childNamed(childNamed(childNamed(cib, "configuration"), "nodes"), "node", id) !== undefined;
}

/** The nvpairs that an edit targets directly: by path, or as the only content of a new set. */
function targetedNames(edit: CibEdit, previous: Element, next: Element): string[] {
  if (edit.edit === "replace-configuration") return [];
  const put = edit.edit === "put" && edit.element.children.length === 1 ? edit.element.children[0] : undefined;
  const targets =
    edit.edit === "put" ? [edit.element, put] : [elementAt(previous, edit.path), elementAt(next, edit.path)];
  return targets.flatMap((target) => (target?.name === "nvpair" ? (target.attributes["name"] ?? []) : []));
}

/** The membership attributes of <node_state>. */
const MEMBERSHIP = [
  ...Object.keys(DOWN),
  "uname",
  INCARNATION,
  BOOT,
  OPEN_INCARNATION,
  RESTART,
  FENCE_WAITS,
  "remote_node",
  "node_fenced",
  OWNER,
  ISSUED_EPOCH,
  LEFT_RUNNING,
  LOST,
  SILENCE,
  ADDRESS,
];

/**
 * Refuses a client's edit of the status that would change whether a node is down, or what still runs there. Only a
 * fence, a confirmation or the node itself may show that a node runs nothing. A node without <node_state> is unclean.
 */
function refusedStatus(config: GuardConfig, previous: Element, next: Element): string | undefined {
  if (childNamed(previous, "status") === childNamed(next, "status")) return undefined;
  const listed = childrenNamed(childNamed(childNamed(previous, "configuration"), "nodes"), "node");
  const ids = [
    ...[...listed, ...remoteStates(previous)].map(({ attributes }) => attributes["id"] ?? ""),
    ...(committedVoters(previous)?.keys() ?? []),
    ...remoteKeyRecords(previous).keys(),
  ];
  for (const id of new Set(ids.map(String))) {
    if (mayChangeState(id, previous, next)) continue;
    const isRemote = remoteState(previous, id) !== undefined || remoteKeyRecords(previous).has(id);
    const name = config.nodes.find((node) => `${node.id}` === id)?.name ?? (isRemote ? id : `node ${id}`);
    return `Only the cluster records whether ${name} is down and what still runs there. Start ${name}, or fence it: "systole fence ${name}".`;
  }
  return undefined;
}

/**
 * Whether a client may make this change to a node's <node_state>. It may create a state only for a node that is
 * recorded as running nothing, and delete one only if the node is down without services. Otherwise it must keep the
 * membership attributes, and the history of each service that an absent node has left running.
 */
function mayChangeState(id: string, previous: Element, next: Element): boolean {
  const before = nodeState(previous, id);
  const after = nodeState(next, id);
  if (before === after) return true;
  // Allows `cluster start` without a node that stopped with the cluster.
  if (before === undefined) return recordedFootprint(previous, id).runs === "nothing";
  // A member is probed again if its history is deleted; an absent node cannot be.
  const leftRunning = before.attributes["in_ccm"] === "true" ? [] : activeResources(previous, id);
  if (after === undefined) return isDown(before) && leftRunning.length === 0;
  const stillRunning = new Set(leftRunning.length === 0 ? [] : activeResources(next, id));
  return (
    MEMBERSHIP.every((name) => before.attributes[name] === after.attributes[name]) &&
    leftRunning.every((resource) => stillRunning.has(resource))
  );
}
