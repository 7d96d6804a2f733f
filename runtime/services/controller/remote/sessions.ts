// Reads and writes who owns each remote node. A session is one member's ownership, and is identified by its epoch. The
// record is in the status, so the next coordinator continues from it. docs/internals/remote-nodes.md has the terms.

import type { NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { CONNECTION_AGENT } from "../../../model/agent-names.ts";
import { LOST } from "../../../model/cib/remote-nodes.ts";
import { LEFT_RUNNING } from "../../../model/status/nodes.ts";
import type { ExecutorOrder, NodeKey } from "../../operation.ts";
import type { RemoteOrder, Session } from "../../remote/messages.ts";
import type { RemoteOwner } from "../../remote/node-state.ts";
import {
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  OWNER,
  ownerOf,
  remoteState,
  stateEdit,
  UNREACHED_BY,
  unreachedBy,
} from "../../remote/node-state.ts";
import { recordElement, reportEdit } from "../../start-records/reported.ts";
import { type ControllerContext, nodeName } from "../effects.ts";
import { isHealthyOn } from "../status/history.ts";
import { forgetResourceEdits } from "../status/results.ts";

/** The <node_state> attributes of a remote node that is not connected and runs nothing. */
export const DISCONNECTED = { in_ccm: "false", expected: "down", [OWNER]: null, [LEFT_RUNNING]: null } as const;

/**
 * The epoch for a new connection, and the edit that must be committed before it is used. An epoch is never less than
 * the wall clock, so that it still grows after the status was lost.
 */
export function nextEpoch(name: string, { writer, epochMs }: ControllerContext): { epoch: number; edit: CibEdit } {
  const epoch = Math.max(issuedEpoch(writer.working, name) + 1, Math.floor(epochMs));
  const isNew = remoteState(writer.working, name) === undefined;
  return {
    epoch,
    edit: stateEdit(name, {
      ...(isNew ? DISCONNECTED : {}),
      [LEFT_RUNNING]: null,
      [LOST]: null,
      [ISSUED_EPOCH]: `${epoch}`,
    }),
  };
}

/** Writes an attribute of the node's state, or (undefined) removes it. Returns false if that changes nothing. */
export function updateState(
  name: string,
  attribute: string,
  value: string | undefined,
  { writer }: ControllerContext,
): boolean {
  const state = remoteState(writer.working, name);
  if (state === undefined || state.attributes[attribute] === value) return false;

  writer.writeForView([stateEdit(name, { [attribute]: value ?? null })], undefined);
  return true;
}

/** Updates the list of members that do not reach the node. `isUnreached` is told whether a member is listed now. */
export function setUnreached(
  name: string,
  context: ControllerContext,
  isUnreached: (member: NodeId, isMarked: boolean) => boolean,
): void {
  const marked = unreachedBy(remoteState(context.writer.working, name));
  const members = context.config.nodes.map(({ id }) => id).filter((id) => isUnreached(id, marked.includes(id)));
  if (updateState(name, UNREACHED_BY, members.join(" ") || undefined, context))
    context.replan(`the members that reach ${name} have changed`);
}

/** Ends a member's session. Its connection is probed again, unless it has failed: the scheduler needs that failure. */
export function endSession({ remote, epoch }: Session, member: NodeId, context: ControllerContext): void {
  const { writer } = context;
  sendToSession({ remote, epoch }, member, { type: "release" }, context);

  const owner = ownerOf(writer.working, remote);
  if (owner?.epoch === epoch) writer.write([stateEdit(remote, { in_ccm: "false", [OWNER]: null })]);
  // The same member owns the node under another epoch, so its connection runs and needs no probe.
  else if (owner?.member === member) return;
  if (isHealthyOn(writer.working, `${member}`, remote)) reprobe(remote, member, context);
}

/** Replaces the history of a connection by a start record, so that it is probed even where probes are disabled. */
export function reprobe(name: string, member: NodeId, context: ControllerContext): void {
  const { writer } = context;
  const record = reportEdit(`${member}`, recordElement({ id: name, ...CONNECTION_AGENT }));
  context.send(member, { type: "history-clear", resource: name });
  writer.write([record, ...forgetResourceEdits(writer.working, `${member}`, name)]);
  context.replan(`the connection of ${name} is checked again on ${nodeName(context.config, member)}`);
}

/** The node's owner, if that incarnation is still a member. */
export function liveOwner(name: string, { writer, incarnationOf }: ControllerContext): RemoteOwner | undefined {
  const owner = ownerOf(writer.working, name);
  return owner !== undefined && incarnationOf(owner.member) === owner.incarnation ? owner : undefined;
}

/** The epoch of the node's owner, if the node is connected and that owner is still a member. */
export function sessionEpoch(name: string, context: ControllerContext): number | undefined {
  return isConnected(remoteState(context.writer.working, name)) ? liveOwner(name, context)?.epoch : undefined;
}

/** Sends an order to a member's executor, or to that of a remote node on its owner. */
export function sendOrder(to: NodeKey, order: ExecutorOrder, context: ControllerContext): void {
  if (typeof to !== "string") {
    context.emit({ type: "send", to, message: order });
    return;
  }

  const owner = ownerOf(context.writer.working, to);
  if (owner !== undefined) sendToSession({ remote: to, epoch: owner.epoch }, owner.member, order, context);
}

export function sendToSession(
  session: Session,
  to: NodeId,
  order: RemoteOrder["order"],
  { emit }: ControllerContext,
): void {
  emit({ type: "send", to, message: { type: "remote-order", ...session, order } });
}
