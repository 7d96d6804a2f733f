// The control API as data: every request with what it takes and what it answers. Server and clients share this file.
//
// Form: JSON lines on a unix socket that its owner and the groups of access.ts may open. The server speaks first (`hello`); then each line
// of a client is a request and is answered by one line with the same id. A client that subscribed also gets pushes.
//
// An answer may gain optional members: clients ignore those that they do not know, and older clients never get them (client-level.ts).

import type { Static, TSchema } from "typebox";
import * as Type from "typebox";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import {
  type ClusterStatus,
  ClusterStatusSchema,
  DropInSchema,
  MoveSchema,
  type PluginsStatus,
} from "../../model/status/schema.ts";
import { MAX_SHADOW_MS } from "../../plugin-host/package/limits.ts";
import type { CallInFlight } from "../../plugin-host/types.ts";
import { agentQuestionSchema } from "../peer/agent-requests.ts";
import { sha512 } from "../peer/bundle.ts";
import { eventQuestionSchema } from "../peer/events.ts";
import { checkupSchema } from "../peer/health-check.ts";
import {
  BOUNDS,
  changeOutcomeSchema,
  changeRequestSchema,
  count,
  elementSchema,
  id,
  incarnation,
  logSnapshotSchema,
  nodeId,
  pastChangeSchema,
  standingSchema,
  text,
  versionSchema,
} from "../peer/kernel.ts";
import { accountFiles } from "../peer/node-report.ts";
import { eventSchema, fenceRecordSchema, requestOutcomeSchema, serviceRequestSchema } from "../peer/services.ts";
import type { Immutable, Proven, Same } from "../peer/type-equality.ts";
import { sentSchema } from "./alert-test.ts";
import { fencingBoardSchema } from "./fencing-board.ts";
import { MEMBER_METHODS } from "./members.ts";
import {
  bundleBytes,
  nodeProofSchema,
  offerSchema,
  plugins,
  proofSchema,
  signature,
  verificationSchema,
} from "./plugins.ts";
import { seenCallSchema } from "./traced-calls.ts";

/** Rises when a client of the version before would misunderstand an answer. */
export const API_VERSION = 1;

/** Bounds of the control API. */
export const API_LIMITS = {
  /** Longest request line, in bytes: room for a whole CIB. */
  requestBytes: 32 * 1024 * 1024,
  /** JSON values in one request of a read-only caller: room for a configuration of about 100,000 elements. */
  readerValues: 1_000_000,
  /** Elements of a configuration that is checked, with its references expanded. */
  checkedElements: 2_000_000,
  /** Longest line a client accepts. */
  replyBytes: 128 * 1024 * 1024,
  clients: 32,
  /** Requests of one client that wait for an answer. */
  requestsInFlight: 64,
  /** Unsent pushes of one client, in bytes; beyond it pushes are dropped and counted. */
  pushBacklogBytes: 1024 * 1024,
  /** Unsent bytes of one client at which it is cut off. */
  replyBacklogBytes: 256 * 1024 * 1024,
  /** Events kept for those who come later. */
  recentEvents: 500,
  /** "changed" is pushed no more often than this. */
  changedIntervalMs: 50,
} as const;

const closed = { additionalProperties: false } as const;
const milliseconds = Type.Number({ minimum: 0 });

/** What the pulse saw of one peer since this node started. */
const peerSchema = Type.Object(
  {
    id: nodeId,
    name: Type.String(),
    /** Silence of the peer on each link, absent when nothing valid came yet. */
    links: Type.Array(Type.Object({ address: Type.String(), silenceMs: Type.Optional(milliseconds) }, closed)),
    sent: count,
    received: count,
    /** Datagrams that were dropped, by reason: wrong-key, foreign-cluster, too-new, replayed, malformed, … */
    dropped: Type.Record(Type.String(), count),
    /** The last drop in words; what to do about it. */
    lastDrop: Type.Optional(Type.String()),
  },
  closed,
);

