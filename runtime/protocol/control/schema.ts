// The table of control methods: the parameters, result and access rules of each. Shared by the server and clients.
//
// The protocol is JSON lines on a Unix socket that its owner and the groups of access.ts may open. The server sends
// `hello` first. Each line from a client is a request, and gets one response line with the same id. A subscribed client
// also gets pushes.
//
// A response may gain optional members, because clients ignore unknown ones (shape.ts).

import type { Static } from "typebox";
import * as Type from "typebox";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import { recordSchema } from "../../model/records/availability/record.ts";
import { Revocation, TokenRecord } from "../../model/records/web-tokens.ts";
import { type ClusterStatus, ClusterStatusSchema } from "../../model/status/schema.ts";
import { closed, type Immutable } from "../../model/values/schema.ts";
import { count, id, text } from "../../services/wire/fields.ts";
import { eventSchema, requestOutcomeSchema, serviceRequestSchema } from "../../services/wire/requests.ts";
import { activitySchema } from "../peer/activity.ts";
import { agentRequestSchema } from "../peer/agent-requests.ts";
import { sha512 } from "../peer/bundle.ts";
import { eventQuerySchema } from "../peer/events.ts";
import { healthCheckSchema, unitInspectionSchema, unitRequest } from "../peer/health-check.ts";
import {
  changeOutcomeSchema,
  changeRequestSchema,
  elementSchema,
  pastChangeSchema,
  quorumStateSchema,
  versionSchema,
} from "../peer/kernel.ts";
import { heardSchema } from "../peer/links.ts";
import { levelChangeSchema, logLevelsSchema } from "../peer/log-level.ts";
import { nodeReportSchema } from "../peer/node-report.ts";
import { outputQuerySchema, outputsSchema } from "../peer/output.ts";
import {
  observationSchema,
  preflightRequest,
  preflightResponse,
  surveyRequest,
  surveyResponse,
} from "../peer/readiness.ts";
import { checkRequest, checkResponse } from "../peer/service-check.ts";
import { BACKUP_METHODS } from "./backup.ts";
import { fencingBoardSchema } from "./fencing-board.ts";
import { FILE_METHODS } from "./files.ts";
import { MEMBER_METHODS } from "./members.ts";
import type { MethodSpec } from "./method.ts";
import { PLUGIN_METHODS } from "./plugins.ts";
import { SECRET_METHODS } from "./secrets.ts";
import { statusSchema } from "./status.ts";

/** Incremented when a client of the previous version would misread a response. */
export const API_VERSION = 1;

export const API_LIMITS = {
  /** Longest request line, in bytes: room for a whole CIB. */
  requestBytes: 32 * 1024 * 1024,
  /** JSON values in one request of a read-only caller: room for a configuration of about 100,000 elements. */
  readerValues: 1_000_000,
  /** Elements of a configuration that is checked, with its references expanded. */
  checkedElements: 2_000_000,
  /** Longest line that a client accepts. */
  replyBytes: 128 * 1024 * 1024,
  /**
   * The most connections of agents, the same for operators, and how many of them one process may have. Further ones
   * wait.
   */
  clients: 1024,
  clientsPerProcess: 640,
  /** The same for read-only users, and for booth. */
  readers: 64,
  readersPerUser: 48,
  /** Pending requests of one client. */
  requestsInFlight: 64,
  /** Unsent pushes of one client, in bytes; beyond it pushes are dropped and counted. */
  pushBacklogBytes: 1024 * 1024,
  /** Unsent bytes at which a client is disconnected. All read-only clients together have no more. */
  replyBacklogBytes: 256 * 1024 * 1024,
  /** Events kept for new subscribers. */
  recentEvents: 500,
  /** Minimum interval between "changed" pushes. */
  changedIntervalMs: 50,
} as const;

const texts = Type.Array(Type.String());

