// What the status section says of each node: <node_state in_ccm crmd join expected>, kept equal to the agreed view.
//
// A member of the view is online. A node that is not in it is down when it left cleanly or was confirmed off; anything else makes it
// unclean (expected to be a member and not one), which only a fence, or its coming back, ends. Which life of a node an element speaks of
// stands in systole-incarnation, so what an earlier life did is not taken for what this one does.
// Source of the form: node_state as Pacemaker 2.1.5 writes it.

import { childNamed, childrenNamed, type Element, element, withAttributes } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit, Standing } from "../../../kernel/messages.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { lastWritten } from "../../../model/cib/moment.ts";
import { nodeAttributes } from "../../../model/cib/node-attributes.ts";
import { sameText } from "../../../model/values/text.ts";
import { attributeEdit, nodeState, nodeStatePath, transientAttribute, transientPairs } from "../../attributes/edits.ts";
import type { TransitionGraph } from "../../transition.ts";
import { metaOf } from "../transition/operations.ts";
import { activeResources } from "./history.ts";

/** The attribute of <node_state> that names the life of the node it speaks of. */
export const INCARNATION = "systole-incarnation";

/** The attribute of <node_state> in which a life says where it runs: INCARNATION.MACHINE.BOOT. It may be that of a later life than the element speaks of. */
export const BOOT = "systole-boot";

/** MACHINE.BOOT of a node by the status; empty where it is not known. */
export function statusBoot(cib: Element, id: string): string {
  return nodeState(cib, id)?.attributes[BOOT]?.split(".").slice(1).join(".") ?? "";
}

export interface ConfiguredNode {
  readonly id: NodeId;
  readonly name: string;
}

/** What a node is now, and the edits that make the status say so. */
export interface NodeStateUpdate {
  readonly edits: readonly CibEdit[];
  /** What has changed for people; undefined when nothing has. */
  readonly became?: "online" | "restarted" | "unclean" | "down";
  /** The incarnation whose fence makes it down. */
  readonly fencedIncarnation?: Incarnation;
}

/**
 * Compares what the status says of a node with the view. `fenced` is the last life of it that was read as off; `haunting` is an earlier
 * life of it that is not accounted for, whether a later one is here or has left again.
 */
export function nodeStateUpdate(
  cib: Element,
  node: ConfiguredNode,
  standing: Standing,
  fenced: Incarnation | undefined,
  haunting: Incarnation | undefined,
): NodeStateUpdate {
  const state = nodeState(cib, `${node.id}`);
  const member = standing.view.members.find((candidate) => candidate.id === node.id);
  // A member that was read as off is none any more; the view will say so when its silence was noticed.
  const wasRead = member !== undefined && fenced !== undefined && fenced >= member.incarnation;
  if (member !== undefined && !wasRead && haunting === undefined) return memberUpdate(state, node, member.incarnation);
  if (state === undefined) return { edits: [] };
  if (member !== undefined && !wasRead) return uncleanUpdate(cib, state, node, haunting);
  const incarnation = haunting ?? Number(state.attributes[INCARNATION] ?? 0);
  if (isDown(state)) return { edits: [] };
  if (isOff(standing, node.id, incarnation) || (fenced !== undefined && fenced >= incarnation)) {
    return { edits: downEdits(cib, node), became: "down", fencedIncarnation: incarnation };
  }
  if (hasLeft(standing, node.id, incarnation)) return { edits: leftEdits(cib, node), became: "down" };
  return uncleanUpdate(cib, state, node, haunting);
}

const ONLINE = { in_ccm: "true", crmd: "online", join: "member" } as const;
const NOTHING_CHANGES: NodeStateUpdate = { edits: [] };

function hasAttributes(state: Element, wanted: Readonly<Record<string, string>>): boolean {
  for (const name in wanted) if (state.attributes[name] !== wanted[name]) return false;
  return true;
}

function saysOnline(state: Element, node: ConfiguredNode, expected: string): boolean {
  const { uname, expected: recorded } = state.attributes;
  return uname === node.name && recorded === expected && hasAttributes(state, ONLINE);
}

