// Carries a member's node list as an attribute of its <node_state>.

import { formatNodeList, parseNodeList } from "../quorum/node-list-conflicts.ts";
import type { QuorumNode } from "../quorum/types.ts";
import { type Element, withAttributes } from "./element.ts";

const NODES = "systole-nodes";

export function withNodeList(own: Element, nodes: readonly QuorumNode[]): Element {
  const listed = nodes.filter(({ place }) => place !== undefined);
  return listed.length === 0 ? own : withAttributes(own, { [NODES]: formatNodeList(listed) });
}

/** The inverse. Without a list, only the sender's own id and name are known. */
export function withoutNodeList(received: Element | undefined): {
  readonly nodeState: Element | undefined;
  readonly nodes: readonly Pick<QuorumNode, "id" | "name">[];
} {
  if (received === undefined) return { nodeState: undefined, nodes: [] };
  const { id, uname, [NODES]: list } = received.attributes;
  if (list !== undefined)
    return { nodeState: withAttributes(received, { [NODES]: undefined }), nodes: parseNodeList(list) };
  return { nodeState: received, nodes: uname === undefined ? [] : [{ id: Number(id), name: uname }] };
}
