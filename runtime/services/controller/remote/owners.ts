// Reaches the executor of a remote node through the member that owns it.

import type { ExecutorOrder, NodeKey } from "../../operation.ts";
import { isConnected, ownerOf, remoteState } from "../../remote/node-state.ts";
import type { ControllerContext } from "../effects.ts";

/** Undefined unless the node is connected, and its owner is still a member. */
export function sessionEpoch(name: string, { writer, incarnationOf }: ControllerContext): number | undefined {
  const owner = ownerOf(writer.working, name);
  if (owner === undefined || incarnationOf(owner.member) !== owner.incarnation) return undefined;
  return isConnected(remoteState(writer.working, name)) ? owner.epoch : undefined;
}

export function sendOrder(to: NodeKey, order: ExecutorOrder, { writer, emit }: ControllerContext): void {
  if (typeof to !== "string") {
    emit({ type: "send", to, message: order });
    return;
  }

  const owner = ownerOf(writer.working, to);
  if (owner !== undefined)
    emit({ type: "send", to: owner.member, message: { type: "remote-order", remote: to, epoch: owner.epoch, order } });
}
