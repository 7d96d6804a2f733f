// Decides whether the result of an operation on a remote node's connection is recorded, and what follows from it.
//
// These operations only carry out what ownership.ts decides. If n1 fails to attach while n2 may still reach the node,
// recording that failure would get a healthy node fenced. So a failure counts only where ownership.ts agrees. See "Who
// owns a node" in docs/internals/remote-nodes.md.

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
  // "Not running" means that this member has no session, as after a takeover. It says nothing about the node.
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

  // Only an attempt to attach has an epoch.
  if (meta[EPOCH_META] === undefined || belongsInHistory(ownership, result, context)) return false;

  reprobe(name, member, context);
  // The move has failed, and the node stays with its owner. Outside a search, the target is excluded for now.
  if (action === "migrate_from" && owner !== undefined && owner.member !== member) {
    if (ownership.searchOf(name) === undefined)
      setUnreached(name, context, (id, isMarked) => isMarked || id === member);
    reprobe(name, owner.member, context);
  }
  if (isFailure(result)) attemptFailed(ownership, result, context);
  return true;
}

/**
 * Whether the result of an attempt to attach (a start or migrate_from of the connection) belongs in the history:
 * - A success does, if its member is the owner now.
 * - A failed migration never does. It shows only that the target has not got the node.
 * - A start that failed for a specific cause, such as a missing key, always does.
 * - A start with a generic error has not reached the node. During a search, it counts only once the time of the search
 *   is over. Without a search, it counts only for a guest or a bundle's replica, and only if the coordinator has not
 *   revoked the attempt.
 */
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

/** Updates the node's state after a result of its connection was written. */
export function followResult(ownership: Ownership, result: OperationResult, context: ControllerContext): void {
  const { action, intervalMs, resource } = result.operation;
  if (!isConnection(resource)) return;
  if (action === "start" && isFailure(result)) attemptFailed(ownership, result, context);

  const owner = liveOwner(resource.id, context);
  if (owner?.member !== result.node) return;

  if (action === "stop" && !isFailure(result)) recordStop(resource.id, owner.epoch, context);
  else if (intervalMs > 0 && isFailure(result)) ownership.lose(resource.id, result.reason, context);
  else if (intervalMs > 0) recordReturn(resource.id, context);
}

/**
 * Handles a failed attempt to attach to a node without an owner. Only a generic error means that the node is
 * unreachable; a missing key does not. While the search has time left, another member may still reach the node, so such
 * an error changes nothing.
 *
 * Otherwise the search ends. A node that is known to run nothing just waits for its daemon. Any other node is lost if
 * it was unreachable.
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
