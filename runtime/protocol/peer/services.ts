// Schemas of the messages between services, and of client requests to them.
// The types in runtime/services/messages.ts and runtime/services/calls.ts document them.

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import { closed } from "../../model/values/schema.ts";
import { INFINITY } from "../../model/values/score.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { MAX_FENCE_HISTORY } from "../../services/fencer/records.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import type { ClusterEvent, RequestOutcome, ServiceMessage, ServiceRequest } from "../../services/messages.ts";
import type { OperationResult } from "../../services/operation.ts";
import { rosterMessageSchema, rosterRequestSchema } from "../../services/roster/contract.ts";
import { cibName, count, id, incarnation, nodeId, refusalCode, text, value } from "./kernel.ts";
import type { Proven, Same } from "./type-equality.ts";

/** Pending and recurring operations of one node: many resources with several monitors each. */
const MAX_UNDER_WAY = 1_000_000;

const parameters = Type.Record(Type.String(), Type.String());
const milliseconds = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });

export const resourceSchema = closed({ id: cibName, class: cibName, provider: Type.Optional(cibName), type: cibName });

export const operationSchema = closed({
  transitionKey: id,
  operationKey: cibName,
  resource: resourceSchema,
  action: cibName,
  intervalMs: milliseconds,
  timeoutMs: milliseconds,
  startDelayMs: milliseconds,
  parameters,
  meta: parameters,
});

const operationResultSchema = closed({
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
});

const deviceCallSchema = closed({
  id: count,
  device: closed({ id: cibName, type: cibName, parameters }),
  verb: Type.Union([Type.Literal("power"), Type.Literal("setPower"), Type.Literal("check"), Type.Literal("identity")]),
  want: Type.Optional(Type.Union([Type.Literal("on"), Type.Literal("off")])),
  target: Type.Optional(cibName),
  timeoutMs: milliseconds,
  isMonitor: Type.Optional(Type.Literal(true)),
});

const deviceOutcomeSchema = Type.Union([
  closed({ outcome: Type.Literal("identity"), uuid: Type.Optional(text), hostName: Type.Optional(text) }),
  closed({
    outcome: Type.Literal("power"),
    power: Type.Union([Type.Literal("on"), Type.Literal("off"), Type.Literal("unknown")]),
    timing: Type.Optional(closed({ settleMs: milliseconds, minOffMs: milliseconds })),
  }),
  closed({ outcome: Type.Literal("done") }),
  closed({
    outcome: Type.Literal("error"),
    reason: text,
    isPermanent: Type.Optional(Type.Literal(true)),
    isBusy: Type.Optional(Type.Literal(true)),
  }),
  closed({ outcome: Type.Literal("timeout"), reason: text }),
]);

const causeSchema = closed({ code: Type.String(), text: Type.String() });

export const fenceRecordSchema = closed({
  target: Type.String(),
  action: Type.Union([Type.Literal("off"), Type.Literal("on"), Type.Literal("reboot")]),
  state: Type.Union([Type.Literal("pending"), Type.Literal("done"), Type.Literal("failed")]),
  device: Type.Optional(Type.String()),
  by: Type.Optional(Type.String()),
  epochMs: milliseconds,
  durationMs: Type.Optional(milliseconds),
  text: Type.Optional(Type.String()),
  cause: Type.Optional(causeSchema),
});

const fencesUnderWaySchema = closed({
  type: Type.Literal("fences-under-way"),
  causes: Type.Array(
    closed({
      target: cibName,
      life: count,
      cause: causeSchema,
      requested: Type.Optional(Type.Union([Type.Literal("off"), Type.Literal("reboot")])),
    }),
  ),
  uses: Type.Array(closed({ target: cibName, device: cibName, forMs: milliseconds })),
  powerOns: Type.Array(
    closed({ target: cibName, device: cibName, epochMs: milliseconds, waitMs: milliseconds, timeoutMs: milliseconds }),
  ),
});

const attributeValue = Type.Union([value, Type.Null()]);

