// Decides whether the result of an operation on a remote node's connection is recorded, and what follows from it.
//
// These operations only carry out what ownership.ts decides. If n1 fails to attach while n2 may still reach the node,
// recording that failure would get a healthy node fenced. So a failure counts only where ownership.ts agrees.

import type { Element } from "../../../kernel/cib/element.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { isFailure } from "../../executor/history.ts";
import type { OperationResult } from "../../operation.ts";
import { EPOCH_META, isConnection } from "../../remote/messages.ts";
import { issuedEpoch, isUnused, remoteState } from "../../remote/node-state.ts";
import type { ControllerContext } from "../effects.ts";
import { historyOf, isActive, isHealthyOn } from "../status/history.ts";
import { awaitDaemon, recordReturn, recordStop } from "./absence.ts";
import type { Ownership } from "./ownership.ts";
import { endSession, liveOwner, reprobe, setUnreached } from "./sessions.ts";

/**
 * Returns true if a result only shows that its member does not own the node, and so is not to be recorded. The
 * connection is then probed again on that member.
 */
export function dismissResult(ownership: Ownership, result: OperationResult, context: ControllerContext): boolean {
  const { node: member, operation } = result;
  const { action, resource, intervalMs, meta } = operation;
  if (!isConnection(resource) || typeof member === "string" || result.status === "cancelled") return false;

  const { id: name } = resource;
  const owner = liveOwner(name, context);
  if (action === "monitor" && result.rc === OCF.notRunning) {
    // A connection that had failed before is not probed again, because the scheduler still needs that failure.
    const cib = context.writer.working;
    const history = historyOf(cib, `${member}`, name);
    const hasFailed = history !== undefined && isActive(history) && !isHealthyOn(cib, `${member}`, name);
    const isDismissed = intervalMs > 0 && isFailure(result) && !hasFailed;

    if (owner?.member === member) endSession({ remote: name, epoch: owner.epoch }, member, context);
    if (isDismissed) reprobe(name, member, context);
    return isDismissed;
  }

  if (meta[EPOCH_META] === undefined || belongsInHistory(ownership, result, context)) return false;

  reprobe(name, member, context);
  if (action === "migrate_from" && owner !== undefined && owner.member !== member) {
    if (ownership.searchOf(name) === undefined)
      setUnreached(name, context, (id, isMarked) => isMarked || id === member);
    reprobe(name, owner.member, context);
  }
  if (isFailure(result)) attemptFailed(ownership, result, context);
  return true;
}

/** Whether the result of an attempt belongs in the history. */
function belongsInHistory(ownership: Ownership, result: OperationResult, context: ControllerContext): boolean {
  const { action, resource, meta } = result.operation;
  if (!isFailure(result)) return liveOwner(resource.id, context)?.member === result.node;
  if (action !== "start") return false;
  if (result.rc !== OCF.genericError) return true;

  const search = ownership.searchOf(resource.id);
  if (search !== undefined) return search.remainingMs === 0;

  const isRevoked = Number(meta[EPOCH_META]) < issuedEpoch(context.writer.working, resource.id);
  return !isRevoked && remoteNodes(context.writer.working).get(resource.id)?.kind !== "remote";
}

/** Updates the node's state after a result of its connection was written. `before`: the CIB without that result. */
export function followResult(
  ownership: Ownership,
  result: OperationResult,
  before: Element,
  context: ControllerContext,
): void {
  const { action, intervalMs, resource } = result.operation;
  if (!isConnection(resource)) return;
  if (action === "start" && isFailure(result)) attemptFailed(ownership, result, context);

  const owner = liveOwner(resource.id, context);
  if (owner?.member !== result.node) return;

  if (action === "stop" && !isFailure(result)) recordStop(resource.id, owner.epoch, context);
  else if (intervalMs > 0 && isFailure(result)) ownership.lose(resource.id, result.reason, context, before);
  else if (intervalMs > 0) recordReturn(resource.id, context);
}

/**
 * Handles a failed attempt to attach. Only a generic error means that the node is unreachable; a missing key does not.
 */
function attemptFailed(
  ownership: Ownership,
  { operation, rc, reason }: OperationResult,
  context: ControllerContext,
): void {
  const { id: name } = operation.resource;
  const state = remoteState(context.writer.working, name);
  const isUnreachable = rc === OCF.genericError;
  if (state === undefined || liveOwner(name, context) !== undefined) return;
  if (isUnreachable && ownership.searchOf(name)?.remainingMs !== 0) return;

  if (isUnused(state)) awaitDaemon(name, `${name} is not reachable`, context);
  else if (isUnreachable) ownership.lose(name, reason, context);
  ownership.endSearch(name, context);
}
