// Schemas of operations on resources, their results, and the orders to an executor.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import {
  cibName,
  count,
  id,
  incarnation,
  literals,
  message,
  milliseconds,
  nodeId,
  onlyTrue,
  parameters,
  text,
} from "./fields.ts";

export const resourceSchema = closed({ id: cibName, class: cibName, provider: Type.Optional(cibName), type: cibName });

export const operationSchema = closed({
  /** Pacemaker's transition key: `ACTION:TRANSITION:TARGET_RC:UUID`; also the operation's identity. */
  transitionKey: id,
  /** RESOURCE_ACTION_INTERVALMS. */
  operationKey: cibName,
  resource: resourceSchema,
  /** start, stop, monitor, promote, demote, notify, reload-agent, migrate_to, migrate_from. */
  action: cibName,
  intervalMs: milliseconds,
  timeoutMs: milliseconds,
  /** Delay before the first run of a recurring operation (start-delay, interval-origin). */
  startDelayMs: milliseconds,
  parameters,
  meta: parameters,
});

export const operationResultSchema = closed({
  operation: operationSchema,
  node: Type.Union([nodeId, cibName]),
  /** For a remote node, the epoch of its owner. */
  incarnation,
  /** Counts the results of this incarnation. */
  callId: count,
  /** OCF exit code: 0 ok, 7 not running, 8 running promoted, 9 failed promoted, 1 to 6 errors. */
  rc: Type.Integer({ minimum: -1, maximum: 255 }),
  status: literals("done", "cancelled", "timeout", "error", "not-installed"),
  reason: text,
  startedEpochMs: milliseconds,
  execTimeMs: milliseconds,
  queueTimeMs: milliseconds,
});

export const orderSchemas = [
  message("operation", { operation: operationSchema }),
  message("operation-cancel", { transitionKey: cibName, resource: cibName, operationKey: cibName }),
  /** Acknowledges a committed result, which need not be resent. */
  message("operation-noted", { callId: count }),
  /**
   * Clears a resource's history (cleanup), so that it is probed again. `release` also forgets its start record.
   * `wasUnmanaged`: a maintenance has ended.
   */
  message("history-clear", { resource: cibName, release: onlyTrue, wasUnmanaged: onlyTrue }),
] as const;
