// What the <node_state> of a remote or guest node records about its connection. Its id is the node's name.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import type { Incarnation, NodeId } from "../../kernel/membership/view.ts";
import { nodeState } from "../attributes/edits.ts";

/** MEMBER.INCARNATION.EPOCH of the attached owner. */
export const OWNER = "systole-owner";

/** The last epoch that a coordinator has issued. */
export const ISSUED_EPOCH = "systole-epoch";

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

export function remoteStates(cib: Element): Element[] {
  const states = childrenNamed(childNamed(cib, "status"), "node_state");
  return states.filter(({ attributes }) => attributes["remote_node"] === "true");
}

/** The member that runs the node's operations. It may have left the cluster since. */
export function ownerOf(cib: Element, name: string): RemoteOwner | undefined {
  const text = remoteState(cib, name)?.attributes[OWNER];
  if (text === undefined || text === "") return undefined;

  const [member = 0, incarnation = 0, epoch = 0] = text.split(".").map(Number);
  return { member, incarnation, epoch };
}
