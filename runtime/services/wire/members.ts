// Schemas of the messages between the services of two members.

import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { rosterMessageSchema, rosterRequestSchema } from "../roster/contract.ts";
import { deviceCallSchema, deviceOutcomeSchema, fencerMessageSchemas } from "./fencer.ts";
import {
  attributeValue,
  cibName,
  count,
  id,
  incarnation,
  message,
  milliseconds,
  onlyTrue,
  refusalCode,
  text,
} from "./fields.ts";
import { operationResultSchema, operationSchema, orderSchemas, resourceSchema } from "./operations.ts";
import { problemsMessageSchema } from "./problems.ts";
import { peerRequestOutcomeSchema, serviceRequestSchema } from "./requests.ts";

/** Pending and recurring operations of one node: many resources with several monitors each. */
const MAX_UNDER_WAY = 1_000_000;

export const sessionSchema = closed({ remote: cibName, epoch: count });
const session = sessionSchema.properties;

export const remoteOrderSchema = message("remote-order", {
  ...session,
  /** `release`: the session is over. `give-up`: no member reaches the node, so its silence counts as a loss. */
  order: Type.Union([...orderSchemas, message("release", {}), message("give-up", {})]),
});

export const remoteReportSchemas = [
  /** `incarnation` is that of the daemon. */
  message("remote-attached", {
    ...session,
    incarnation,
    version: Type.Optional(text),
    recorded: Type.Array(resourceSchema),
    /** The machine has booted between the session's previous daemon and this one. */
    hasRebooted: Type.Optional(Type.Literal(true)),
  }),
  /** The daemon obeys this later epoch. */
  message("remote-superseded", { ...session, laterEpoch: count }),
  /**
   * The daemon is silent, until the next `remote-attached`. `allowedMs` is the detection time, or the time for an
   * announced restart.
   */
  message("remote-silent", { ...session, silentMs: milliseconds, allowedMs: milliseconds }),
  /** The daemon answers at its newly configured address. */
  message("remote-moved", { ...session, address: text }),
  /** The daemon has been silent for too long, or has crashed. A monitor of the connection fails too, if one runs. */
  message("remote-lost", { ...session, reason: text }),
  /** The machine has booted again, so nothing of the session still runs. */
  message("remote-rebooted", session),
  /** The daemon of a node that the member searches for answers. `epoch` is the last one issued. */
  message("remote-answers", session),
] as const;

export const leaseMessageSchemas = [
  /** Asks a member to stop renewing the lease of a remote node that is being fenced. `lease-withheld` confirms it. */
  message("lease-withhold", { callId: count, viewNumber: count, remote: cibName, forMs: count }),
  message("lease-withheld", { callId: count, viewNumber: count }),
] as const;

export const serviceMessageSchemas = [
  ...orderSchemas,
  remoteOrderSchema,
  ...remoteReportSchemas,
  ...leaseMessageSchemas,
  message("operation-result", { result: operationResultSchema }),
  /**
   * Sent to the coordinator of a new view, after the resent results. A dispatched operation that is not listed never
   * arrived.
   */
  message("operations-under-way", {
    viewNumber: count,
    /** The operations without a result. For a recurring operation, only the first result counts. */
    operations: Type.Array(operationSchema, { maxItems: MAX_UNDER_WAY }),
    /** The list goes on in the next message. */
    isContinued: onlyTrue,
    /** The list is that of a remote node. It is also sent when the node attaches. */
    session: Type.Optional(sessionSchema),
  }),
  /** A device call delegated by the coordinator. */
  message("device-call", { call: deviceCallSchema }),
  message("device-outcome", { id: count, outcome: deviceOutcomeSchema }),
  /** Tells an incarnation that was reported off to obey fence-reaction. */
  message("fence-survived", { incarnation, device: cibName }),
  /** Tells an incarnation to let its watchdog reset the machine. */
  message("reset", { incarnation }),
  ...fencerMessageSchemas,
  rosterMessageSchema,
  problemsMessageSchema,
  message("attribute", {
    node: id,
    name: cibName,
    value: attributeValue,
    dampeningMs: milliseconds,
    /** Asks for an `attribute-receipt` with this number. */
    receipt: Type.Optional(count),
  }),
  /** The update is committed, or refused. */
  message("attribute-receipt", {
    node: id,
    name: id,
    receipt: count,
    refusal: Type.Optional(closed({ code: refusalCode, reason: text })),
  }),
  message("request", { request: Type.Union([...serviceRequestSchema.anyOf, rosterRequestSchema]) }),
  message("request-answer", { requestId: id, outcome: peerRequestOutcomeSchema }),
] as const;
