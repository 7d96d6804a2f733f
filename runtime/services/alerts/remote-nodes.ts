// Generates the alerts about remote and guest nodes that connect or are lost. Such nodes are in no view, so the alerts
// follow their <node_state> in the CIB.

import type { Element } from "../../kernel/cib/element.ts";
import { isSilent } from "../../model/status/remote-nodes.ts";
import { remoteStates } from "../remote/node-state.ts";
import { type AlertEvent, nodeJoined } from "./events.ts";

/** The node id of every remote node in an alert, as in Pacemaker. */
export const REMOTE_NODE_ID = 0;

/** Every member follows the states, so that a new coordinator repeats nothing. */
export class RemoteNodeAlerts {
  #connected: Set<string> | undefined;

  get connected(): readonly string[] {
    return [...(this.#connected ?? [])];
  }

  changes(cib: Element): AlertEvent[] {
    const before = this.#connected;
    const connected = new Set<string>();
    const alerts: AlertEvent[] = [];

    for (const state of remoteStates(cib)) {
      const { id: node = "", in_ccm: isUp, expected, node_fenced: fenced } = state.attributes;
      const wasUp = before?.has(node) === true;
      // While the connection moves from one member to another, the node does not count as lost.
      const isMoving = !isSilent(state) && expected !== "down";
      if (isUp === "true" || (wasUp && isMoving)) connected.add(node);
      if (before === undefined || connected.has(node) === wasUp) continue;

      const hasLeft = !isSilent(state) && !(Number(fenced) > 0);
      alerts.push(wasUp ? lost(node, hasLeft) : joined(node));
    }
    this.#connected = connected;
    return alerts;
  }
}

function joined(node: string): AlertEvent {
  return nodeJoined({ id: REMOTE_NODE_ID, name: node }, `The remote node ${node} is connected`);
}

function lost(node: string, hasLeft: boolean): AlertEvent {
  const text = `The remote node ${node} is not connected any more (${hasLeft ? "it left cleanly" : "it was lost"})`;
  const cause = hasLeft ? "left" : "silent";
  return { kind: "node", node, nodeId: REMOTE_NODE_ID, state: "lost", cause, primary: true, text };
}
