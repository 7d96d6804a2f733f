// What the <node_state> of a remote or guest node records about its connection. Its id is the node's name. The owner is
// the member that holds the connection, and an epoch numbers each ownership (docs/internals/remote-nodes.md).

import type { Element } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { memoize } from "../../kernel/objects.ts";
import { nodeState, nodeStatePath, nodeStates } from "../../model/cib/status-section.ts";
import { ISSUED_EPOCH, OWNER } from "../../model/status/nodes.ts";

export { ISSUED_EPOCH, OWNER };

/** Set while all members are to dial a silent node: the silence so far and the silence allowed, in milliseconds. */
export const SILENCE = "systole-silence";

/** The ids of the members that did not reach the node when another did. */
export const UNREACHED_BY = "systole-unreached-by";

export interface RemoteOwner {
  readonly member: NodeId;
  readonly incarnation: Incarnation;
  readonly epoch: number;
}

export function formatOwner({ member, incarnation, epoch }: RemoteOwner): string {
  return `${member}.${incarnation}.${epoch}`;
}

export function remoteState(cib: Element, name: string): Element | undefined {
  const state = nodeState(cib, name);
  return state?.attributes["remote_node"] === "true" ? state : undefined;
}

export function stateEdit(name: string, attributes: Readonly<Record<string, string | null>>): CibEdit {
  return { edit: "set", path: nodeStatePath(name), attributes: { uname: name, remote_node: "true", ...attributes } };
}

export function remoteStates(cib: Element): Element[] {
  return nodeStates(cib).filter(({ attributes }) => attributes["remote_node"] === "true");
}

/** The member that runs the node's operations. It may have left the cluster since. */
export function ownerOf(cib: Element, name: string): RemoteOwner | undefined {
  const state = remoteState(cib, name);
  return state?.attributes[OWNER] ? ownerIn(state) : undefined;
}

const ownerIn = memoize(({ attributes }: Element): RemoteOwner => {
  const [member = 0, incarnation = 0, epoch = 0] = (attributes[OWNER] ?? "").split(".").map(Number);
  return { member, incarnation, epoch };
});

/** The highest epoch that a coordinator has issued for the node, or 0. */
export function issuedEpoch(cib: Element, name: string): number {
  return Number(remoteState(cib, name)?.attributes[ISSUED_EPOCH]) || 0;
}

export function unreachedBy(state: Element | undefined): NodeId[] {
  return state?.attributes[UNREACHED_BY]?.split(" ").map(Number) ?? [];
}

export function isConnected(state: Element | undefined): boolean {
  return state?.attributes["in_ccm"] === "true";
}

/** True if a coordinator has recorded an epoch in this state. A state from Pacemaker has none. */
export function hasSessionRecord(state: Element | undefined): boolean {
  return state?.attributes[ISSUED_EPOCH] !== undefined;
}

/** True if the state has only an epoch: the node has neither connected nor been fenced, so anything may run there. */
export function isUnseen({ attributes }: Element): boolean {
  return ISSUED_EPOCH in attributes && !("node_fenced" in attributes);
}

/** True if the node runs nothing: no member has attached to it since its first key, a clean stop or a fence. */
export function isUnused(state: Element): boolean {
  return !isUnseen(state) && state.attributes["expected"] === "down";
}

/** The attribute of a member on which the start of this connection has failed. */
export function failedStartAttribute(name: string): string {
  return `fail-count-${name}#start_0`;
}
