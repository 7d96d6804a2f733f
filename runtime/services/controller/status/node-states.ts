// Reconciles each <node_state in_ccm crmd join expected> with the view, in the form of Pacemaker 2.1.5.
//
// A member is online. An absent node is down if it left cleanly or was fenced, and otherwise unclean until it is fenced
// or returns. See ../node-states.md.

import { childNamed, type Element, element, withAttributes } from "../../../kernel/cib/element.ts";
import { stepOf } from "../../../kernel/cib/version.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit, QuorumState } from "../../../kernel/messages.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { configuredNode, configuredNodes, NODES } from "../../../model/cib/sections.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import { restartIn } from "../../../model/fencing/restarts.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { isLocked, SHUTDOWN_LOCK } from "../../../model/records/shutdown-lock.ts";
import { INCARNATION } from "../../../model/status/nodes.ts";
import { sameText } from "../../../model/values/text.ts";
import { attributeEdit, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import type { TransitionGraph } from "../../transition.ts";
import { endedWithNode } from "../maintenance/unmanaged.ts";
import { metaOf } from "../transition/operations.ts";
import { activeResources, historyPath } from "./history.ts";
import { keepLockEdits } from "./shutdown-locks.ts";

export { INCARNATION };

export interface ConfiguredNode {
  readonly id: NodeId;
  readonly name: string;
}

export interface NodeStateUpdate {
  readonly edits: readonly CibEdit[];
  /** The state change to report, if any. */
  readonly became?: "online" | "restarted" | "unclean" | "down";
  /** The incarnation whose fence makes it down. */
  readonly fencedIncarnation?: Incarnation;
}

/**
 * The edits that bring a node's <node_state> into line with the view. `fenced` is its last incarnation that was
 * confirmed off. `unfenced` is an incarnation that must be fenced before the node runs resources, even if a later one
 * is a member.
 */
export function nodeStateUpdate(
  cib: Element,
  node: ConfiguredNode,
  quorumState: QuorumState,
  fenced: Incarnation | undefined,
  unfenced: Incarnation | undefined,
): NodeStateUpdate {
  const state = nodeState(cib, `${node.id}`);
  const member = quorumState.view.members.find((candidate) => candidate.id === node.id);
  // A member that was confirmed off is gone, even before the failure detector notices.
  const isFenced = member !== undefined && fenced !== undefined && fenced >= member.incarnation;
  if (member !== undefined && !isFenced && unfenced === undefined) return memberUpdate(state, node, member.incarnation);
  if (state === undefined) return { edits: [] };
  if (member !== undefined && !isFenced) return uncleanUpdate(cib, state, node, unfenced);

  // The node is absent, or was confirmed off.
  const incarnation = unfenced ?? Number(state.attributes[INCARNATION] ?? 0);
  if (isDown(state)) return { edits: endedEdits(cib, state, `${node.id}`) };
  if (isOff(quorumState, node.id, incarnation) || (fenced !== undefined && fenced >= incarnation)) {
    return { edits: downEdits(cib, node), became: "down", fencedIncarnation: incarnation };
  }
  if (hasLeft(quorumState, node.id, incarnation)) return { edits: leftEdits(cib, node), became: "down" };
  return uncleanUpdate(cib, state, node, unfenced);
}

const ONLINE = { in_ccm: "true", crmd: "online", join: "member" } as const;
const NOTHING_CHANGES: NodeStateUpdate = { edits: [] };

function hasAttributes(state: Element, wanted: Readonly<Record<string, string>>): boolean {
  for (const name in wanted) if (state.attributes[name] !== wanted[name]) return false;
  return true;
}

function isRecordedOnline(state: Element, node: ConfiguredNode, expected: string): boolean {
  const { uname, expected: recorded } = state.attributes;
  return uname === node.name && recorded === expected && hasAttributes(state, ONLINE);
}

function memberUpdate(state: Element | undefined, node: ConfiguredNode, incarnation: Incarnation): NodeStateUpdate {
  const id = `${node.id}`;
  const sameIncarnation = state !== undefined && state.attributes[INCARNATION] === `${incarnation}`;
  // A member that has the permission to leave keeps it.
  const expected = sameIncarnation && isLeaving(state) ? "down" : "member";
  // Fast path: this runs after every step.
  if (sameIncarnation && isRecordedOnline(state, node, expected)) return NOTHING_CHANGES;

  const wanted = { uname: node.name, ...ONLINE, expected, [INCARNATION]: `${incarnation}` };
  // A restarted member that was not admitted at once keeps the start records that it has reported.
  const isOwnReport = sameIncarnation || restartIn(state)?.incarnation === incarnation;
  const edits = isOwnReport ? [] : forgetEdits(state, id);
  edits.push({ edit: "set", path: nodeStatePath(id), attributes: wanted });
  const before = state?.attributes[INCARNATION];
  const restarted = before !== undefined && !sameIncarnation && state?.attributes["in_ccm"] === "true";
  return { edits, became: restarted ? "restarted" : "online" };
}

/** Whether the node is still a member, but has the coordinator's permission to leave. */
export function isLeaving(state: Element | undefined): boolean {
  return state?.attributes["expected"] === "down" && state.attributes["in_ccm"] === "true";
}

const BEFORE_LEAVING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to"]);

/** Nodes on which the plan stops something. A fence counts, because the plan has no explicit stops for it. */
export function busyNodes(graph: TransitionGraph): ReadonlySet<string | undefined> {
  const ending = graph.synapses.filter(({ action }) =>
    action.kind === "resource"
      ? BEFORE_LEAVING.has(action.operation)
      : action.operation === "stonith" && metaOf(action, "stonith_action") !== "on",
  );
  return new Set(ending.map(({ action }) => action.nodeId));
}

/**
 * Withdraws the permission to leave from nodes on which the plan stops something, as when their maintenance has ended.
 */
export function stayEdits(graph: TransitionGraph, cib: Element, nodes: readonly ConfiguredNode[]): CibEdit[] {
  const busy = busyNodes(graph);
  return nodes
    .filter(({ id }) => busy.has(`${id}`) && isLeaving(nodeState(cib, `${id}`)))
    .map(({ id }) => ({ edit: "set", path: nodeStatePath(`${id}`), attributes: { expected: "member" } }));
}

/** Whether the node has left cleanly or was fenced. */
export function isDown(state: Element): boolean {
  return state.attributes["in_ccm"] === "false" && state.attributes["expected"] === "down";
}

/** Whether this very incarnation has left cleanly. The leave of a later one says nothing about its services. */
function hasLeft(quorumState: QuorumState, id: NodeId, incarnation: Incarnation): boolean {
  const left = quorumState.view.departures.some(
    (departure) => departure.id === id && departure.cause === "left" && departure.incarnation === incarnation,
  );
  const isThis = (member: QuorumState["missing"][number]) => member.id === id && member.incarnation === incarnation;
  return left || quorumState.missing.some((member) => isThis(member) && member.account === "left");
}

/** Whether this incarnation or a later one was fenced. A fence also ends all earlier incarnations. */
function isOff(quorumState: QuorumState, id: NodeId, incarnation: Incarnation): boolean {
  return quorumState.missing.some(
    (member) => member.id === id && member.account === "fenced" && member.incarnation >= incarnation,
  );
}

function uncleanUpdate(
  cib: Element,
  state: Element,
  node: ConfiguredNode,
  unfenced: Incarnation | undefined,
): NodeStateUpdate {
  // Name the lost incarnation, so that another coordinator does not mistake a later one's leave for its own.
  const wanted = unfenced === undefined ? UNCLEAN : { ...UNCLEAN, [INCARNATION]: `${unfenced}` };
  const differs = !hasAttributes(state, wanted);
  const overrides = [
    ...SHUTDOWN_ATTRIBUTES.flatMap((name) => overrideEdit(cib, `${node.id}`, name) ?? []),
    ...unlockEdits(state, `${node.id}`),
  ];
  if (!differs) return { edits: overrides };
  return {
    edits: [{ edit: "set", path: nodeStatePath(`${node.id}`), attributes: wanted }, ...overrides],
    became: "unclean",
  };
}

/** A cache, because the state of a lost node is examined again after each result of its failover. */
const statesWithoutLocks = new WeakSet<Element>();

/** Removes the shutdown locks of a node that has crashed during its shutdown. Without fencing, nothing else would. */
function unlockEdits(state: Element, id: string): CibEdit[] {
  const locked = statesWithoutLocks.has(state) ? [] : historiesOf(state).filter(isLocked);
  if (locked.length === 0) statesWithoutLocks.add(state);

  return locked
    .map((history) => withAttributes(history, { [SHUTDOWN_LOCK]: undefined }))
    .map((history) => ({ edit: "put", parent: historyPath(id), element: history }));
}

/**
 * The attributes that are removed from a lost node. With them, the scheduler would treat it as shut down or fenced,
 * although it may have been lost before it had stopped its services.
 */
const SHUTDOWN_ATTRIBUTES = ["shutdown", "terminate"];

/** Removes a transient attribute. A permanent one is the user's, so it is overridden by a transient "0" instead. */
function overrideEdit(cib: Element, id: string, name: string): CibEdit | undefined {
  const value = nodeAttributes(configurationAt(cib, lastWritten(cib)), id).has(name) ? "0" : null;
  return (transientAttribute(cib, id, name) ?? null) === value ? undefined : attributeEdit(cib, id, name, value);
}

/**
 * A clean leave. Unmanaged services keep their history, so they are not started elsewhere; if they become managed
 * before the node returns, it is fenced.
 */
function leftEdits(cib: Element, node: ConfiguredNode): CibEdit[] {
  const id = `${node.id}`;
  if (activeResources(cib, id).length === 0) return [...downEdits(cib, node), ...keepLockEdits(cib, id)];
  const transient = transientPairs(cib, id).filter((pair) => pair.attributes["name"] !== "maintenance");
  const edits = transient.flatMap((pair) => attributeEdit(cib, id, pair.attributes["name"] ?? "", null) ?? []);
  return [...edits, { edit: "set", path: nodeStatePath(id), attributes: { uname: node.name, ...DOWN } }];
}

/** Deletes the histories of what has ended with the process of a node that is down. */
export function endedEdits(cib: Element, state: Element, id: string): CibEdit[] {
  if (historiesOf(state).length === 0) return [];

  const ended = endedWithNode(cib, configurationAt(cib, lastWritten(cib)), id);
  return ended.map((history) => ({ edit: "delete", path: [...historyPath(id), stepOf(history)] }));
}

export const DOWN = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" } as const;
export const UNCLEAN = { ...DOWN, expected: "member" } as const;

/** Marks a node as down, and deletes its history and attributes. */
export function downEdits(cib: Element, node: ConfiguredNode): CibEdit[] {
  const id = `${node.id}`;
  const attributes = { uname: node.name, ...DOWN };
  return [...forgetEdits(nodeState(cib, id), id), { edit: "set", path: nodeStatePath(id), attributes }];
}

/** Deletes the history and the attributes. */
export function forgetEdits(state: Element | undefined, id: string): CibEdit[] {
  const parts = ["lrm", "transient_attributes"].flatMap((name) => childNamed(state, name) ?? []);
  return parts.map((part) => ({ edit: "delete", path: [...nodeStatePath(id), stepOf(part)] }));
}

/** The node of this name in the CIB's <nodes>. */
export function listedNode(cib: Element, name: string): ConfiguredNode | undefined {
  const id = Number(listedAs(cib, name)?.attributes["id"]);
  return Number.isInteger(id) ? { id, name } : undefined;
}

function listedAs(cib: Element, name: string): Element | undefined {
  return configuredNodes(cib).find(({ attributes }) => attributes["uname"] === name);
}

/**
 * Lists every configured node as a cluster member with the right id and name; otherwise the scheduler could skip a
 * fence or fence the wrong machine. An imported CIB may use other ids; its settings follow the name.
 */
export function missingNodes(cib: Element, nodes: readonly ConfiguredNode[]): CibEdit[] {
  const wrong = nodes.filter(({ id, name }) => {
    const { uname = "", type } = configuredNode(cib, `${id}`)?.attributes ?? {};
    return !sameText(uname, name) || type === "remote";
  });
  const moved = wrong.flatMap(({ id, name }) => {
    const before = listedAs(cib, name)?.attributes["id"];
    return before === undefined || before === `${id}` ? [] : [before];
  });
  const puts = wrong.map(({ id, name }): CibEdit => {
    const renamed = moved.includes(`${id}`) ? undefined : configuredNode(cib, `${id}`);
    const before = listedAs(cib, name) ?? renamed ?? element("node");
    const type = before.attributes["type"] === "remote" ? undefined : before.attributes["type"];
    return { edit: "put", parent: NODES, element: withAttributes(before, { uname: name, type, id: `${id}` }) };
  });
  return [...moved.map((id): CibEdit => ({ edit: "delete", path: [...NODES, { name: "node", id }] })), ...puts];
}