const memberLevelsSchema = closed({
  nodes: Type.Array(
    closed({
      node: Type.String(),
      state: Type.Enum(["answered", "absent", "silent"]),
      levels: Type.Optional(logLevelsSchema),
    }),
  ),
});

const problemSchema = closed({
  severity: Type.Union([Type.Literal("error"), Type.Literal("warning")]),
  code: Type.String(),
  element: Type.String(),
  id: Type.Optional(Type.String()),
  path: Type.String(),
  text: Type.String(),
});

/** The planned placement of a resource instance, with its causes. */
const placementSchema = closed({
  resource: Type.String(),
  node: Type.Optional(Type.String()),
  role: Type.String(),
  activeOn: texts,
  causes: Type.Array(closed({ code: Type.String(), text: Type.String() })),
});

const empty = closed({});
const hexadecimal = Type.String({ pattern: "^([0-9a-f]{2})*$", maxLength: 262_144 });

const recordedEventSchema = closed({
  ...eventSchema.properties,
  recordedBy: Type.Optional(Type.Array(Type.String(), { description: "The nodes in whose history it is." })),
});

/** For each configured node, what it hears of the others. */
const linksSchema = closed({
  transport: Type.String(),
  nodes: Type.Array(
    closed({
      id: Type.Integer(),
      name: Type.String(),
      /** One for each link. */
      addresses: Type.Array(Type.String()),
      /** `absent`: not in this node's view. `older`: its release cannot tell. `silent`: it did not respond. */
      state: Type.Enum(["answered", "silent", "absent"]),
      heard: Type.Optional(heardSchema),
    }),
  ),
});

/** The outcome for one recipient. */
const alertTestResultSchema = closed({
  id: Type.String(),
  path: Type.String(),
  recipient: Type.Optional(Type.String()),
  problem: Type.Optional(Type.String()),
  /** The test was sent by a protocol that has no acknowledgement. */
  unconfirmed: Type.Optional(Type.Boolean()),
});

