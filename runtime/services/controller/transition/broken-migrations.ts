// Aborts a live migration that cannot succeed, and marks the histories that a migration makes unreliable. The marks are
// in the status, so they outlast the coordinator. scheduler/observe/broken-migrations.ts decides what follows. A mark
// is an attribute of the resource's history on one node, and names the node at the other end.

import { OCF } from "../../../model/cib/ocf-codes.ts";
import { AWAITS_MIGRATION, FAILED_MIGRATION, isMigration } from "../../../model/history/entries.ts";
import type { NodeKey, Operation, OperationResult } from "../../operation.ts";
import { isConnection } from "../../remote/messages.ts";
import { type ControllerContext, executorNamed, executorNodes } from "../effects.ts";
import { historyOf, historyPath } from "../status/history.ts";
import type { PendingOperation } from "./pending-operations.ts";

/** Marks the target's history when a migrate_to begins. Call for each operation that is dispatched. */
export function markTarget(operation: Operation, context: ControllerContext): void {
  if (operation.action === "migrate_to") mark(operation, "target", AWAITS_MIGRATION, context);
}

/**
 * Marks the histories of source and target when a migration has failed. Call for each failure. The usual recovery
 * applies instead if the agent cannot migrate, or if on-fail is other than "block".
 */
export function markBothEnds({ operation, rc }: OperationResult, context: ControllerContext): void {
  const { action, meta } = operation;
  if (!isMigration(action) || rc === OCF.unimplemented || (meta["on_fail"] ?? "block") !== "block") return;
  for (const end of ["source", "target"] as const) mark(operation, end, FAILED_MIGRATION, context);
}

function mark({ resource, meta }: Operation, end: "source" | "target", name: string, context: ControllerContext): void {
  const node = executorNamed(context, meta[`migrate_${end}`]);
  if (!node || isConnection(resource) || !historyOf(context.writer.working, `${node.id}`, resource.id)) return;

  const path = [...historyPath(`${node.id}`), { name: "lrm_resource", id: resource.id }];
  const peer = meta[end === "source" ? "migrate_target" : "migrate_source"] ?? "";
  context.writer.writeForView([{ edit: "set", path, attributes: { [name]: peer } }], undefined);
}

export function isMarkedFailed(node: NodeKey, resource: string, { writer }: ControllerContext): boolean {
  return historyOf(writer.working, `${node}`, resource)?.attributes[FAILED_MIGRATION] !== undefined;
}

export function hasMigrationMark(resource: string, context: ControllerContext): boolean {
  return executorNodes(context).some(({ id }) => {
    const { attributes = {} } = historyOf(context.writer.working, `${id}`, resource) ?? {};
    return FAILED_MIGRATION in attributes || AWAITS_MIGRATION in attributes;
  });
}

/**
 * Cancels a migrate_to whose target is lost. It does not wait for the target's fence, which would kill a service that
 * arrives meanwhile.
 */
export function abortIfTargetLost(pending: PendingOperation, context: ControllerContext): void {
  const { action, resource, meta, transitionKey, operationKey } = pending.operation;
  if (action !== "migrate_to" || pending.isAborted || isConnection(resource)) return;

  const { id } = executorNamed(context, meta["migrate_target"]) ?? {};
  // A remote node without a session may only be changing its owner.
  const isLost = typeof id === "number" ? context.incarnationOf(id) === undefined : context.isFencingRemote(id ?? "");
  if (!isLost) return;

  pending.isAborted = true;
  context.send(pending.node, { type: "operation-cancel", transitionKey, resource: resource.id, operationKey });
}
