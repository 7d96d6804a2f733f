// The names of tasks in the graph, and the ids by which executors know instances.

import { notifyKey, operationKey } from "../../../model/cib/operation-key.ts";
import type { GraphAction } from "../../transition.ts";
import type { Chore } from "../chores/chore.ts";
import { factOn } from "../observe/queries.ts";
import type { Task } from "../order/plan.ts";
import type { NodeStep, RoleStep } from "../steps/step.ts";

export type InstanceTask = RoleStep | Exclude<Chore, { readonly kind: "record-maintenance" }>;

const OPERATIONS = {
  probe: "monitor",
  cancel: "cancel",
  notify: "notify",
  "clear-failures": "clear_failcount",
  "delete-history": "delete",
  "release-lock": "lrm_delete",
} as const;

const AFTER_START: ReadonlySet<string> = new Set(["start", "migrate_from", "promote", "notify"]);

/** `fenceAction` is the cluster's fencing-action. */
export function keyOf(task: Task, fenceAction = "reboot"): Pick<GraphAction, "operation" | "operationKey"> {
  switch (task.kind) {
    case "barrier":
      return { operation: "barrier", operationKey: task.name };
    case "record-maintenance":
      return { operation: "maintenance_nodes", operationKey: "maintenance_nodes" };
    case "node":
      return task.operation === "shutdown"
        ? { operation: "do_shutdown", operationKey: `do_shutdown-${task.node.name}` }
        : { operation: "stonith", operationKey: `stonith-${task.node.name}-${fenceActionOf(task, fenceAction)}` };
    default:
      return { operation: operationName(task), operationKey: keyUnder(executorId(task), task) };
  }
}

export function fenceActionOf({ operation }: NodeStep, configured: string): string {
  return operation === "unfence" ? "on" : configured;
}

export function operationName(task: InstanceTask): string {
  if (task.kind === "role") return task.operation;
  return task.kind === "monitor" ? task.operation.name : OPERATIONS[task.kind];
}

/** The task's key if its instance is called `id`. A cancellation has the key of what it cancels. */
export function keyUnder(id: string, task: InstanceTask): string {
  if (task.kind === "notify") return notifyKey(id, task.phase, task.verb);
  if (task.kind === "cancel") return operationKey(id, task.name, task.intervalMs);
  return operationKey(id, operationName(task), task.kind === "monitor" ? task.operation.intervalMs : 0);
}

/**
 * The id by which the node's executor knows the instance. The number of an anonymous copy changes from plan to plan, so
 * such a copy goes by the id of its history, or by that of its primitive when it starts again.
 */
export function executorId(task: InstanceTask): string {
  const { instance, node } = task;
  if (instance.service.pool?.unique !== false) return instance.id;

  const fact = factOn(instance, node);
  const beginsAnew = fact?.role === "Stopped" && (task.kind === "monitor" || AFTER_START.has(operationName(task)));
  return fact === undefined || beginsAnew ? instance.primitive.id : fact.historyId;
}