function memberUpdate(state: Element | undefined, node: ConfiguredNode, incarnation: Incarnation): NodeStateUpdate {
  const id = `${node.id}`;
  const sameLife = state !== undefined && state.attributes[INCARNATION] === `${incarnation}`;
  // "down" of a member: it has been told to leave, and does.
  const expected = sameLife && isLeaving(state) ? "down" : "member";
  // Nearly always so, and looked at after each step.
  if (sameLife && saysOnline(state, node, expected)) return NOTHING_CHANGES;
  const wanted = { uname: node.name, ...ONLINE, expected, [INCARNATION]: `${incarnation}` };
  const edits: CibEdit[] = [];
  if (state !== undefined && !sameLife) edits.push(...forgetEdits(state, id));
  edits.push({ edit: "set", path: nodeStatePath(id), attributes: wanted });
  const before = state?.attributes[INCARNATION];
  const restarted = before !== undefined && !sameLife && state?.attributes["in_ccm"] === "true";
  return { edits, became: restarted ? "restarted" : "online" };
}

/** It is still here, and its resources have moved away: it may go. */
export function isLeaving(state: Element | undefined): boolean {
  return state?.attributes["expected"] === "down" && state.attributes["in_ccm"] === "true";
}

/** What a node has to do before it goes. */
const BEFORE_LEAVING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to"]);

/** Ids of the nodes on which a plan ends something. A fence ends everything, and the plan has no stops of its own for that. */
export function busyNodes(graph: TransitionGraph): ReadonlySet<string | undefined> {
  const ending = graph.synapses.filter(({ action }) =>
    action.kind === "resource"
      ? BEFORE_LEAVING.has(action.operation)
      : action.operation === "stonith" && metaOf(action, "stonith_action") !== "on",
  );
  return new Set(ending.map(({ action }) => action.nodeId));
}

/**
 * Who was let go in maintenance, with services running, and is managed again before it has gone, has to stop them first: it stays until the
 * plan lets it go again.
 */
export function stayEdits(graph: TransitionGraph, cib: Element, nodes: readonly ConfiguredNode[]): CibEdit[] {
  const busy = busyNodes(graph);
  return nodes
    .filter(({ id }) => busy.has(`${id}`) && isLeaving(nodeState(cib, `${id}`)))
    .map(({ id }) => ({ edit: "set", path: nodeStatePath(`${id}`), attributes: { expected: "member" } }));
}

/** The status says that it is gone for good. */
export function isDown(state: Element): boolean {
  return state.attributes["in_ccm"] === "false" && state.attributes["expected"] === "down";
}

/** A life that leaves speaks for itself alone. */
function hasLeft(standing: Standing, id: NodeId, incarnation: Incarnation): boolean {
  const left = standing.view.departures.some(
    (departure) => departure.id === id && departure.cause === "left" && departure.incarnation === incarnation,
  );
  const isThis = (member: Standing["missing"][number]) => member.id === id && member.incarnation === incarnation;
  return left || standing.missing.some((member) => isThis(member) && member.account === "left");
}

/** Power that goes ends every life before. */
function isOff(standing: Standing, id: NodeId, incarnation: Incarnation): boolean {
  return standing.missing.some(
    (member) => member.id === id && member.account === "fenced" && member.incarnation >= incarnation,
  );
}

function uncleanUpdate(
  cib: Element,
  state: Element,
  node: ConfiguredNode,
  haunting: Incarnation | undefined,
): NodeStateUpdate {
  const lost = { in_ccm: "false", crmd: "offline", join: "down", expected: "member" };
  // The life that is lost is named, so that a coordinator that never met it does not take a later one's leave for its own.
  const wanted = haunting === undefined ? lost : { ...lost, [INCARNATION]: `${haunting}` };
  const differs = !hasAttributes(state, wanted);
  const overrides = EXCUSES.flatMap((name) => overrideEdit(cib, `${node.id}`, name) ?? []);
  if (!differs) return { edits: overrides };
  return {
    edits: [{ edit: "set", path: nodeStatePath(`${node.id}`), attributes: wanted }, ...overrides],
    became: "unclean",
  };
}

/**
 * With one of these attributes, the scheduler takes a lost node for one that has shut down or was fenced. Neither is known: it may have been lost
 * while it shut down or before its fence, a later incarnation may have set it, or a user.
 */
