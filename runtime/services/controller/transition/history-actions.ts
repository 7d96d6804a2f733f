// Performs the actions "cancel", which ends a recurring monitor, and "delete", which deletes a history. They count as
// done at once: the channel to the node is FIFO, so they take effect before any later operation.

import { operationKey as keyOf } from "../../../model/cib/operation-key.ts";
import type { NodeKey, Operation } from "../../operation.ts";
import type { ControllerContext } from "../effects.ts";
import { cancelEdits, forgetResourceEdits } from "../status/results.ts";

/** Performs such an action. Returns false for any other. */
export function performHistoryAction(operation: Operation, node: NodeKey, context: ControllerContext): boolean {
  const { action, transitionKey, intervalMs, meta } = operation;
  const { id: resource } = operation.resource;
  const { writer } = context;

  if (action === "cancel") {
    const operationKey = keyOf(resource, meta["operation"] ?? "monitor", intervalMs);
    context.send(node, { type: "operation-cancel", transitionKey, resource, operationKey });
    writer.write(cancelEdits(writer.working, `${node}`, resource, operationKey));
  } else if (action === "delete") {
    context.send(node, { type: "history-clear", resource });
    writer.write(forgetResourceEdits(writer.working, `${node}`, resource));
  }
  return action === "cancel" || action === "delete";
}