/** A call of a plugin that has been made and not yet answered. */
const inFlightSchema = Type.Object(
  {
    kind: Type.Enum(SANDBOXED_KINDS.map((kind) => KINDS[kind].call)),
    id: count,
    /** Id of the resource, device, or recipient of alerts. */
    subject: Type.String(),
    /** Plugin: class:provider:type or the device's type. */
    plugin: Type.String(),
    verb: Type.String(),
    ageMs: milliseconds,
    timeoutMs: milliseconds,
    /** Past its deadline and not answered: the plugin hangs. */
    overdue: Type.Boolean(),
  },
  closed,
);

const texts = Type.Array(Type.String());

/** How plugins are held on a node; meaning as in runtime/model/status/schema.ts. */
const pluginsStatusSchema = Type.Object(
  {
    confinement: Type.Union([Type.Literal("sandboxed"), Type.Literal("not sandboxed"), Type.Literal("refused")]),
    held: Type.String(),
    fullTrust: Type.Optional(texts),
    dropIns: Type.Optional(Type.Array(DropInSchema)),
    used: Type.Array(
      Type.Object(
        {
          plugin: Type.String(),
          state: Type.Union([Type.Literal("running"), Type.Literal("starting"), Type.Literal("refused")]),
          problem: Type.Optional(Type.String()),
          cloneMeta: Type.Optional(Type.Record(Type.String(), Type.String())),
        },
        closed,
      ),
    ),
  },
  closed,
);

/** The arbiter as a node sees it (services/arbiter). */
const arbiterStatusSchema = Type.Object(
  {
    votes: Type.Boolean(),
    reachable: Type.Optional(Type.Boolean()),
    given: Type.Optional(Type.Object({ members: Type.Array(count), primaryNumber: count }, closed)),
    text: Type.String(),
  },
  closed,
);

const moves = Type.Optional(Type.Array(MoveSchema));

/** What one node knows: the facts behind `systole status`. `runtime/model/status` makes sentences and tables of it. */
export const statusSchema = Type.Object(
  {
    cluster: Type.String(),
    node: Type.Object(
      {
        id: nodeId,
        name: Type.String(),
        incarnation,
        pid: count,
        startedEpochMs: count,
        version: Type.String(),
        featureLevel: count,
      },
      closed,
    ),
    epochMs: count,
    /** Configured nodes, sorted by id. */
    nodes: Type.Array(Type.Object({ id: nodeId, name: Type.String(), votes: count }, closed)),
    /** Absent until the first view. */
    standing: Type.Optional(standingSchema),
    cib: elementSchema,
    transport: Type.Object(
      {
        name: Type.String(),
        /** Where this node listens, one address a link. */
        links: Type.Array(Type.String()),
        /** Own links that are not bound, because this machine lacks their address; absent when there are none. */
        downLinks: Type.Optional(texts),
        peers: Type.Array(peerSchema),
      },
      closed,
    ),
    /** Calls of plugins on this node. */
    inFlight: Type.Array(inFlightSchema),
    plugins: pluginsStatusSchema,
    /** What this node does, and what it waits for as the coordinator, in words, and for how long. */
    operations: Type.Array(Type.Object({ what: Type.String(), sinceMs: milliseconds }, closed)),
    /** The plan that is being carried out; on the coordinator only. */
    transition: Type.Optional(
      Type.Object({ number: count, actions: count, confirmed: count, reason: Type.String(), moves }, closed),
    ),
    /** What was fenced in this node's time, oldest first. */
    fencingHistory: Type.Array(fenceRecordSchema),
    /** When what people have left behind (model/status/left-behind.ts) was last changed, by the id of its element. */
    changedAt: Type.Optional(Type.Record(Type.String(), milliseconds)),
    /** The operator has accepted that acknowledged changes may be lost. */
    acceptsLoss: Type.Boolean(),
    /** Recipients of alerts that cannot be told from this node, in sentences. */
    alertProblems: Type.Optional(texts),
    /** Fence devices that do not work from this node, in sentences. */
    fencingProblems: Type.Optional(texts),
    /** Absent where there is none. */
    arbiter: Type.Optional(arbiterStatusSchema),
    /** Why this node does not come before ordinary work on a busy machine, in a sentence; absent when it does. */
    precedenceProblem: Type.Optional(Type.String()),
    /** That a shorter detection time would do, in sentences. */
    advice: Type.Optional(Type.String()),
    /** Set while the node holds back all actions: its clock jumped (suspend, SIGSTOP) and the view is not confirmed yet. */
    heldSinceMs: Type.Optional(milliseconds),
    /** How late a regular turn of the main thread was at most, in the last half to whole minute. */
    longestLagMs: milliseconds,
    stateDirectory: Type.String(),
    stopping: Type.Boolean(),
  },
  closed,
);

