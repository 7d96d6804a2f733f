// Writes shutdown locks (model/records/shutdown-lock.ts), which keep a service from starting elsewhere while its node
// is shut down. A lock is an attribute of the service's history, so it must be carried over where that history is
// replaced or deleted.
//
// The scheduler obeys a lock, and ends it at shutdown-lock-limit. A fence deletes it with the history: that shutdown
// was not clean.

import { applyEdits } from "../../../kernel/cib/edits.ts";
import {
  childNamed,
  childrenNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../../kernel/cib/element.ts";
import { stepOf } from "../../../kernel/cib/version.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import { nodeState, nodeStates } from "../../../model/cib/status-section.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { isVacant, rosterOf } from "../../../model/records/roster.ts";
import { isLocked, lockableServices, SHUTDOWN_LOCK } from "../../../model/records/shutdown-lock.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import type { OperationResult } from "../../operation.ts";
import { historyOf, historyPath, isActive } from "./history.ts";

export function putEdits(nodeId: string, history: Element): CibEdit[] {
  const parent = historyPath(nodeId);
  return [
    { edit: "set", path: parent, attributes: {} },
    { edit: "put", parent, element: history },
  ];
}

/**
 * Adds the lock to `history`, which includes the result already. A stop during the node's shutdown locks the service,
 * until it is active on that node again.
 */
export function withShutdownLock(
  history: Element,
  { node, operation }: OperationResult,
  cib: Element,
  configuration: Configuration,
): Element {
  const { id } = operation.resource;
  if (!lockableServices(configuration).has(id) || isActive(history)) return history;

  const shutdown = transientAttribute(cib, `${node}`, "shutdown");
  const earlier = historyOf(cib, `${node}`, id)?.attributes[SHUTDOWN_LOCK];
  const since = operation.action === "stop" && Number(shutdown) > 0 ? shutdown : earlier;
  return withAttributes(history, { [SHUTDOWN_LOCK]: since });
}

/**
 * Puts the node's locks back, as histories without operations. Append these edits to those that delete the histories.
 */
export function keepLockEdits(cib: Element, nodeId: string, isDeleted = (_resource: string) => true): CibEdit[] {
  const locks = historiesOf(nodeState(cib, nodeId)).filter(
    (history) => isLocked(history) && isDeleted(history.attributes["id"] ?? ""),
  );
  return locks.flatMap((history) => putEdits(nodeId, withChildren(history, [])));
}

/**
 * Copies the locks of the `recorded` status into `merged`, the status that the members of a new view have reported. A
 * member does not know its own locks, so they would be lost.
 */
export function withLocksOf(merged: Element, recorded: Element): Element {
  const cib = element("cib", {}, [merged]);
  const edits = childrenNamed(recorded, "node_state").flatMap((state) => {
    const { id: nodeId = "" } = state.attributes;
    if (nodeState(cib, nodeId) === undefined) return [];

    return historiesOf(state)
      .filter(isLocked)
      .flatMap((lock) => {
        const history = historyOf(cib, nodeId, lock.attributes["id"] ?? "") ?? withChildren(lock, []);
        const locked = withAttributes(history, { [SHUTDOWN_LOCK]: lock.attributes[SHUTDOWN_LOCK] });
        return isActive(history) ? [] : putEdits(nodeId, locked);
      });
  });
  if (edits.length === 0) return merged;

  const edited = applyEdits(cib, edits);
  return (edited.ok ? childNamed(edited.cib, "status") : undefined) ?? merged;
}

/** Removes the locks that no longer apply, so that they do not return with the property or with a deleted service. */
export function staleLockEdits(cib: Element, configuration: Configuration): CibEdit[] {
  const lockable = lockableServices(configuration);
  return nodeStates(cib).flatMap((state) => {
    const { id: nodeId = "" } = state.attributes;
    const stale = historiesOf(state).filter((one) => isLocked(one) && !lockable.has(one.attributes["id"] ?? ""));
    return stale.flatMap((history) => releaseEdits(nodeId, history));
  });
}

/** Removes the locks of machines that were removed or replaced, and so can never return. */
export function abandonedLockEdits(cib: Element): CibEdit[] {
  const roster = rosterOf(cib);
  if (roster === undefined) return [];

  const gone = [...roster.removed, ...roster.nodes.filter(({ id }) => isVacant(roster, id))];
  return gone.flatMap(({ id }) =>
    historiesOf(nodeState(cib, `${id}`))
      .filter(isLocked)
      .flatMap((history) => releaseEdits(`${id}`, history)),
  );
}

function releaseEdits(nodeId: string, history: Element): CibEdit[] {
  if (history.children.length > 0) return putEdits(nodeId, withAttributes(history, { [SHUTDOWN_LOCK]: undefined }));
  return [{ edit: "delete", path: [...historyPath(nodeId), stepOf(history)] }];
}