const EXCUSES = ["shutdown", "terminate"];

/** Removes a transient attribute. A permanent one is the user's, so it is overridden by a transient "0" instead. */
function overrideEdit(cib: Element, id: string, name: string): CibEdit | undefined {
  const value = nodeAttributes(configurationAt(cib, lastWritten(cib)), id).has(name) ? "0" : null;
  return (transientAttribute(cib, id, name) ?? null) === value ? undefined : attributeEdit(cib, id, name, value);
}

/**
 * A node that has left. What nobody managed there (maintenance) runs on, and its history stays to say so: it is not started elsewhere, and
 * when it is managed again before the node is back, the node is fenced first.
 */
function leftEdits(cib: Element, node: ConfiguredNode): CibEdit[] {
  const id = `${node.id}`;
  if (activeResources(cib, id).length === 0) return downEdits(cib, node);
  const passing = transientPairs(cib, id).filter((pair) => pair.attributes["name"] !== "maintenance");
  const forgotten = passing.map((pair) => attributeEdit(cib, id, pair.attributes["name"] ?? "", null));
  const edits = forgotten.filter((edit) => edit !== undefined);
  return [...edits, { edit: "set", path: nodeStatePath(id), attributes: { uname: node.name, ...DOWN } }];
}

/** Of a node that has stopped, and runs nothing. */
export const DOWN = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" } as const;

/** A node that is off, or gone for good: nothing of what it did is left. */
export function downEdits(cib: Element, node: ConfiguredNode): CibEdit[] {
  const id = `${node.id}`;
  const attributes = { uname: node.name, ...DOWN };
  const state = nodeState(cib, id);
  return [...(state === undefined ? [] : forgetEdits(state, id)), { edit: "set", path: nodeStatePath(id), attributes }];
}

function forgetEdits(state: Element, id: string): CibEdit[] {
  const edits: CibEdit[] = [];
  for (const name of ["lrm", "transient_attributes"]) {
    const part = childNamed(state, name);
    if (part === undefined) continue;
    const partId = part.attributes["id"];
    const step = partId === undefined ? { name } : { name, id: partId };
    edits.push({ edit: "delete", path: [...nodeStatePath(id), step] });
  }
  return edits;
}

/** A node of the CIB, by its name. */
export function listedNode(cib: Element, name: string): ConfiguredNode | undefined {
  const id = Number(listedAs(cib, name)?.attributes["id"]);
  return Number.isInteger(id) ? { id, name } : undefined;
}

function listedAs(cib: Element, name: string): Element | undefined {
  const listed = childNamed(childNamed(cib, "configuration"), "nodes");
  return childrenNamed(listed, "node").find(({ attributes }) => attributes["uname"] === name);
}

/**
 * The edits that list every configured node under its id and its name, as a cluster member. Otherwise the scheduler would not know the node, take it
 * for a remote one that needs no fence, or have another machine fenced. A CIB of another cluster may have the nodes under other ids; what it says of
 * a name stays with that name.
 */
export function missingNodes(cib: Element, nodes: readonly ConfiguredNode[]): CibEdit[] {
  const listed = childNamed(childNamed(cib, "configuration"), "nodes");
  const parent = [{ name: "configuration" }, { name: "nodes" }];
  const wrong = nodes.filter(({ id, name }) => {
    const { uname = "", type } = childNamed(listed, "node", `${id}`)?.attributes ?? {};
    return !sameText(uname, name) || type === "remote";
  });
  const moved = wrong.flatMap(({ id, name }) => {
    const before = listedAs(cib, name)?.attributes["id"];
    return before === undefined || before === `${id}` ? [] : [before];
  });
  const puts = wrong.map(({ id, name }): CibEdit => {
    const renamed = moved.includes(`${id}`) ? undefined : childNamed(listed, "node", `${id}`);
    const before = listedAs(cib, name) ?? renamed ?? element("node");
    const type = before.attributes["type"] === "remote" ? undefined : before.attributes["type"];
    return { edit: "put", parent, element: withAttributes(before, { uname: name, type, id: `${id}` }) };
  });
  return [...moved.map((id): CibEdit => ({ edit: "delete", path: [...parent, { name: "node", id }] })), ...puts];
}
