// Schemas of the messages between services, and of client requests to them.
// The types in runtime/services/messages.ts and runtime/services/calls.ts document them.

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import { INFINITY } from "../../model/values/score.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { MAX_FENCE_HISTORY } from "../../services/fencer/records.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import type { ClusterEvent, RequestOutcome, ServiceMessage, ServiceRequest } from "../../services/messages.ts";
import type { OperationResult } from "../../services/operation.ts";
import { rosterMessageSchema, rosterRequestSchema } from "../../services/roster/contract.ts";
import { cibName, count, id, incarnation, nodeId, refusalCode, text, value } from "./kernel.ts";
import type { Proven, Same } from "./type-equality.ts";

const closed = { additionalProperties: false } as const;
/** Pending and recurring operations of one node: many resources with several monitors each. */
const MAX_UNDER_WAY = 1_000_000;

const parameters = Type.Record(Type.String(), Type.String());
const milliseconds = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const resourceSchema = Type.Object(
  { id: cibName, class: cibName, provider: Type.Optional(cibName), type: cibName },
  closed,
);

export const operationSchema = Type.Object(
  {
    transitionKey: id,
    operationKey: cibName,
    resource: resourceSchema,
    action: cibName,
    intervalMs: milliseconds,
    timeoutMs: milliseconds,
    startDelayMs: milliseconds,
    parameters,
    meta: parameters,
  },
  closed,
);

const operationResultSchema = Type.Object(
  {
    operation: operationSchema,
    node: Type.Union([nodeId, cibName]),
    incarnation,
    callId: count,
    rc: Type.Integer({ minimum: -1, maximum: 255 }),
    status: Type.Union([
      Type.Literal("done"),
      Type.Literal("cancelled"),
      Type.Literal("timeout"),
      Type.Literal("error"),
      Type.Literal("not-installed"),
    ]),
    reason: text,
    startedEpochMs: milliseconds,
    execTimeMs: milliseconds,
    queueTimeMs: milliseconds,
  },
  closed,
);

const deviceCallSchema = Type.Object(
  {
    id: count,
    device: Type.Object({ id: cibName, type: cibName, parameters }, closed),
    verb: Type.Union([
      Type.Literal("power"),
      Type.Literal("setPower"),
      Type.Literal("check"),
      Type.Literal("identity"),
    ]),
    want: Type.Optional(Type.Union([Type.Literal("on"), Type.Literal("off")])),
    target: Type.Optional(cibName),
    timeoutMs: milliseconds,
    isMonitor: Type.Optional(Type.Literal(true)),
  },
  closed,
);

const deviceOutcomeSchema = Type.Union([
  Type.Object({ outcome: Type.Literal("identity"), uuid: Type.Optional(text), hostName: Type.Optional(text) }, closed),
  Type.Object(
    {
      outcome: Type.Literal("power"),
      power: Type.Union([Type.Literal("on"), Type.Literal("off"), Type.Literal("unknown")]),
      timing: Type.Optional(Type.Object({ settleMs: milliseconds, minOffMs: milliseconds }, closed)),
    },
    closed,
  ),
  Type.Object({ outcome: Type.Literal("done") }, closed),
  Type.Object(
    {
      outcome: Type.Literal("error"),
      reason: text,
      isPermanent: Type.Optional(Type.Literal(true)),
      isBusy: Type.Optional(Type.Literal(true)),
    },
    closed,
  ),
  Type.Object({ outcome: Type.Literal("timeout"), reason: text }, closed),
]);

const causeSchema = Type.Object({ code: Type.String(), text: Type.String() }, closed);

export const fenceRecordSchema = Type.Object(
  {
    target: Type.String(),
    action: Type.Union([Type.Literal("off"), Type.Literal("on"), Type.Literal("reboot")]),
    state: Type.Union([Type.Literal("pending"), Type.Literal("done"), Type.Literal("failed")]),
    device: Type.Optional(Type.String()),
    by: Type.Optional(Type.String()),
    epochMs: milliseconds,
    durationMs: Type.Optional(milliseconds),
    text: Type.Optional(Type.String()),
    cause: Type.Optional(causeSchema),
  },
  closed,
);

const fencesUnderWaySchema = Type.Object(
  {
    type: Type.Literal("fences-under-way"),
    causes: Type.Array(
      Type.Object(
        {
          target: cibName,
          life: count,
          cause: causeSchema,
          requested: Type.Optional(Type.Union([Type.Literal("off"), Type.Literal("reboot")])),
        },
        closed,
      ),
    ),
    uses: Type.Array(Type.Object({ target: cibName, device: cibName, forMs: milliseconds }, closed)),
    powerOns: Type.Array(
      Type.Object(
        { target: cibName, device: cibName, epochMs: milliseconds, waitMs: milliseconds, timeoutMs: milliseconds },
        closed,
      ),
    ),
  },
  closed,
);

const attributeValue = Type.Union([value, Type.Null()]);

export const serviceRequestSchema = Type.Union([
  Type.Object(
    {
      id,
      request: Type.Literal("fence"),
      node: id,
      action: Type.Union([Type.Literal("off"), Type.Literal("on"), Type.Literal("reboot")]),
      who: text,
    },
    closed,
  ),
  Type.Object({ id, request: Type.Literal("fence-confirm"), node: id, who: text }, closed),
  Type.Object(
    {
      id,
      request: Type.Literal("cleanup"),
      resource: Type.Optional(id),
      node: Type.Optional(id),
      operation: Type.Optional(id),
      release: Type.Optional(Type.Literal(true)),
      who: text,
    },
    closed,
  ),
  Type.Object(
    {
      id,
      request: Type.Literal("attribute"),
      node: id,
      name: id,
      value: attributeValue,
      dampeningMs: milliseconds,
      increment: Type.Optional(Type.Integer({ minimum: -INFINITY, maximum: INFINITY })),
      who: text,
    },
    closed,
  ),
]);