export const serviceRequestSchema = Type.Union([
  closed({
    id,
    request: Type.Literal("fence"),
    node: id,
    action: Type.Union([Type.Literal("off"), Type.Literal("on"), Type.Literal("reboot")]),
    who: text,
  }),
  closed({ id, request: Type.Literal("fence-confirm"), node: id, who: text }),
  closed({
    id,
    request: Type.Literal("cleanup"),
    resource: Type.Optional(id),
    node: Type.Optional(id),
    operation: Type.Optional(id),
    release: Type.Optional(Type.Literal(true)),
    who: text,
  }),
  closed({
    id,
    request: Type.Literal("attribute"),
    node: id,
    name: id,
    value: attributeValue,
    dampeningMs: milliseconds,
    increment: Type.Optional(Type.Integer({ minimum: -INFINITY, maximum: INFINITY })),
    who: text,
  }),
]);

const requestOutcomeWith = <Code extends TSchema>(code: Code) =>
  Type.Union([
    closed({ outcome: Type.Literal("done"), text, skipped: Type.Optional(Type.Array(text)) }),
    closed({ outcome: Type.Literal("refused"), code, reason: text }),
  ]);

/** For the control API, like `changeOutcomeSchema`. */
export const requestOutcomeSchema = requestOutcomeWith(id);
export const peerRequestOutcomeSchema = requestOutcomeWith(refusalCode);

export const eventSchema = closed({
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
});

const orderSchemas = [
  closed({ type: Type.Literal("operation"), operation: operationSchema }),
  closed({
    type: Type.Literal("operation-cancel"),
    transitionKey: cibName,
    resource: cibName,
    operationKey: cibName,
  }),
  closed({ type: Type.Literal("operation-noted"), callId: count }),
  closed({ type: Type.Literal("history-clear"), resource: cibName, release: Type.Optional(Type.Literal(true)) }),
] as const;

const session = { remote: cibName, epoch: count };
const leaseCall = { callId: count, viewNumber: count };

const remoteSchemas = [
  closed({
    type: Type.Literal("remote-order"),
    ...session,
    order: Type.Union([...orderSchemas, closed({ type: Type.Literal("release") })]),
  }),
  closed({
    type: Type.Literal("remote-attached"),
    ...session,
    incarnation: count,
    version: Type.Optional(text),
    recorded: Type.Array(resourceSchema),
  }),
  closed({ type: Type.Literal("remote-superseded"), ...session, laterEpoch: count }),
  closed({ type: Type.Literal("remote-lost"), ...session, reason: text }),
  closed({ type: Type.Literal("remote-rebooted"), ...session }),
  closed({ type: Type.Literal("remote-answers"), ...session }),
  closed({ type: Type.Literal("lease-withhold"), ...leaseCall, remote: cibName, forMs: count }),
  closed({ type: Type.Literal("lease-withheld"), ...leaseCall }),
] as const;

export const serviceMessageSchemas = [
  ...orderSchemas,
  ...remoteSchemas,
  closed({ type: Type.Literal("operation-result"), result: operationResultSchema }),
  closed({
    type: Type.Literal("operations-under-way"),
    viewNumber: count,
    operations: Type.Array(operationSchema, { maxItems: MAX_UNDER_WAY }),
    isContinued: Type.Optional(Type.Literal(true)),
    session: Type.Optional(closed(session)),
  }),
  closed({ type: Type.Literal("device-call"), call: deviceCallSchema }),
  closed({ type: Type.Literal("device-outcome"), id: count, outcome: deviceOutcomeSchema }),
  closed({ type: Type.Literal("device-abort"), id: count, why: text }),
  fencesUnderWaySchema,
  closed({ type: Type.Literal("node-failing"), cause: causeSchema }),
  closed({ type: Type.Literal("fence-survived"), incarnation, device: cibName }),
  closed({ type: Type.Literal("reset"), incarnation }),
  closed({
    type: Type.Literal("fence-records"),
    records: Type.Array(fenceRecordSchema, { maxItems: MAX_FENCE_HISTORY }),
  }),
  closed({
    type: Type.Literal("attribute"),
    node: id,
    name: cibName,
    value: attributeValue,
    dampeningMs: milliseconds,
    receipt: Type.Optional(count),
  }),
  closed({
    type: Type.Literal("attribute-receipt"),
    node: id,
    name: id,
    receipt: count,
    refusal: Type.Optional(closed({ code: refusalCode, reason: text })),
  }),
  closed({ type: Type.Literal("request"), request: Type.Union([...serviceRequestSchema.anyOf, rosterRequestSchema]) }),
  rosterMessageSchema,
  closed({ type: Type.Literal("request-answer"), requestId: id, outcome: peerRequestOutcomeSchema }),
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
