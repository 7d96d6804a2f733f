// Schemas of the messages between the machines at both ends of a link to a remote node.

import * as Type from "typebox";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { closed } from "../../model/values/schema.ts";
import { agentCallSchema, agentOutcomeSchema } from "./agent-calls.ts";
import { attributeValue, cibName, count, id, incarnation, message, milliseconds, onlyTrue, text } from "./fields.ts";
import { operationSchema, resourceSchema } from "./operations.ts";

/** Longer than any watchdog driver allows. It bounds the search for a timeout that is long enough. */
const MAX_WATCHDOG_TIMEOUT_MS = 86_400_000;

export const instance = Type.String({ maxLength: CIB_LIMITS.idCharacters });

const deviceSchema = Type.Union([
  closed({ timeoutMs: Type.Number({ minimum: 0, maximum: MAX_WATCHDOG_TIMEOUT_MS }) }),
  closed({ problem: text }),
]);

export const leaseOrderSchemas = [
  /** The first message of a lease link. */
  message("lease-offer", {}),
  /** The lease runs from the request, by the daemon's clock, so a late grant gives less. */
  message("lease-grant", { requestedMs: milliseconds, leaseMs: milliseconds }),
  message("watchdog-arm", { timeoutMs: milliseconds }),
  /** Nobody relies on the watchdog any more. */
  message("watchdog-disarm", {}),
  message("watchdog-reset", {}),
] as const;

export const leaseRequestSchema = message("lease-request", {
  requestedMs: milliseconds,
  /** The timeout of the last `watchdog-arm`; 0 after a `watchdog-disarm`, and before both. */
  orderedTimeoutMs: milliseconds,
  /** The result of that order, unless the daemon has disarmed since. */
  device: Type.Optional(deviceSchema),
  /** The length of the lease that the daemon holds, or 0. */
  leaseMs: milliseconds,
  /** The daemon wants to exit while services run. */
  isLeaving: Type.Boolean(),
});

export const ownerMessageSchemas = [
  /** The first message. A higher epoch than the daemon's takes the node over, and the same epoch resumes. */
  message("attach", { epoch: count, owner: id, pingIntervalMs: milliseconds }),
  /** Repeated after a reconnection until its outcome arrives. */
  message("call", {
    call: agentCallSchema,
    /** The call changes the resource's state for this operation. */
    operation: Type.Optional(operationSchema),
    /** The cluster relies on the node's watchdog, so nothing may start there without a lease. */
    needsLease: onlyTrue,
  }),
  message("abort", { id: count, why: Type.String() }),
  /** The operation's result is committed, so no later owner needs it. */
  message("noted", { resource: cibName, transitionKey: id }),
  message("pong", { pingIntervalMs: milliseconds }),
  /** The answer to `restarting`, and to `leaving` for a node in maintenance. */
  message("keep-services", {}),
  /** The connection has been stopped. */
  message("detach", {}),
  /** On a link of their own, from members that need not be the owner. */
  ...leaseOrderSchemas,
] as const;

export const recheckSchema = message("recheck", {
  resource: instance,
  afterMs: milliseconds,
  /** Something that the agent watches has changed. Such requests have their own backoff, and no minimum pause. */
  isEvent: Type.Optional(Type.Boolean()),
});

export const diagnosisSchema = message("diagnosis", { callId: count, text });

export const daemonMessageSchemas = [
  message("attached", {
    incarnation,
    /** A digest of the machine id, a dot, and the boot id, if these are known. */
    boot: Type.Optional(id),
    version: Type.Optional(id),
    /** The resources that may be running there. */
    recorded: Type.Array(resourceSchema, { maxItems: CIB_LIMITS.resources }),
    /** The operations of former owners whose results may not be committed. */
    unsettled: Type.Array(operationSchema, { maxItems: CIB_LIMITS.resources }),
  }),
  /** The daemon obeys the owner of this epoch, and closes the link. */
  message("superseded", { epoch: count, owner: id }),
  message("outcome", { id: count, outcome: agentOutcomeSchema }),
  message("attribute", { name: id, value: attributeValue, dampeningMs: milliseconds }),
  recheckSchema,
  diagnosisSchema,
  /** The call has not run, because it needs a lease. The owner repeats it after a ping. */
  message("deferred", { id: count }),
  leaseRequestSchema,
  message("ping", {}),
  /** The daemon was told to stop. It exits when the cluster has moved its services away and detached. */
  message("leaving", {}),
  /** The daemon has no call in progress. It exits on the answer, and leaves its services to its next incarnation. */
  message("restarting", {}),
] as const;
