// Schema of a node's raw status, the result of the control API method `status`.

import type { Static } from "typebox";
import * as Type from "typebox";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import { ReadinessSchema } from "../../model/status/readiness-schema.ts";
import { ClusterStatusSchema, MoveSchema, PluginsSchema } from "../../model/status/schema.ts";
import { closed } from "../../model/values/schema.ts";
import type { CallInFlight } from "../../plugin-host/contracts.ts";
import { fenceRecordSchema } from "../../services/wire/fencer.ts";
import { count, incarnation, nodeId } from "../../services/wire/fields.ts";
import { elementSchema, quorumStateSchema } from "../peer/kernel.ts";
import { ownObservationSchema } from "../peer/readiness.ts";
import type { Proven, Same } from "../peer/type-equality.ts";

const milliseconds = Type.Number({ minimum: 0 });

/** Traffic statistics of one peer since this node started. */
const peerSchema = closed({
  id: nodeId,
  name: Type.String(),
  /** `silenceMs` is absent until a valid datagram arrives on that link. */
  links: Type.Array(closed({ address: Type.String(), silenceMs: Type.Optional(milliseconds) })),
  sent: count,
  received: count,
  /** Dropped datagrams by reason: wrong-key, foreign-cluster, too-new, replayed, malformed, … */
  dropped: Type.Record(Type.String(), count),
  /** Explanation of the last drop, with advice. */
  lastDrop: Type.Optional(Type.String()),
  /** The peer runs a release that cannot join. */
  isTooOld: Type.Optional(Type.Boolean()),
  /** `lastDrop` is about a second machine that runs as this peer, or as the local node. */
  isCopied: Type.Optional(Type.Boolean()),
});

/** A pending plugin call. */
const inFlightSchema = closed({
  kind: Type.Enum(SANDBOXED_KINDS.map((kind) => KINDS[kind].call)),
  id: count,
  /** Id of the resource, device or alert recipient. */
  subject: Type.String(),
  /** class:provider:type, or the device's type. */
  plugin: Type.String(),
  verb: Type.String(),
  ageMs: milliseconds,
  timeoutMs: milliseconds,
  /** Past its deadline: the plugin hangs. */
  overdue: Type.Boolean(),
});

const texts = Type.Array(Type.String());

/** The arbiter as this node sees it (services/arbiter). */
const arbiterStatusSchema = closed({
  votes: Type.Boolean(),
  reachable: Type.Optional(Type.Boolean()),
  given: Type.Optional(closed({ members: Type.Array(count), primaryNumber: count })),
  text: Type.String(),
});

const moves = Type.Optional(Type.Array(MoveSchema));

/** A node's raw status, from which `runtime/model/status` derives `systole status`. */
export const statusSchema = closed({
  cluster: Type.String(),
  node: closed({
    id: nodeId,
    name: Type.String(),
    incarnation,
    pid: count,
    startedEpochMs: count,
    version: Type.String(),
    featureLevel: count,
  }),
  epochMs: count,
  /** Configured nodes, sorted by id. */
  nodes: Type.Array(closed({ id: nodeId, name: Type.String(), votes: count })),
  /** The membership and the quorum state. Absent until the first view. */
  standing: Type.Optional(quorumStateSchema),
  /** The quorum rules that hold for the view. */
  quorum: closed({
    neededVotes: count,
    twoNode: Type.Boolean(),
    waitForAll: Type.Boolean(),
    autoTieBreaker: Type.Boolean(),
  }),
  /** Absent if the backend detects failures itself. */
  detectionTimeoutMs: Type.Optional(milliseconds),
  cib: elementSchema,
  /** The result of `overview`, if ACLs limit `cib`: health cannot be derived from a part of it. */
  overview: Type.Optional(ClusterStatusSchema),
  transport: closed({
    name: Type.String(),
    /** Listen addresses, one for each link. */
    links: Type.Array(Type.String()),
    /** Links that are not bound, because this machine lacks their address. Absent if there are none. */
    downLinks: Type.Optional(texts),
    peers: Type.Array(peerSchema),
  }),
  /** Pending plugin calls on this node. */
  inFlight: Type.Array(inFlightSchema),
  plugins: PluginsSchema,
  /** Descriptions and ages of what this node is doing, or waiting for as the coordinator. */
  operations: Type.Array(closed({ what: Type.String(), sinceMs: milliseconds })),
  /**
   * On request: the resources with an operation, other than a monitor, whose result is not in `cib`. Not `complete`
   * if a member is silent or ahead.
   */
  pending: Type.Optional(closed({ resources: texts, complete: Type.Boolean() })),
  /** The running transition; on the coordinator only. */
  transition: Type.Optional(closed({ number: count, actions: count, confirmed: count, reason: Type.String(), moves })),
  /** Fence operations known to this node, oldest first. */
  fencingHistory: Type.Array(fenceRecordSchema),
  /**
   * When each temporary setting that is still in force, such as a ban or a standby (model/status/left-behind.ts), was
   * last changed, by element id.
   */
  changedAt: Type.Optional(Type.Record(Type.String(), milliseconds)),
  /** The `--reason` of those changes. */
  reasons: Type.Optional(Type.Array(closed({ element: Type.String(), reason: Type.String() }))),
  /** The operator has accepted that acknowledged changes may be lost. */
  acceptsLoss: Type.Boolean(),
  /** Alert recipients that this node cannot reach. */
  alertProblems: Type.Optional(texts),
  /** The paths of their alerts. Absent below `FEATURES.failingSinks`. */
  failingSinks: Type.Optional(Type.Array(Type.String())),
  /** Fence devices that do not work from this node. */
  fencingProblems: Type.Optional(texts),
  distrustedDevices: ownObservationSchema.properties.distrustedDevices,
  /** The reporting parts of this node that a bug has disabled, until they restart. */
  disabledObservers: Type.Optional(Type.Array(closed({ name: Type.String(), error: Type.String() }))),
  /** Absent if ACLs limit `cib`. */
  readiness: Type.Optional(ReadinessSchema),
  plannedWork: ClusterStatusSchema.properties.plannedWork,
  /** Absent without an arbiter. */
  arbiter: Type.Optional(arbiterStatusSchema),
  /** Why this node lacks scheduling priority. Absent if the node has that priority. */
  precedenceProblem: Type.Optional(Type.String()),
  /** Suggests a shorter detection timeout. */
  advice: Type.Optional(Type.String()),
  /**
   * Set while the node holds all actions, because its clock jumped (suspend, SIGSTOP) and the view is not confirmed
   * yet.
   */
  heldSinceMs: Type.Optional(milliseconds),
  /** The longest event loop lag of the main thread in the last 30 to 60 seconds. */
  longestLagMs: milliseconds,
  stateDirectory: Type.String(),
  stopping: Type.Boolean(),
});

/** Compile-time proof that the schemas match the types. */
export type ApiProofs = [Proven<Same<Static<typeof inFlightSchema>, CallInFlight>>];
