// Writes the <node_state> of a remote node that goes away or comes back. A node is away in one of three ways:
//
// - lost: it is silent, and anything may still run there (`recordLoss`);
// - disconnected: its connection was stopped, and the history tells what runs there (`recordStop`);
// - off: it was fenced or has rebooted, so nothing runs there (`recordOff`).
//
// docs/internals/remote-nodes.md has the terms.

import { childNamed } from "../../../kernel/cib/element.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { given } from "../../../kernel/objects.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { ADDRESS, isLost, LAST_HEARD, LOST, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { emptyRemoteNodes } from "../../../model/records/cluster-stop.ts";
import { LEFT_RUNNING } from "../../../model/status/nodes.ts";
import { attributeEdit, transientAttribute } from "../../attributes/edits.ts";
import {
  failedStartAttribute,
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  remoteState,
  stateEdit,
  UNREACHED_BY,
} from "../../remote/node-state.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import { cleanUp } from "../cleanup.ts";
import { type ControllerContext, configurationOf, nodeName } from "../effects.ts";
import { activeResources, historyOf, historyPath, isActive } from "../status/history.ts";
import { forgetEdits } from "../status/node-states.ts";
import { DISCONNECTED, endSession, liveOwner } from "./sessions.ts";

/** Marks the node as lost. `silentMs`: the time since its last sign of life, if that is known. */
export function recordLoss(
  name: string,
  reason: string,
  silentMs: number | undefined,
  context: ControllerContext,
): void {
  const state = remoteState(context.writer.working, name);
  if (isLost(state)) return;

  const heard = silentMs === undefined ? null : `${Math.round(context.epochMs - silentMs)}`;
  context.writer.writeForView([stateEdit(name, { in_ccm: "false", [LOST]: "true", [LAST_HEARD]: heard })], undefined);

  const text = `${name} is lost: ${reason}. Its resources may still run there`;
  const about = { node: name, ...given({ durationMs: silentMs }) };
  context.report({ kind: "view", code: "remote-lost", text, severity: "error", ...about });
  context.replan(`${name} is lost`);
}

/**
 * Takes back a loss, after a monitor of the connection has succeeded. The loss may be outdated: in a new view, the
 * owner may resend an earlier failure after it has attached again.
 */
export function recordReturn(name: string, { writer }: ControllerContext): void {
  if (isLost(remoteState(writer.working, name)))
    writer.writeForView([stateEdit(name, { in_ccm: "true", [LOST]: null, [LAST_HEARD]: null })], undefined);
}

/** Marks a fenced node as off, and keeps plans from connecting to it until its daemon answers. */
export function recordFence(name: string, context: ControllerContext): void {
  recordOff(name, context);
  awaitDaemon(name, `${name} is off`, context);
}

/**
 * Sets the node's `shutdown` attribute, so that no plan connects to it or waits for it until its daemon answers.
 */
export function awaitDaemon(name: string, why: string, context: ControllerContext): void {
  const { writer } = context;
  if (remoteNodes(writer.working).get(name)?.kind !== "remote") return;

  const edit = attributeEdit(writer.working, name, "shutdown", epochSeconds(context));
  if (edit !== undefined) writer.write([edit]);
  context.replan(why);
}

/**
 * Restores the state of the remote nodes that `systole cluster stop` has left empty. The status is lost when all
 * members exit, but the record of that stop names them.
 */
export function recordStoppedNodes(context: ControllerContext): void {
  const { writer, primary } = context;
  for (const name of primary ? emptyRemoteNodes(writer.working) : []) {
    if (remoteState(writer.working, name) !== undefined || !remoteNodes(writer.working).has(name)) continue;

    writer.write([stateEdit(name, { ...DISCONNECTED, node_fenced: "0", [ISSUED_EPOCH]: "0" })]);
    awaitDaemon(name, `${name} was stopped with the cluster`, context);
  }
}

export function reportReboot(name: string, context: ControllerContext): void {
  const text = `${name} has rebooted; its resources are checked again`;
  context.report({ kind: "view", code: "node-restarted", text, severity: "warning", node: name });
  context.replan(`${name} has rebooted`);
}

/** Marks the node as running nothing: ends its session, and deletes its history and attributes. */
export function recordOff(name: string, context: ControllerContext): void {
  const { writer } = context;
  const before = writer.working;
  const state = remoteState(before, name);
  const owner = liveOwner(name, context);
  if (owner !== undefined) endSession({ remote: name, epoch: owner.epoch }, owner.member, context);

  // The new epoch outdates every report from before.
  const attributes = {
    ...DISCONNECTED,
    [LOST]: null,
    [ADDRESS]: null,
    [UNREACHED_BY]: null,
    node_fenced: epochSeconds(context),
    [ISSUED_EPOCH]: `${issuedEpoch(before, name) + 1}`,
  };
  writer.write([...forgetEdits(state, name), stateEdit(name, attributes)]);
}

/**
 * Lets a plan connect the node again, after `member` has reached its daemon: undoes `awaitDaemon`, and clears that
 * member's failed start of the connection.
 */
export function allowConnection(name: string, member: NodeId, context: ControllerContext): void {
  const { writer } = context;
  const isDisconnected = context.incarnationOf(name) === undefined;
  const edit = isDisconnected ? attributeEdit(writer.working, name, "shutdown", null) : undefined;
  if (edit !== undefined) {
    writer.write([edit]);
    context.replan(`${name} answers again`);
  }

  const history = historyOf(writer.working, `${member}`, name);
  const hasFailed = transientAttribute(writer.working, `${member}`, failedStartAttribute(name)) !== undefined;
  if (hasFailed && (history === undefined || !isActive(history)))
    cleanUp({ resource: name, node: nodeName(context.config, member), operation: "start_0" }, context);
}

/**
 * Marks the node as disconnected. Services that are still active keep their history, so that they are not started
 * elsewhere.
 */
export function recordStop(name: string, epoch: number, context: ControllerContext): void {
  const cib = context.writer.working;
  const state = remoteState(cib, name);
  const isEmpty = activeResources(cib, name).length === 0 && unobservedOn(cib, name).length === 0;
  const issued = { [ISSUED_EPOCH]: `${Math.max(issuedEpoch(cib, name), epoch + 1)}` };
  // The path of the <lrm> to delete, which is the parent of <lrm_resources>.
  const history = isEmpty && childNamed(state, "lrm") !== undefined ? historyPath(name).slice(0, -1) : undefined;
  const busy = { expected: "member", [LEFT_RUNNING]: isConnected(state) ? "true" : null };
  const needsFence = !isEmpty && propertiesIn(configurationOf(context)).fencingEnabled;
  const edits: CibEdit[] = [
    ...(history === undefined ? [] : [{ edit: "delete", path: history } as const]),
    stateEdit(name, {
      ...DISCONNECTED,
      ...issued,
      ...(isEmpty ? { [ADDRESS]: null } : busy),
      ...(!needsFence && { [LOST]: null }),
    }),
  ];
  context.writer.writeForView(edits, undefined);

  const text = `${name} is disconnected`;
  if (isConnected(state)) context.report({ kind: "view", code: "remote-left", text, severity: "info", node: name });
}

function epochSeconds({ epochMs }: ControllerContext): string {
  return `${Math.floor(epochMs / 1000)}`;
}
