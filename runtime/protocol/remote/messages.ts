// Schemas and codecs of the messages on a link to a remote node. Those of the two machines are documented in
// runtime/services/remote/contract.ts; the others are between their hosts.

import type { Static } from "typebox";
import * as Type from "typebox";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { closed } from "../../model/values/schema.ts";
import type { DaemonMessage, OwnerMessage } from "../../services/remote/contract.ts";
import type { CborBounds } from "../cbor.ts";
import { createCodec } from "../codec.ts";
import { cibName, count, id, incarnation, text, value } from "../peer/kernel.ts";
import { operationSchema, resourceSchema } from "../peer/services.ts";
import type { Immutable, Proven, Same } from "../peer/type-equality.ts";
import { MAX_MESSAGE_BYTES } from "./frames.ts";
import { pairsSchema } from "./methods.ts";

/** The largest are the lists of `attached`, and pages of output. */
const BOUNDS: CborBounds = { maxBytes: MAX_MESSAGE_BYTES, maxDepth: 8, maxItems: 1_000_000 };

const parameters = Type.Record(Type.String(), Type.String());
const milliseconds = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const onlyTrue = Type.Optional(Type.Literal(true));
const names = Type.Optional(Type.Array(cibName));
const instance = Type.String({ maxLength: CIB_LIMITS.idCharacters });

function message<const Name extends string, Members extends Type.TProperties>(type: Name, members: Members) {
  return closed({ type: Type.Literal(type), ...members });
}

const callSchema = closed({
  id: count,
  resource: resourceSchema,
  verb: Type.Enum([
    "monitor",
    "start",
    "stop",
    "promote",
    "demote",
    "notify",
    "reload",
    "migrateTo",
    "migrateFrom",
    "release",
    "action",
    "veto",
  ]),
  parameters,
  meta: parameters,
  timeoutMs: Type.Number(),
  intervalMs: milliseconds,
  isPartOfStart: onlyTrue,
});

const outcomeNotes = {
  notes: Type.Optional(closed({ restart: names, secret: names })),
  outdated: Type.Optional(
    closed({
      parameters,
      resource: Type.Optional(resourceSchema),
      state: Type.Optional(Type.Enum(["running", "promoted"])),
    }),
  ),
  servedBy: Type.Optional(resourceSchema),
};

function outcome<const Name extends string, Members extends Type.TProperties>(name: Name, members: Members) {
  return closed({ outcome: Type.Literal(name), ...members, ...outcomeNotes });
}

const outcomeSchema = Type.Union([
  outcome("exit", { code: Type.Integer({ minimum: -1, maximum: 255 }), reason: text }),
  outcome("state", {
    state: Type.Enum(["running", "promoted", "stopped", "failed"]),
    reason: Type.Optional(text),
    final: onlyTrue,
  }),
  outcome("done", { reason: Type.Optional(text) }),
  outcome("error", {
    code: Type.Enum(["generic", "arguments", "unimplemented", "privileges", "not-installed", "not-configured"]),
    reason: text,
  }),
  outcome("timeout", { reason: text }),
  outcome("timeout", { reason: text, isStarting: Type.Literal(true) }),
  outcome("unknown", { reason: text }),
]);

/** Longer than any driver allows. It bounds the search for a time that is long enough. */
const MAX_WATCHDOG_TIMEOUT_MS = 86_400_000;

const deviceSchema = Type.Union([
  closed({ timeoutMs: Type.Number({ minimum: 0, maximum: MAX_WATCHDOG_TIMEOUT_MS }) }),
  closed({ problem: text }),
]);

const ownerMachineSchemas = [
  message("attach", { epoch: count, owner: id, pingIntervalMs: milliseconds }),
  message("call", { call: callSchema, operation: Type.Optional(operationSchema), needsLease: onlyTrue }),
  message("abort", { id: count, why: Type.String() }),
  message("noted", { resource: cibName, transitionKey: id }),
  message("pong", { pingIntervalMs: milliseconds }),
  message("keep-services", {}),
  message("detach", {}),
  message("lease-offer", {}),
  message("lease-grant", { requestedMs: milliseconds, leaseMs: milliseconds }),
  message("watchdog-arm", { timeoutMs: milliseconds }),
  message("watchdog-disarm", {}),
  message("watchdog-reset", {}),
] as const;

const daemonMachineSchemas = [
  message("attached", {
    incarnation,
    boot: Type.Optional(id),
    version: Type.Optional(id),
    recorded: Type.Array(resourceSchema, { maxItems: CIB_LIMITS.resources }),
    unsettled: Type.Array(operationSchema, { maxItems: CIB_LIMITS.resources }),
  }),
  message("superseded", { epoch: count, owner: id }),
  message("outcome", { id: count, outcome: outcomeSchema }),
  message("attribute", { name: id, value: Type.Union([value, Type.Null()]), dampeningMs: milliseconds }),
  message("recheck", { resource: instance, afterMs: milliseconds, isEvent: Type.Optional(Type.Boolean()) }),
  message("diagnosis", { callId: count, text }),
  message("deferred", { id: count }),
  message("lease-request", {
    requestedMs: milliseconds,
    orderedTimeoutMs: milliseconds,
    device: Type.Optional(deviceSchema),
    leaseMs: milliseconds,
    isLeaving: Type.Boolean(),
  }),
  message("ping", {}),
  message("leaving", {}),
  message("restarting", {}),
] as const;

/** What the plugin host needs to know without asking. Each is sent after `attached`, and again when it changes. */
const viewSchemas = [
  /**
   * `lock`: the lock's properties for resource agents. `agents`: the plugins that resources use. It comes last, and the
   * daemon's requests may follow.
   */
  message("plugins", { lock: pairsSchema, agents: Type.Array(cibName) }),
  message("own-attributes", { attributes: pairsSchema }),
  /** Precedes a call, unless the list is empty or unchanged on this link. */
  message("operation-parameters", { resource: cibName, names: Type.Array(cibName) }),
] as const;

const pluginEventSchema = message("event", {
  kind: Type.Enum(["plugin", "denied"]),
  code: id,
  text,
  severity: Type.Enum(["info", "warning", "error"]),
  resource: Type.Optional(instance),
});

/** In both directions. methods.ts has the schemas of `params` and `result`. */
const requestSchemas = [
  message("request", { id: count, method: id, params: Type.Unknown() }),
  message("response", { id: count, result: Type.Unknown() }),
  message("failure", { id: count, reason: text }),
] as const;

export type ViewMessage = Immutable<Static<(typeof viewSchemas)[number]>>;
export type EventMessage = Immutable<Static<typeof pluginEventSchema>>;
export type RequestMessage = Static<(typeof requestSchemas)[number]>;

export type FromOwner = OwnerMessage | ViewMessage;
export type FromDaemon = DaemonMessage | EventMessage;

export const ownerCodec = createCodec<FromOwner | RequestMessage>(
  [...ownerMachineSchemas, ...viewSchemas, ...requestSchemas],
  BOUNDS,
);

export const daemonCodec = createCodec<FromDaemon | RequestMessage>(
  [...daemonMachineSchemas, pluginEventSchema, ...requestSchemas],
  BOUNDS,
);

/** Compile-time proof that the schemas match the contract. */
export type RemoteProofs = [
  Proven<Same<Static<(typeof ownerMachineSchemas)[number]>, OwnerMessage>>,
  Proven<Same<Static<(typeof daemonMachineSchemas)[number]>, DaemonMessage>>,
];