/** The compiler's word that these schemas say what the types say. */
export type ApiProofs = [
  Proven<Same<Static<typeof inFlightSchema>, CallInFlight>>,
  Proven<Same<Static<typeof pluginsStatusSchema>, PluginsStatus>>,
];

const problemSchema = Type.Object(
  {
    severity: Type.Union([Type.Literal("error"), Type.Literal("warning")]),
    code: Type.String(),
    element: Type.String(),
    id: Type.Optional(Type.String()),
    path: Type.String(),
    text: Type.String(),
  },
  closed,
);

/** A resource instance, its place in the plan, and the reasons. */
const placementSchema = Type.Object(
  {
    resource: Type.String(),
    node: Type.Optional(Type.String()),
    role: Type.String(),
    activeOn: texts,
    causes: Type.Array(Type.Object({ code: Type.String(), text: Type.String() }, closed)),
  },
  closed,
);

const empty = Type.Object({}, closed);
const hexadecimal = Type.String({ pattern: "^([0-9a-f]{2})*$", maxLength: 262_144 });

/** Every request: what it takes, what it answers. */
export const API = {
  /** The facts of this node. */
  status: { params: empty, result: statusSchema },
  /** What these facts say, without the CIB: see read-status.ts. */
  overview: { params: empty, result: ClusterStatusSchema },
  /** The committed CIB, whole or one section of it. */
  "cib-query": {
    params: Type.Object(
      { section: Type.Optional(Type.Union([Type.Literal("configuration"), Type.Literal("status")])) },
      closed,
    ),
    result: Type.Object({ version: versionSchema, element: elementSchema }, closed),
  },
  /** The last changes of the configuration, oldest first, without what they did. */
  "cib-history": {
    params: Type.Object({ limit: Type.Integer({ minimum: 1, maximum: BOUNDS.pastChanges }) }, closed),
    result: Type.Object({ changes: Type.Array(pastChangeSchema) }, closed),
  },
  /** The CIB without its status as it was after the change of that number. Refused with `not-found` beyond the history. */
  "cib-document": {
    params: Type.Object({ number: count }, closed),
    result: Type.Object({ version: versionSchema, element: elementSchema }, closed),
  },
  /** Everything of the cluster that is durable, for a backup. */
  backup: {
    params: empty,
    result: Type.Object({ cluster: Type.String(), primary: Type.Boolean(), snapshot: logSnapshotSchema }, closed),
  },
  /**
   * Changes the CIB, and responds when the cluster has decided. A repeated request id is never applied twice. A change that adds or alters
   * a resource, fence device or alert so that it cannot run is refused, unless `force` is true. `force` needs `checksChanges` in the hello. It
   * defaults to true for a client that states no feature level.
   */
  "cib-change": {
    params: Type.Object({ change: changeRequestSchema, force: Type.Optional(Type.Boolean()) }, closed),
    result: changeOutcomeSchema,
  },
  /** What in a <configuration> could not run on this node: agents, devices, parameters, operations. */
  "cib-check": {
    params: Type.Object({ configuration: elementSchema }, closed),
    result: Type.Object({ problems: Type.Array(problemSchema) }, closed),
  },
  /**
   * A tool of Pacemaker, as a resource agent calls it (compat/tools). All texts are bytes in hexadecimal: whoever asks needs no JSON, and so
   * starts in a few milliseconds.
   */
  "cluster-tool": {
    params: Type.Object(
      { name: id, words: Type.Array(hexadecimal, { maxItems: 256 }), resource: Type.Optional(hexadecimal) },
      closed,
    ),
    result: Type.Object({ code: count, out: Type.String(), err: Type.String() }, closed),
  },
  /** Fence, cleanup or attribute; answered by the coordinator. */
  request: {
    params: Type.Object({ request: serviceRequestSchema }, closed),
    result: requestOutcomeSchema,
  },
  /** An operator action or a veto of the instance on that node. A veto that is "done" allows the switchover. */
  "agent-request": {
    params: Type.Object({ ...agentQuestionSchema.properties, node: id, who: text }, closed),
    result: requestOutcomeSchema,
  },
  /** Every plugin of this node, usable or not. */
  "plugin-list": { params: empty, result: plugins },
  /** Those of one name: `ocf:systole:NAME`, `systole:NAME` (fence devices) or NAME; or an installed agent, `ocf:PROVIDER:TYPE`. Refused with `not-found` when there is none. */
  "plugin-describe": { params: Type.Object({ name: id }, closed), result: plugins },
  /** Scans this node's drop-in directory, and examines what is new in it. */
  "plugin-drop-ins": { params: empty, result: Type.Object({ dropIns: Type.Array(DropInSchema) }, closed) },
  /** The bundle of one of them, to be offered like any other. Refused with `not-found`. */
  "plugin-drop-in": {
    params: Type.Object({ file: Type.String({ maxLength: 8_192 }) }, closed),
    result: Type.Object(
      { bytes: bundleBytes, source: Type.String(), version: Type.Optional(Type.String()), signatures: texts },
      closed,
    ),
  },
  /** Runs the present files of a plugin that this node's configuration names in `trustedPlugins`. Any other path is refused with `plugin-invalid`. */
  "plugin-reload": {
    params: Type.Object({ path: Type.String({ maxLength: 4_096 }) }, closed),
    result: Type.Object({ kind: Type.Enum(SANDBOXED_KINDS), name: Type.String() }, closed),
  },
  /** Bytes of a plugin: looked at, evaluated without grants, and kept on this node. Refused with `plugin-invalid`. */
  "plugin-offer": {
    params: Type.Object({ bytes: bundleBytes, signatures: Type.Array(signature, { maxItems: 16 }) }, closed),
    result: offerSchema,
  },
  /** Looks at the bytes, manifests, approvals and signatures of all plugins that the cluster has agreed on, as this node has them. */
  "plugin-verify": { params: empty, result: Type.Object({ plugins: Type.Array(verificationSchema) }, closed) },
  /**
   * Has every member of the view run bytes that were offered to this node beside the present ones of that plugin, and compare what
   * they see; changes nothing.
   */
  "plugin-prove": {
    params: Type.Object(
      {
        kind: id,
        name: id,
        sha512,
        signatures: Type.Array(signature, { maxItems: 16 }),
        shadowMs: Type.Integer({ minimum: 0, maximum: MAX_SHADOW_MS }),
        /** See PluginWish. Members of an older release are not asked then. */
        purpose: Type.Optional(Type.Enum(["add", "rollback"])),
      },
      closed,
    ),
    /** `good`: of all nodes; `text` and `comparisons`: of this one. */
    result: Type.Object({ ...proofSchema.properties, nodes: Type.Array(nodeProofSchema) }, closed),
  },
  /** Calls of a plugin on this node after that one, for `systole dev`; without `after`, none, and the number to go on from. */
  "plugin-calls": {
    params: Type.Object({ kind: Type.Enum(SANDBOXED_KINDS), name: id, after: Type.Optional(count) }, closed),
    result: Type.Object({ calls: Type.Array(seenCallSchema), last: count }, closed),
  },
  /** Where a resource is placed, and why. Refused with `not-found` when the plan does not place it. */
  why: {
    params: Type.Object({ resource: id }, closed),
    result: Type.Object({ placements: Type.Array(placementSchema), standing: Type.Optional(standingSchema) }, closed),
  },
  /** What happened, as all members of the view have written it down; `silent`: who did not answer. */
  events: {
    params: eventQuestionSchema,
    result: Type.Object({ events: Type.Array(eventSchema), silent: Type.Array(Type.String()) }, closed),
  },
  /** Sends a test to the recipients of an alert, or to one of them, from this node. */
  "alert-test": { params: Type.Object({ id }, closed), result: Type.Object({ sent: Type.Array(sentSchema) }, closed) },
  /** The power of every node, as every member reads it through every fence device. Nothing is switched. */
  fencing: { params: Type.Object({}, closed), result: fencingBoardSchema },
  /** From now on this connection may only look: its answers have no secrets. For reports. */
  "look-only": { params: empty, result: Type.Object({ accepted: Type.Literal(true) }, closed) },
  /** From now on this client gets pushes; the answer has the last `recent` events, oldest first. */
  subscribe: {
    params: Type.Object({ recent: Type.Integer({ minimum: 0, maximum: API_LIMITS.recentEvents }) }, closed),
    result: Type.Object({ events: Type.Array(eventSchema) }, closed),
  },
  /** What each member finds wrong with its machine. Without `answer`, the node did not say. */
  checkup: {
    params: empty,
    result: Type.Object({ nodes: Type.Array(checkupSchema) }, closed),
  },
  ...MEMBER_METHODS,
  /** What each member tells of itself in a report, without secrets. Without `files`, the node did not answer. */
  accounts: {
    params: empty,
    result: Type.Object(
      { nodes: Type.Array(Type.Object({ node: Type.String(), files: Type.Optional(accountFiles) }, closed)) },
      closed,
    ),
  },
  /** `systole cib recover --accept-loss`: the cluster may start although no majority of stores is intact. */
  "start-override": {
    params: Type.Object({ who: text }, closed),
    result: Type.Object({ accepted: Type.Literal(true) }, closed),
  },
  /** Stops this node: its resources move away, it leaves the view, its process ends. Answered at once; then the connection ends with the process. */
  shutdown: {
    params: Type.Object({ who: text }, closed),
    result: Type.Object({ accepted: Type.Literal(true) }, closed),
  },
} as const satisfies Readonly<Record<string, { readonly params: TSchema; readonly result: TSchema }>>;

