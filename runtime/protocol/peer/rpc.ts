// Method table and wire format of the RPC between nodes (node/rpc/peer-rpc.ts). Kernel and services never see these
// messages.
//
// A request is `{ type: "<method>-wanted", request: <id>, ...params }` and a response
// `{ type: "<method>-given", request: <id>, ...result }`. Three methods were released with another format; `toWire` and
// `fromWire` hide that.

import type { TObject, TProperties } from "typebox";
import * as Type from "typebox";
import { isRecord } from "../../kernel/objects.ts";
import { markSchema } from "../../model/records/availability/marks.ts";
import { ProblemSchema } from "../../model/status/problem-schema.ts";
import { closed } from "../../model/values/schema.ts";
import { cibName, type Infer, message } from "../../services/wire/fields.ts";
import { eventSchema, peerRequestOutcomeSchema } from "../../services/wire/requests.ts";
import { activitySchema } from "./activity.ts";
import { agentRequestSchema } from "./agent-requests.ts";
import { bundleSchema, sha512, trialSchema } from "./bundle.ts";
import { eventQuerySchema, MAX_EVENTS } from "./events.ts";
import { contentSchema, digestSchema, MAX_CONTENT_BYTES, TRIAL_TIMEOUT_MS } from "./files.ts";
import { machineResultSchema, unitInspectionSchema, unitRequest } from "./health-check.ts";
import { versionSchema } from "./kernel.ts";
import { heardSchema } from "./links.ts";
import { levelChangeSchema, logLevelsSchema } from "./log-level.ts";
import { nodeReportSchema } from "./node-report.ts";
import { outputQuerySchema, outputsSchema } from "./output.ts";
import { knownMachinesSchema, machineSchema, POWER_CHECK_TIMEOUT_MS, powerReadingsSchema } from "./power-status.ts";
import {
  knownFaultsResponse,
  ownObservationSchema,
  preflightRequest,
  preflightResponse,
  publicationSchema,
  SURVEY_TIMEOUT_MS,
  surveyRequest,
  surveyResponse,
} from "./readiness.ts";
import { revisionSchema, SECRETS_PER_RESPONSE, secretSchema, storedNameSchema } from "./secrets.ts";
import { CHECK_TIMEOUT_MS, checkRequest, checkResponse } from "./service-check.ts";
import { settingsStepSchema } from "./settings.ts";

export const MAX_RPC_TEXT = 4_096;
/** Allowance for the round trip, beyond a time limit that the peer enforces itself. */
const TRANSIT_MS = 5_000;