export const API = {
  /**
   * Returns this node's raw status, including the CIB. With `pending`, it first asks all members for their pending
   * operations. In the first 2 s of a change of members, it waits until quorum is known.
   */
  status: {
    params: closed({ pending: Type.Optional(Type.Boolean()) }),
    result: statusSchema,
    access: { role: "readOnly", acl: "custom" },
  },
  /** Returns the cluster status that is derived from `status`, without the CIB. */
  overview: { params: empty, result: ClusterStatusSchema, access: { role: "readOnly", acl: "custom" } },
  /** Returns this node's name, the members and whether they have quorum. ACLs demand no role for it. */
  membership: {
    params: empty,
    result: closed({
      name: Type.String(),
      nodes: Type.Array(closed({ id: count, name: Type.String(), member: Type.Boolean() })),
      quorate: Type.Boolean(),
    }),
    // Agents ask for it as the users of their services, which have no role.
    access: { role: "readOnly", acl: "none" },
  },
  /** Returns the committed CIB, or one section of it. */
  "cib-query": {
    params: closed({ section: Type.Optional(Type.Union([Type.Literal("configuration"), Type.Literal("status")])) }),
    result: closed({ version: versionSchema, element: elementSchema }),
    access: { role: "readOnly", acl: "custom" },
  },
  /** Lists the latest configuration changes, oldest first, without their patches. */
  "cib-history": {
    params: closed({ limit: Type.Integer({ minimum: 1, maximum: MESSAGE_LIMITS.pastChanges }) }),
    result: closed({ changes: Type.Array(pastChangeSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /**
   * Returns the CIB, without its status section, as it was after that change. Fails with `not-found` beyond the
   * history.
   */
  "cib-document": {
    params: closed({ number: count }),
    result: closed({ version: versionSchema, element: elementSchema }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  ...BACKUP_METHODS,
  /**
   * Changes the CIB, and responds when the cluster has decided. A repeated request id is never applied twice. A change
   * that adds or alters a resource, fence device or alert so that it cannot run is refused, unless `force` is true.
   * With `base`, it is refused as `stale` after any other change, except
   * those that it `tolerates` if they touch other elements: the changes of agents, or those of all
   * writers.
   */
  "cib-change": {
    params: closed({ change: changeRequestSchema, force: Type.Optional(Type.Boolean()) }),
    result: changeOutcomeSchema,
    access: { role: "change", acl: "custom" },
  },
  /** Says why ACLs would refuse these edits of the caller, if they would. Changes nothing. */
  "acl-check": {
    params: closed({ edits: changeRequestSchema.properties.edits }),
    result: closed({ refusal: Type.Optional(Type.String()) }),
    access: { role: "readOnly", acl: "custom" },
  },
  /** Lists the agents, devices, parameters and operations of a <configuration> that could not run on this node. */
  "cib-check": {
    params: closed({
      configuration: elementSchema,
      /** For administrators: offered bundles that stand in for the plugins of their names. */
      plugins: Type.Optional(Type.Array(sha512, { maxItems: 256 })),
    }),
    result: closed({ problems: Type.Array(problemSchema) }),
    access: { role: "readOnly", acl: "custom" },
  },
  /** Tells where the data of these resources would lie on each member. They need not be configured. */
  survey: {
    params: closed(surveyRequest),
    result: closed({ nodes: Type.Array(closed({ node: Type.String(), ...surveyResponse })) }),
    access: { role: "change", acl: "writes-all", reveals: "what agents find with any parameters" },
  },
  /** Runs the preflight check of a resource on a member. The parameters need not be configured. */
  preflight: {
    params: closed({ node: Type.String(), ...preflightRequest }),
    result: closed(preflightResponse),
    access: { role: "change", acl: "writes-all", reveals: "what agents find with any parameters" },
  },
  /** Asks systemd on each member for the timeouts of a unit, and for what else can start it. */
  "unit-inspect": {
    params: closed(unitRequest),
    result: closed({ nodes: Type.Array(closed({ node: Type.String(), ...unitInspectionSchema.properties })) }),
    access: { role: "change", acl: "writes-all", reveals: "how any systemd unit is configured" },
  },
  /** Has a member check a service at a virtual IP of the configuration, for a drill. */
  "service-check": {
    params: closed({ nodeId: Type.Integer(), ...checkRequest }),
    result: closed(checkResponse),
    access: { role: "change", acl: "writes-all", reveals: "how services answer a node" },
  },
  /**
   * Runs one of Pacemaker's tools. All texts are hexadecimal bytes, so that the client needs no JSON library and starts
   * in a few milliseconds. With `quick`, a call that needs a process of its own fails with `needs-process` before it
   * has any effect.
   */
  "cluster-tool": {
    params: closed({
      name: id,
      words: Type.Array(hexadecimal, { maxItems: 256 }),
      resource: Type.Optional(hexadecimal),
      quick: Type.Optional(Type.Boolean()),
    }),
    result: closed({ code: count, out: Type.String(), err: Type.String() }),
    // Within the node, a tool reads and writes the CIB directly, so this needs full rights. After a refusal, the tool
    // runs in the caller's process, as an ordinary client. The method is allowed while the node stops, because agents
    // call these tools in their stop operation.
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Asks the coordinator to fence a node, clean up a resource or set a node attribute. An attribute without dampening
   * is committed before the response. `increment` adds to its value atomically.
   */
  request: {
    params: closed({ request: serviceRequestSchema }),
    result: requestOutcomeSchema,
    access: { role: "change", acl: "custom", isRefusedWhileStopping: true },
  },
  /**
   * Runs an operator action, a reload or a veto on the instance on that node. A veto with the outcome "done" allows
   * the switchover.
   */
  "agent-request": {
    params: closed({ ...agentRequestSchema.properties, node: id, who: text }),
    result: requestOutcomeSchema,
    access: { role: "change", acl: "custom" },
  },
  /**
   * Returns a page of the output of each of these resources on one node; to continue, pass the cursors back. Instances
   * without output are left out. `state` is `absent` for a node that is not in this node's view, `older` if its release
   * cannot do this, and `silent` if it did not respond.
   */
  "resource-output": {
    params: closed({ ...outputQuerySchema.properties, node: id }),
    result: closed({ state: Type.Enum(["answered", "silent", "absent"]), outputs: outputsSchema }),
    // The output may contain secrets and personal data.
    access: { role: "change", acl: "custom", reveals: "the output of a service" },
  },
  ...PLUGIN_METHODS,
  /** Explains where a resource is placed. Fails with `not-found` if the plan does not place it. */
  why: {
    params: closed({ resource: id }),
    result: closed({ placements: Type.Array(placementSchema), standing: Type.Optional(quorumStateSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Searches the event history of all members. `silent` lists those that did not respond. */
  events: {
    params: eventQuerySchema,
    result: closed({ events: Type.Array(recordedEventSchema), silent: Type.Array(Type.String()) }),
    access: { role: "readOnly", acl: "custom" },
  },
  /** Sends a test from this node to all recipients of an alert, or to one. */
  "alert-test": {
    params: closed({ id }),
    result: closed({ sent: Type.Array(alertTestResultSchema) }),
    access: { role: "change", acl: "writes-all" },
  },
  /** Has every member read every node's power state through every fence device. Never switches power. */
  fencing: { params: closed({}), result: fencingBoardSchema, access: { role: "readOnly", acl: "reads-all" } },
  /**
   * Asks every member for what only it knows about a failover: its arbiter, its fence devices and its clock. Leaves out
   * those that are silent or too old.
   */
  observations: {
    params: empty,
    result: closed({ observations: Type.Array(observationSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Returns the outages of each service and their incidents, from this time on. */
  availability: {
    params: closed({ sinceEpochMs: Type.Number({ minimum: 0 }) }),
    result: recordSchema,
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Asks every member when it last heard each other node on each link. */
  links: { params: empty, result: linksSchema, access: { role: "readOnly", acl: "reads-all" } },
  /** Asks each member, or only `node`, for its log level. */
  "log-level": {
    params: closed({ node: Type.Optional(text) }),
    result: memberLevelsSchema,
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Changes the log level of each member, or only of `node`, until the lifetime or the node's process ends. */
  "log-level-set": {
    params: closed({ node: Type.Optional(text), change: levelChangeSchema }),
    result: memberLevelsSchema,
    access: { role: "change", acl: "writes-all" },
  },
  /** Asks the coordinator for its transition and its pending operations. `activity` is absent if it is silent. */
  activity: {
    params: empty,
    result: closed({ activity: Type.Optional(activitySchema) }),
    access: { role: "readOnly", acl: "custom" },
  },
  /**
   * Returns the hashes of the web console's tokens, and the revocations. Without `hasQuorum`, they may be out of date.
   */
  "web-tokens": {
    params: empty,
    result: closed({ tokens: Type.Array(TokenRecord), revocations: Type.Array(Revocation), hasQuorum: Type.Boolean() }),
    access: { role: "change", acl: "writes-all", reveals: "the tokens of the web console" },
  },
  /**
   * Makes this connection read-only, so that later responses are redacted. Used for reports. With `keepOutput`, an
   * administrator still gets the output of services that failures quote.
   */
  "look-only": {
    params: closed({ keepOutput: Type.Optional(Type.Boolean()) }),
    result: closed({ accepted: Type.Literal(true) }),
    access: { role: "readOnly", acl: "none" },
  },
  /**
   * Subjects this connection to the ACLs of another user, such as the holder of a console token. It never widens
   * access, and cannot be changed again.
   */
  "act-as": {
    params: closed({ user: Type.String({ minLength: 1, maxLength: 1_024 }) }),
    result: closed({ accepted: Type.Literal(true) }),
    access: { role: "readOnly", acl: "none" },
  },
  /** Subscribes this connection to pushes. Returns the last `recent` events, oldest first. */
  subscribe: {
    params: closed({ recent: Type.Integer({ minimum: 0, maximum: API_LIMITS.recentEvents }) }),
    result: closed({ events: Type.Array(eventSchema) }),
    access: { role: "readOnly", acl: "none" },
  },
  /** Runs the health check on every member. `answer` is absent for a node that did not respond. */
  checkup: {
    params: closed({
      asksScripts: Type.Optional(
        Type.Boolean({ description: "Also runs the monitors of scripts, to find stray copies." }),
      ),
      renewsOnly: Type.Optional(
        Type.Boolean({ description: "Renews the preflight checks, and does not check the machines." }),
      ),
    }),
    result: closed({ nodes: Type.Array(healthCheckSchema) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  ...MEMBER_METHODS,
  ...SECRET_METHODS,
  ...FILE_METHODS,
  /** Collects the redacted node report of every member. `files` is absent for a node that did not respond. */
  accounts: {
    params: empty,
    result: closed({ nodes: Type.Array(closed({ node: Type.String(), files: Type.Optional(nodeReportSchema) })) }),
    access: { role: "readOnly", acl: "reads-all" },
  },
  /** Lets the cluster start although no majority of stores is intact (`systole cib recover --accept-loss`). */
  "start-override": {
    params: closed({ who: text }),
    result: closed({ accepted: Type.Literal(true) }),
    access: { role: "change", acl: "writes-all" },
  },
  /**
   * Stops this node: its resources move away, it leaves the view, and its process exits. Responds at once; the
   * connection closes with the process.
   */
  shutdown: {
    params: closed({ who: text }),
    result: closed({ accepted: Type.Literal(true) }),
    access: { role: "change", acl: "writes-all" },
  },
} as const satisfies Readonly<Record<string, MethodSpec>>;

export type ApiMethod = keyof typeof API;

export type ApiParams<Method extends ApiMethod> = Immutable<Static<(typeof API)[Method]["params"]>>;
export type ApiResult<Method extends ApiMethod> = Method extends "overview"
  ? ClusterStatus
  : Method extends "status"
    ? StatusReport
    : Immutable<Static<(typeof API)[Method]["result"]>>;
export type StatusReport = Immutable<Omit<Static<typeof statusSchema>, "overview">> & {
  readonly overview?: ClusterStatus;
};

/** One line from a client. `params` is validated against the method's schema. */
export const requestLineSchema = Type.Object({
  id: count,
  method: Type.String({ maxLength: 64 }),
  params: Type.Optional(Type.Unknown()),
  /** The client's level. No response depends on it. */
  featureLevel: Type.Optional(count),
});

/** The server's first line. Open to additions, so that every client can read the version. */
export const helloSchema = Type.Object({
  push: Type.Literal("hello"),
  api: count,
  featureLevel: Type.Optional(count),
  /** Always true. A client below `FEATURES.unaskedForce` sends `force` only then. */
  checksChanges: Type.Optional(Type.Boolean()),
  version: Type.String(),
  cluster: Type.String(),
  node: Type.String(),
  pid: count,
  startedEpochMs: count,
});
export type Hello = Static<typeof helloSchema>;

export const pushSchema = Type.Union([
  closed({ push: Type.Literal("event"), event: eventSchema }),
  /** The CIB or the quorum state has changed; call `status` for details. */
  closed({ push: Type.Literal("changed") }),
  /** This many events were dropped, because the client reads too slowly. */
  closed({ push: Type.Literal("dropped"), count }),
]);
export type Push = Immutable<Static<typeof pushSchema>>;

/** Request ids start at 1. An error with this id concerns the connection, which then closes. */
export const REFUSAL_ID = 0;

export const replyLineSchema = Type.Union([
  Type.Object({ id: count, result: Type.Unknown() }),
  Type.Object({ id: count, error: Type.Object({ code: Type.String(), message: Type.String() }) }),
]);