export type ApiMethod = keyof typeof API;

export type ApiParams<Method extends ApiMethod> = Immutable<Static<(typeof API)[Method]["params"]>>;
export type ApiResult<Method extends ApiMethod> = Method extends "overview"
  ? ClusterStatus
  : Immutable<Static<(typeof API)[Method]["result"]>>;
export type StatusReport = ApiResult<"status">;

/** One line from a client. `params` is checked against the method's own schema. */
export const requestLineSchema = Type.Object({
  id: count,
  method: Type.String({ maxLength: 64 }),
  params: Type.Optional(Type.Unknown()),
  /** Of the client. Only for a node that has stated its own: older ones close the connection. */
  featureLevel: Type.Optional(count),
});

/** The first line of the server. Open to additions, so that every client can read which version it is. */
export const helloSchema = Type.Object({
  push: Type.Literal("hello"),
  api: count,
  /** Absent below level 5. */
  featureLevel: Type.Optional(count),
  /** `cib-change` checks agents and accepts `force`. */
  checksChanges: Type.Optional(Type.Boolean()),
  version: Type.String(),
  cluster: Type.String(),
  node: Type.String(),
  pid: count,
  startedEpochMs: count,
});
export type Hello = Static<typeof helloSchema>;

/** What a subscriber gets besides answers. */
export const pushSchema = Type.Union([
  Type.Object({ push: Type.Literal("event"), event: eventSchema }, closed),
  /** CIB or standing differ from before: ask for `status` when it matters. */
  Type.Object({ push: Type.Literal("changed") }, closed),
  /** So many events were not sent because this client reads too slowly. */
  Type.Object({ push: Type.Literal("dropped"), count }, closed),
]);
export type Push = Static<typeof pushSchema>;

/** Requests have ids from 1; an error with this id is about the connection, which ends with it. */
export const REFUSAL_ID = 0;

/** The answer to one request. */
export const replyLineSchema = Type.Union([
  Type.Object({ id: count, result: Type.Unknown() }),
  Type.Object({ id: count, error: Type.Object({ code: Type.String(), message: Type.String() }) }),
]);