const request = Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER });
const epochMs = Type.Number({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const text = Type.String({ maxLength: MAX_RPC_TEXT });
const digests = Type.Array(digestSchema);
const powers = {
  readings: powerReadingsSchema,
  self: Type.Optional(machineSchema),
  known: Type.Optional(knownMachinesSchema),
};

interface MethodSpec {
  readonly params: TProperties;
  readonly result: TProperties;
  /** Added to the duration that the request itself names, if any. */
  readonly timeoutMs: number;
  /** Changes nothing and may be open to read-only users, so its failure must not end the node. */
  readonly isDiagnostic?: true;
}

const METHODS = {
  /** Runs an operator action, a reload or a veto. With `remote`, on a remote node that the peer owns. */
  agent: {
    params: { question: agentRequestSchema, remote: Type.Optional(cibName) },
    result: { outcome: peerRequestOutcomeSchema },
    timeoutMs: TRANSIT_MS,
  },
  /** Announces virtual IPs to the neighbours of the peer, or of a remote node that it owns. */
  announce: {
    params: { addresses: Type.Array(text), remote: Type.Optional(cibName) },
    result: { isSent: Type.Boolean() },
    timeoutMs: TRANSIT_MS,
  },
  /** Fetches a plugin bundle. An idle node responds in a fraction of the timeout. */
  bundle: { params: { sha512 }, result: { bytes: Type.Optional(bundleSchema) }, timeoutMs: 5_000 },
  /** Tries a plugin version. The timeout covers fetching it, starting it and monitoring every resource. */
  proof: { params: trialSchema.properties, result: { good: Type.Boolean(), text }, timeoutMs: 45_000 },
  /** Takes one step of a settings change: writes and syncs a small file, perhaps on a busy disk. */
  settings: { params: { step: settingsStepSchema }, result: { problem: Type.Optional(text) }, timeoutMs: 15_000 },
  /** Stores a revision of a secret before its record is committed: writes and syncs a small file. */
  stage: { params: { secret: secretSchema }, result: { problem: Type.Optional(text) }, timeoutMs: 15_000 },
  /** Fetches some of these contents of files. */
  contents: {
    params: { digests, offset: Type.Integer({ minimum: 0, maximum: MAX_CONTENT_BYTES }) },
    result: { pieces: Type.Array(closed({ bytes: contentSchema, isLast: Type.Boolean() }), { minItems: 1 }) },
    timeoutMs: 10_000,
    isDiagnostic: true,
  },
  /** Stores these contents before a change names them. The peer fetches them from the caller. */
  stageFiles: { params: { digests }, result: { problem: Type.Optional(text) }, timeoutMs: 150_000 },
  /** Runs a resource's check on new files, and puts the former ones back: here, or on a node that this one owns. */
  tryFiles: {
    params: { ...preflightRequest, isRunning: Type.Boolean(), remoteNode: Type.Optional(text) },
    result: preflightResponse,
    timeoutMs: TRIAL_TIMEOUT_MS,
  },
  /** Fetches some of these revisions of secrets. The timeout is short, because an operation may wait for it. */
  secrets: {
    params: { revisions: Type.Array(revisionSchema) },
    result: { secrets: Type.Array(secretSchema, { maxItems: SECRETS_PER_RESPONSE }) },
    timeoutMs: 2_000,
  },
  /**
   * Lists the secrets whose current revision is on the peer's disk, and those of which it has only others, once its
   * configuration has this version.
   */
  holdings: {
    params: { version: versionSchema },
    result: { current: Type.Array(storedNameSchema), outdated: Type.Array(storedNameSchema) },
    timeoutMs: 10_000,
    isDiagnostic: true,
  },
  /** Searches the event history. An idle node responds in a fraction of the timeout. */
  events: {
    params: { question: eventQuerySchema },
    result: { events: Type.Array(eventSchema, { maxItems: MAX_EVENTS }) },
    timeoutMs: 5_000,
    isDiagnostic: true,
  },
  /** Reads the power state of all nodes. `self` and `known` travel in a message of their own. */
  powers: { params: {}, result: powers, timeoutMs: POWER_CHECK_TIMEOUT_MS + TRANSIT_MS, isDiagnostic: true },
  /** Runs the health check. The timeout is several times that of the programs it starts. */
  checkup: {
    params: {
      asksScripts: Type.Optional(Type.Boolean()),
      renewsOnly: Type.Optional(Type.Boolean()),
      /** Only nodes below `FEATURES.unaskedCodes` heed it. */
      wantsCodes: Type.Optional(Type.Boolean()),
    },
    result: {
      /** When the request arrived and when the response left, by the peer's clock. */
      heardEpochMs: epochMs,
      saidEpochMs: epochMs,
      version: Type.String({ maxLength: 64 }),
      findings: Type.Array(machineResultSchema, { maxItems: 1_024 }),
    },
    timeoutMs: 15_000,
    isDiagnostic: true,
  },
  /** Asks systemd about a unit that is not configured yet. */
  unit: { params: unitRequest, result: unitInspectionSchema.properties, timeoutMs: 5_000, isDiagnostic: true },
  /** Lists the resources with a pending operation, and the version of the CIB that has all other results. */
  pending: {
    params: {},
    result: { resources: Type.Array(text, { maxItems: 65_536 }), version: versionSchema },
    timeoutMs: 2_000,
    isDiagnostic: true,
  },
  /**
   * Tells what the coordinator is doing. The timeout is short, because a live view waits for it while the coordinator
   * fails.
   */
  activity: { params: {}, result: activitySchema.properties, timeoutMs: 300, isDiagnostic: true },
  /** Tells when each peer was last heard on each link. */
  links: { params: {}, result: heardSchema.properties, timeoutMs: 2_000, isDiagnostic: true },
  /** Tells the peer's log level, after the change if there is one. */
  logLevel: {
    params: { change: Type.Optional(levelChangeSchema) },
    result: logLevelsSchema.properties,
    timeoutMs: 2_000,
  },
  /** Reads the output of services. The timeout covers a log file and a secret on file systems that hang. */
  output: {
    params: { query: outputQuerySchema },
    result: { outputs: outputsSchema },
    timeoutMs: 10_000,
    isDiagnostic: true,
  },
  /** Relays `output` to a remote node that the peer owns. The result is empty if that does not respond. */
  remoteOutput: {
    params: { node: cibName, query: outputQuerySchema },
    result: { outputs: Type.Optional(outputsSchema) },
    timeoutMs: 10_000 + TRANSIT_MS,
    isDiagnostic: true,
  },
  /** Relays `proof` to a remote node. The result is empty if the peer does not own it. */
  remoteProof: {
    params: { node: cibName, trial: trialSchema },
    result: { proof: Type.Optional(closed({ good: Type.Boolean(), text })) },
    timeoutMs: 45_000 + TRANSIT_MS,
  },
  /** Tells what the peer knows for the readiness assessment, with its latest power readings. */
  observation: {
    params: {},
    result: { ...ownObservationSchema.properties, ...powers, saidEpochMs: epochMs },
    timeoutMs: 2_000,
    isDiagnostic: true,
  },
  /** Tells where the data of resources would lie. */
  survey: { params: surveyRequest, result: surveyResponse, timeoutMs: SURVEY_TIMEOUT_MS + 500, isDiagnostic: true },
  /** Runs the preflight check of a resource, with parameters that are not configured yet. */
  preflight: { params: preflightRequest, result: preflightResponse, timeoutMs: 10_000, isDiagnostic: true },
  /** Checks a service at its virtual IP, for a drill. */
  serviceCheck: { params: checkRequest, result: checkResponse, timeoutMs: 2 * CHECK_TIMEOUT_MS, isDiagnostic: true },
  /** Starts the idle agents. The timeout is short, because a planned move waits for it. */
  wake: { params: {}, result: {}, timeoutMs: 1_000 },
  /** Delivers the readiness assessment. */
  readiness: { params: publicationSchema.properties, result: {}, timeoutMs: 2_000, isDiagnostic: true },
  /** Tells the problems that only the peer can see. */
  problems: { params: {}, result: { problems: Type.Array(ProblemSchema) }, timeoutMs: 2_000, isDiagnostic: true },
  /** Tells the faults of the last assessment that the peer has received. Asked below `FEATURES.problemList`. */
  faults: { params: {}, result: knownFaultsResponse, timeoutMs: 2_000, isDiagnostic: true },
  /** Asks the node that assesses readiness to poll the members now. */
  reassess: { params: {}, result: {}, timeoutMs: 2_000, isDiagnostic: true },
  /**
   * Delivers new marks of the availability record: observations, such as that an instance serves. With a digest, it
   * fetches those that the sender may lack.
   */
  marks: {
    params: { marks: Type.Array(markSchema), digest: Type.Optional(Type.Record(Type.String(), Type.Number())) },
    result: { marks: Type.Array(markSchema) },
    timeoutMs: 15_000,
    isDiagnostic: true,
  },
  /** Collects the node report: some megabytes from the disk or the journal. */
  account: { params: {}, result: { files: nodeReportSchema }, timeoutMs: 30_000, isDiagnostic: true },
} satisfies Record<string, MethodSpec>;

export type RpcMethod = keyof typeof METHODS;
export type RpcParams<Method extends RpcMethod> = Infer<TObject<(typeof METHODS)[Method]["params"]>>;
export type RpcResult<Method extends RpcMethod> = Infer<TObject<(typeof METHODS)[Method]["result"]>>;
export const RPC_METHODS: Readonly<Record<RpcMethod, MethodSpec>> = METHODS;

export interface RpcMessage {
  readonly type: `${RpcMethod}-${"wanted" | "given"}` | "bundle-missing" | "machines-given";
  readonly [member: string]: unknown;
}

/**
 * `bundle`, `proof` and `powers` are listed again in their released format. Of two schemas for one type, the codec uses
 * the later.
 */
export const rpcMessageSchemas = [
  ...Object.entries(RPC_METHODS).flatMap(([method, { params, result }]) => [
    message(`${method}-wanted`, { request, ...params }),
    message(`${method}-given`, { request, ...result }),
  ]),
  message("bundle-wanted", { sha512 }),
  message("bundle-given", { sha512, bytes: bundleSchema }),
  message("bundle-missing", { sha512 }),
  message("proof-wanted", { wish: closed({ request, ...trialSchema.properties }) }),
  // Sent before the readings and apart from them, as released.
  message("machines-given", { request, self: machineSchema, known: knownMachinesSchema }),
  message("powers-given", { request, readings: powerReadingsSchema }),
];

/** A message, independent of its wire format. A `partial` carries members of the response that follows it. */
export interface Envelope {
  readonly method: RpcMethod;
  readonly kind: "request" | "partial" | "response";
  /** The request number; for `bundle`, the digest. */
  readonly id: unknown;
  readonly body: object;
}

export function toWire({ method, kind, id, body }: Envelope): RpcMessage[] {
  const type = kind === "request" ? (`${method}-wanted` as const) : (`${method}-given` as const);
  if (type === "proof-wanted") return [{ type, wish: { ...body, request: id } }];
  if (type === "bundle-given" && !("bytes" in body)) return [{ type: "bundle-missing", sha512: id }];
  if (method === "bundle") return [{ type, sha512: id, ...body }];
  if (type !== "powers-given" || !("readings" in body)) return [{ type, request: id, ...body }];
  const { readings, ...machines } = body;
  return [
    { type: "machines-given", request: id, ...machines },
    { type, request: id, readings },
  ];
}

export function fromWire({ type, ...members }: RpcMessage): Envelope {
  const { request: id, ...body } = isRecord(members["wish"]) ? members["wish"] : members;
  const method = type.slice(0, type.indexOf("-"));
  // The only type that names no method is "machines-given", the first part of a response to `powers`.
  if (!isMethod(method)) return { method: "powers", kind: "partial", id, body };
  const kind = type.endsWith("-wanted") ? "request" : "response";
  return { method, kind, id: method === "bundle" ? body["sha512"] : id, body };
}

function isMethod(name: string): name is RpcMethod {
  return name in METHODS;
}
