// Operations on resources, their results, and what an agent can tell the executor in between.

import type { NodeId } from "../kernel/membership/view.ts";
import { OCF } from "../model/cib/ocf-codes.ts";
import type { Infer } from "./wire/fields.ts";
import type { diagnosisSchema, recheckSchema } from "./wire/link.ts";
import type { operationResultSchema, operationSchema, orderSchemas } from "./wire/operations.ts";

/** A member by its id, or a remote node by its name. As text, it is the id of the <node_state>. */
export type NodeKey = NodeId | string;

export interface Operation extends Infer<typeof operationSchema> {}

export function isProbeOperation({ action, intervalMs }: Operation): boolean {
  return action === "monitor" && intervalMs === 0;
}

export function sameParameters(left: Operation["parameters"], right: Operation["parameters"]): boolean {
  const names = Object.keys(left);
  return names.length === Object.keys(right).length && names.every((name) => left[name] === right[name]);
}

/** A subset of Pacemaker's op-status. A `cancelled` operation is no failure. */
export type OperationStatus = OperationResult["status"];

/** The result of an operation. A recurring operation reports a result only when it differs from the last. */
export interface OperationResult extends Infer<typeof operationResultSchema> {}

/**
 * True if the operation was cancelled before it could change anything, so that it leaves no history. A start that was
 * cancelled later has the exit code "unknown".
 */
export function hasNotRun({ status, rc }: Pick<OperationResult, "status" | "rc">): boolean {
  return status === "cancelled" && rc !== OCF.unknown;
}

/** What the coordinator tells an executor. */
export type ExecutorOrder = Infer<(typeof orderSchemas)[number]>;

/** An agent on this node requests its next recurring monitor within this time. */
export interface Recheck extends Infer<typeof recheckSchema> {}

/** What the host knows about the service of a resource agent's call that is about to time out. */
export interface Diagnosis extends Infer<typeof diagnosisSchema> {}
