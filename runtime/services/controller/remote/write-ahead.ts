// Sends operations to members and remote nodes. Before a resource is activated on a remote node, a pending entry is
// committed; before a connection is started, its new epoch is.
//
// A member needs no such entry: it tells each new coordinator what it is starting, or else is fenced. But if the owner
// of a remote node dies with the coordinator, only the status can tell the next coordinator what was under way.

import type { CibEdit } from "../../../kernel/messages.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { FENCED_PROBE } from "../../calls.ts";
import { ACTIVATING, isPending, recordPending } from "../../executor/history.ts";
import { isProbeOperation, type Operation } from "../../operation.ts";
import { DETECTION_META, EPOCH_META, isConnection } from "../../remote/messages.ts";
import { ownerOf, remoteState, SILENCE } from "../../remote/node-state.ts";
import { reportEdit } from "../../start-records/reported.ts";
import type { ControllerContext, ExecutorNode } from "../effects.ts";
import { historyOf, historyPath } from "../status/history.ts";
import { forgetResourceEdits } from "../status/results.ts";
import type { PendingOperation, PendingOperations } from "../transition/pending-operations.ts";
import { nextEpoch } from "./sessions.ts";

/** Whether the operation may be sent now. If not, the engine tries again after the next input. */
export function canSend(
  operation: Operation,
  { id }: ExecutorNode,
  all: PendingOperations,
  context: ControllerContext,
): boolean {
  const isRemote = typeof id === "string";
  // The majority may be about to take over the node with its services (takeover-grace.ts).
  if (isRemote && context.awaitsTakeover && operation.action !== "monitor") return false;
  // Only a primary view issues an epoch, or activates a resource on a remote node.
  if (!context.primary) return !(ACTIVATING.has(operation.action) && (isRemote || isConnection(operation.resource)));

  // Do not connect to a node that is being fenced. The end of the fence would mark it as empty, although services may
  // have started over the new connection.
  if (operation.action === "start" && context.isFencingRemote(operation.resource.id)) return false;

  // Do not disconnect a node while it is being probed, as for an earlier plan. The probe may still find a service.
  if (operation.action === "stop" && isConnection(operation.resource) && all.isProbing(operation.resource.id))
    return false;

  // The node is silent. Its operations do not count against batch-limit, so they would pile up without a bound.
  if (isRemote && remoteState(context.writer.working, id)?.attributes[SILENCE] !== undefined) return false;

  // Wait until the node's owner is committed. That change may erase the node's attributes, and must not erase those
  // that this operation sets.
  return !isRemote || ownerOf(context.writer.lastCommitted, id)?.epoch === context.incarnationOf(id);
}

export function sendOperation(pending: PendingOperation, all: PendingOperations, context: ControllerContext): void {
  const { operation, edits } = prepare(pending, context);
  all.add({ ...pending, operation });
  const send = (): void => {
    if (all.has(operation.transitionKey)) context.send(pending.node, { type: "operation", operation });
  };

  // If the view changes first, the edits are dropped. So is the operation, because its node does not report it.
  if (edits.length > 0) context.writer.writeForView(edits, send);
  else send();
}

/** The operation as it is sent, and the edits that must be committed first. */
function prepare(
  { operation, node, incarnation }: PendingOperation,
  context: ControllerContext,
): { readonly operation: Operation; readonly edits: readonly CibEdit[] } {
  if (typeof node !== "string" && isProbeOperation(operation) && context.isBackAfterFence(node))
    return { operation: { ...operation, meta: { ...operation.meta, [FENCED_PROBE]: "true" } }, edits: [] };
  if (!ACTIVATING.has(operation.action)) return { operation, edits: [] };

  if (isConnection(operation.resource)) {
    const { epoch, edit } = nextEpoch(operation.resource.id, context);
    const detectionMs = context.onAttempt(operation.resource.id);
    const meta = { ...operation.meta, [EPOCH_META]: `${epoch}`, [DETECTION_META]: `${detectionMs}` };
    return { operation: { ...operation, meta }, edits: [edit] };
  }
  if (typeof node !== "string") return { operation, edits: [] };

  const previous = historyOf(context.writer.working, node, operation.resource.id);
  const begun = { operation, node, incarnation, startedEpochMs: context.epochMs };
  const element = recordPending(previous, begun, node, context.config.digest);
  return { operation, edits: element === undefined ? [] : [{ edit: "put", parent: historyPath(node), element }] };
}

/**
 * Probes what the status has as pending on a remote node, although no result will come. It may or may not have begun.
 */
export function probeAbandoned(name: string, all: PendingOperations, context: ControllerContext): void {
  const { writer } = context;
  for (const history of historiesOf(remoteState(writer.working, name))) {
    const { id: resource = "" } = history.attributes;
    const pending = history.children.filter(({ attributes }) => isPending(attributes));
    if (pending.every(({ attributes }) => all.has(attributes["transition-key"] ?? ""))) continue;

    context.send(name, { type: "history-clear", resource });
    writer.writeForView([reportEdit(name, history), ...forgetResourceEdits(writer.working, name, resource)], undefined);
    context.replan(`nothing is known of the last operation of ${resource} on ${name}`);
  }
}