const requestOutcomeWith = <Code extends TSchema>(code: Code) =>
  Type.Union([
    Type.Object({ outcome: Type.Literal("done"), text, skipped: Type.Optional(Type.Array(text)) }, closed),
    Type.Object({ outcome: Type.Literal("refused"), code, reason: text }, closed),
  ]);

/** For the control API, like `changeOutcomeSchema`. */
export const requestOutcomeSchema = requestOutcomeWith(id);
export const peerRequestOutcomeSchema = requestOutcomeWith(refusalCode);

export const eventSchema = Type.Object(
  {
    epochMs: milliseconds,
    kind: id,
    code: id,
    text,
    severity: Type.Union([Type.Literal("info"), Type.Literal("warning"), Type.Literal("error")]),
    node: Type.Optional(Type.String()),
    resource: Type.Optional(Type.String()),
    resources: Type.Optional(
      Type.Array(Type.String(), { description: "Instead of `resource`, if it is about several." }),
    ),
    durationMs: Type.Optional(Type.Number()),
  },
  closed,
);

const orderSchemas = [
  Type.Object({ type: Type.Literal("operation"), operation: operationSchema }, closed),
  Type.Object(
    {
      type: Type.Literal("operation-cancel"),
      transitionKey: cibName,
      resource: cibName,
      operationKey: cibName,
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("operation-noted"), callId: count }, closed),
  Type.Object(
    { type: Type.Literal("history-clear"), resource: cibName, release: Type.Optional(Type.Literal(true)) },
    closed,
  ),
] as const;

const session = { remote: cibName, epoch: count };
const leaseCall = { callId: count, viewNumber: count };

const remoteSchemas = [
  Type.Object(
    {
      type: Type.Literal("remote-order"),
      ...session,
      order: Type.Union([...orderSchemas, Type.Object({ type: Type.Literal("release") }, closed)]),
    },
    closed,
  ),
  Type.Object(
    {
      type: Type.Literal("remote-attached"),
      ...session,
      incarnation: count,
      version: Type.Optional(text),
      recorded: Type.Array(resourceSchema),
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("remote-superseded"), ...session, laterEpoch: count }, closed),
  Type.Object({ type: Type.Literal("remote-lost"), ...session, reason: text }, closed),
  Type.Object({ type: Type.Literal("remote-rebooted"), ...session }, closed),
  Type.Object({ type: Type.Literal("remote-answers"), ...session }, closed),
  Type.Object({ type: Type.Literal("lease-withhold"), ...leaseCall, remote: cibName, forMs: count }, closed),
  Type.Object({ type: Type.Literal("lease-withheld"), ...leaseCall }, closed),
] as const;

export const serviceMessageSchemas = [
  ...orderSchemas,
  ...remoteSchemas,
  Type.Object({ type: Type.Literal("operation-result"), result: operationResultSchema }, closed),
  Type.Object(
    {
      type: Type.Literal("operations-under-way"),
      viewNumber: count,
      operations: Type.Array(operationSchema, { maxItems: MAX_UNDER_WAY }),
      isContinued: Type.Optional(Type.Literal(true)),
      session: Type.Optional(Type.Object(session, closed)),
    },
    closed,
  ),
  Type.Object({ type: Type.Literal("device-call"), call: deviceCallSchema }, closed),
  Type.Object({ type: Type.Literal("device-outcome"), id: count, outcome: deviceOutcomeSchema }, closed),
  Type.Object({ type: Type.Literal("device-abort"), id: count, why: text }, closed),
  fencesUnderWaySchema,
  Type.Object({ type: Type.Literal("node-failing"), cause: causeSchema }, closed),
  Type.Object({ type: Type.Literal("fence-survived"), incarnation, device: cibName }, closed),
  Type.Object({ type: Type.Literal("reset"), incarnation }, closed),
  Type.Object(
    { type: Type.Literal("fence-records"), records: Type.Array(fenceRecordSchema, { maxItems: MAX_FENCE_HISTORY }) },
    closed,
  ),
  Type.Object(
    {
      type: Type.Literal("attribute"),
      node: id,
      name: cibName,
      value: attributeValue,
      dampeningMs: milliseconds,
      receipt: Type.Optional(count),
    },
    closed,
  ),
  Type.Object(
    {
      type: Type.Literal("attribute-receipt"),
      node: id,
      name: id,
      receipt: count,
      refusal: Type.Optional(Type.Object({ code: refusalCode, reason: text }, closed)),
    },
    closed,
  ),
  Type.Object(
    { type: Type.Literal("request"), request: Type.Union([...serviceRequestSchema.anyOf, rosterRequestSchema]) },
    closed,
  ),
  rosterMessageSchema,
  Type.Object({ type: Type.Literal("request-answer"), requestId: id, outcome: peerRequestOutcomeSchema }, closed),
] as const;

/** Compile-time proof that the schemas match the types. */
export type ServiceProofs = [
  Proven<Same<Static<typeof operationResultSchema>, OperationResult>>,
  Proven<Same<Static<typeof deviceCallSchema>, DeviceCall>>,
  Proven<Same<Static<typeof deviceOutcomeSchema>, DeviceOutcome>>,
  Proven<Same<Static<typeof fenceRecordSchema>, FenceRecord>>,
  Proven<Same<Static<typeof serviceRequestSchema>, ServiceRequest>>,
  Proven<Same<Static<typeof peerRequestOutcomeSchema>, RequestOutcome>>,
  Proven<Same<Static<typeof eventSchema>, ClusterEvent>>,
  Proven<Same<Static<(typeof serviceMessageSchemas)[number]>, ServiceMessage>>,
];
