// Schema of the cluster status, as the API sends it and `systole status --json` prints it. All of it is derived;
// nothing is stored in this form.

import type { Static } from "typebox";
import * as Type from "typebox";
import { DEGRADATION_CAUSES } from "../records/resource-report.ts";
import { ProblemSchema } from "./problem-schema.ts";
import { ReadinessSchema } from "./readiness-schema.ts";

/** `unclean`: unreachable, but possibly still running resources until it is fenced. */
const NodeStateSchema = Type.Enum(["online", "pending", "shutting-down", "offline", "unclean"]);
export type NodeState = Static<typeof NodeStateSchema>;

const FenceAdviceSchema = Type.Object(
  {
    cause: Type.String(),
    fix: Type.String(),
    command: Type.Optional(Type.String({ description: "The command that carries out the fix." })),
  },
  { description: "Present with `unfenceable`: the same in parts." },
);
export type FenceAdvice = Static<typeof FenceAdviceSchema>;

const ConnectionSchema = Type.Object(
  {
    state: Type.Enum([
      "connected",
      "connecting",
      "reconnecting",
      "lost",
      "fenced",
      "unreachable",
      "never-connected",
      "not-joined",
      "stopped",
      "disabled",
      "deleted",
    ]),
    owner: Type.Optional(Type.String({ description: "The member that holds the connection." })),
    server: Type.Optional(Type.String()),
    port: Type.Optional(Type.Integer()),
    host: Type.Optional(Type.String({ description: "The resource that runs a guest's machine or container." })),
    hostNode: Type.Optional(Type.String({ description: "The node on which `host` runs." })),
    bundle: Type.Optional(Type.String({ description: "The bundle of which it is a replica." })),
    lacksKey: Type.Optional(Type.Boolean({ description: "No member has the key that its daemon has." })),
  },
  { description: "Present for a remote or guest node. Such a node is no member, and has no vote." },
);
export type ConnectionStatus = Static<typeof ConnectionSchema>;

const NodeStatusSchema = Type.Object({
  id: Type.String({ description: "A member's number, or the name of a remote or guest node." }),
  name: Type.String(),
  kind: Type.Enum(["member", "remote", "guest", "ping"]),
  state: NodeStateSchema,
  reason: Type.Optional(Type.String({ description: "An explanation, if the state is neither online nor offline." })),
  connection: Type.Optional(ConnectionSchema),
  restartedUnclean: Type.Optional(
    Type.Literal(true, { description: "It is pending, because it was not fenced after a failure." }),
  ),
  waitingFence: Type.Optional(
    Type.Object(
      {
        cause: Type.String(),
        obstacle: Type.Enum(["quorum", "maintenance", "turn"], {
          description: "The others would lose quorum without it, it is in maintenance, or another is fenced first.",
        }),
      },
      { description: "Present for an online member whose fence is due, but has to wait." },
    ),
  ),
  leftRunning: Type.Optional(
    Type.Object(
      {
        resources: Type.Integer(),
        upgrade: Type.Boolean({ description: "It was stopped with --keep-services, as for an upgrade." }),
      },
      {
        description: "Present when it has left cleanly while unmanaged resources ran there. It is not fenced for that.",
      },
    ),
  ),
  standby: Type.Boolean({ description: "Runs no resources." }),
  maintenance: Type.Boolean({ description: "Resources there are neither started, stopped nor monitored." }),
  coordinator: Type.Boolean(),
  local: Type.Boolean({ description: "The node that gave this answer." }),
  running: Type.Integer({ description: "Number of resource instances active there." }),
  version: Type.Optional(Type.String({ description: "The release of Systole that it runs, or ran last." })),
  unfenceable: Type.Optional(Type.String({ description: "Present when no device can fence it: why, and what to do." })),
  fenceAdvice: Type.Optional(FenceAdviceSchema),
  diskFreeBelowMiB: Type.Optional(
    Type.Integer({ description: "Present when its state disk is nearly full: less than this is free." }),
  ),
  attributes: Type.Record(Type.String(), Type.String(), { description: "Permanent and transient node attributes." }),
});
export type NodeStatus = Static<typeof NodeStatusSchema>;

/** The state of one instance of a primitive on one node. */
const ActivitySchema = Type.Object({
  node: Type.String(),
  role: Type.Enum(["Stopped", "Started", "Unpromoted", "Promoted"]),
  instance: Type.Optional(Type.String({ description: "Instance id with its number, for unique clones." })),
  pending: Type.Optional(Type.String({ description: "starting, stopping, promoting, demoting, moving." })),
  failed: Type.Boolean(),
  degraded: Type.Optional(
    Type.String({ description: "It works, but its agent says that it needs attention, and why; may be empty." }),
  ),
  degradedBy: Type.Optional(
    Type.Immutable(
      Type.Array(Type.Enum(DEGRADATION_CAUSES), { description: "The causes of `degraded` on which the cluster acts." }),
    ),
  ),
  unavailable: Type.Optional(
    Type.String({ description: "It runs, but its agent says that it does not serve, and why." }),
  ),
  warning: Type.Optional(Type.String({ description: "It works fully, but its agent names something to clean up." })),
  detail: Type.Optional(Type.String({ description: "A short status from its latest monitor, such as streaming." })),
  figures: Type.Optional(
    Type.Record(Type.String(), Type.Number(), { description: "From its latest monitor; units last, as in lagBytes." }),
  ),
  assumed: Type.Optional(
    Type.Boolean({
      description: "True when its monitor cannot tell: the role is the last known, and `degraded` says why.",
    }),
  ),
  unclean: Type.Optional(
    Type.Boolean({ description: "True when the node has to be fenced: the role is only the last that was known." }),
  ),
  leftRunning: Type.Optional(
    Type.Boolean({ description: "True when the node has left cleanly without stopping it; no fence is due." }),
  ),
  unknown: Type.Optional(
    Type.Boolean({
      description:
        "True when no member observes its remote or guest node: the role is only the last known. With the role Stopped: its probe cannot tell, and `degraded` says why.",
    }),
  ),
  blocked: Type.Boolean({ description: "Recovery is blocked, as after a failed stop without fencing." }),
});
export type Activity = Static<typeof ActivitySchema>;

const ResourceBaseSchema = Type.Object({
  id: Type.String(),
  kind: Type.Enum(["primitive", "group", "clone", "promotable", "bundle"]),
  /** CLASS:PROVIDER:TYPE of a primitive. */
  agent: Type.Optional(Type.String()),
  /** target-role is Stopped, on the resource or an ancestor. */
  disabled: Type.Boolean(),
  managed: Type.Boolean(),
  maintenance: Type.Boolean(),
  /** Running, but no longer in the configuration. */
  orphan: Type.Boolean(),
  failed: Type.Boolean(),
  /** Where a primitive is active, failed or unknown, sorted by node. Empty if it is stopped everywhere. */
  activities: Type.Immutable(Type.Array(ActivitySchema)),
  /** The first node that has yet to probe a primitive without activities. It may be running there. */
  unprobedOn: Type.Optional(Type.String()),
  /** target-role or promoted-max forbids the promotion of this primitive of a promotable clone. */
  keptUnpromoted: Type.Optional(Type.Boolean()),
});

export interface ResourceStatus extends Readonly<Static<typeof ResourceBaseSchema>> {
  readonly members: readonly ResourceStatus[];
}

const ResourceStatusSchema = Type.Cyclic(
  {
    Resource: Type.Object({ ...ResourceBaseSchema.properties, members: Type.Array(Type.Ref("Resource")) }),
  },
  "Resource",
);

const RetrySchema = Type.Object(
  {
    state: Type.Enum(["scheduled", "running", "held", "standby"], {
      description:
        "held: it is due, but would start nothing or interrupt a service. standby: the resource runs elsewhere.",
    }),
    attempts: Type.Integer({ description: "The retries so far." }),
    nextEpochMs: Type.Optional(Type.Integer({ description: "Present when it is scheduled." })),
  },
  { description: "Present if the cluster clears the failure by itself, and tries the start again." },
);
export type Retry = Static<typeof RetrySchema>;

const FailureSchema = Type.Object({
  resource: Type.String(),
  node: Type.String(),
  count: Type.Integer({
    description: "1000000 means INFINITY: banned from the node. 0 if only `retry` is left of the failure.",
  }),
  threshold: Type.Optional(Type.Integer({ description: "migration-threshold, where it is set." })),
  operation: Type.Optional(
    Type.String({ description: "The operation whose one failure has banned it from the node." }),
  ),
  lastFailureEpochSeconds: Type.Optional(Type.Integer()),
  retry: Type.Optional(RetrySchema),
  isPast: Type.Optional(
    Type.Literal(true, { description: "The recovery is ten minutes old, and the failure costs the resource no node." }),
  ),
});
export type Failure = Static<typeof FailureSchema>;

const FailedOperationSchema = Type.Object({
  resource: Type.String(),
  node: Type.String(),
  operation: Type.String(),
  intervalMs: Type.Integer(),
  rc: Type.Integer({ description: "OCF exit code." }),
  result: Type.String({ description: "The exit code or execution status as text." }),
  reason: Type.String({ description: "The agent's exit reason; may be empty." }),
  epochSeconds: Type.Optional(Type.Integer()),
  execTimeMs: Type.Optional(Type.Integer()),
});
export type FailedOperation = Static<typeof FailedOperationSchema>;

const FencingRecordSchema = Type.Object({
  target: Type.String(),
  action: Type.String({ description: "off, on or reboot." }),
  state: Type.Enum(["pending", "done", "failed"]),
  device: Type.Optional(Type.String()),
  by: Type.Optional(Type.String({ description: "Node that performed it." })),
  epochMs: Type.Number(),
  durationMs: Type.Optional(Type.Number()),
  text: Type.Optional(Type.String()),
  cause: Type.Optional(
    Type.Object({
      code: Type.String({ description: "Such as silent, never-seen, stop-failed, disk-full, operator." }),
      text: Type.String(),
    }),
  ),
});
export type FencingRecord = Static<typeof FencingRecordSchema>;

const EventSchema = Type.Object({
  epochMs: Type.Number(),
  kind: Type.String(),
  code: Type.String(),
  text: Type.String(),
  severity: Type.Enum(["info", "warning", "error"]),
  node: Type.Optional(Type.String()),
  resource: Type.Optional(Type.String()),
  durationMs: Type.Optional(Type.Number()),
});
export type StatusEvent = Static<typeof EventSchema>;

/** A pending call in the plugin host, named so that a hung one can be identified. */
const InFlightSchema = Type.Object({
  what: Type.String(),
  sinceMs: Type.Number({ description: "How long it has been running." }),
});
export type InFlight = Static<typeof InFlightSchema>;

/** A file or directory in the local node's drop-in directory. */
export const DropInSchema = Type.Object({
  file: Type.String(),
  state: Type.Enum(["pending", "changed", "approved", "superseded", "refused"], {
    description: "pending: new; changed: an update; both need approval. superseded: the cluster's previous version.",
  }),
  kind: Type.Optional(Type.String()),
  name: Type.Optional(Type.String()),
  summary: Type.Optional(Type.String()),
  text: Type.String({ description: "The state in a sentence, with the command that approves it." }),
});
export type DropIn = Static<typeof DropInSchema>;

/** The state and sandboxing of the local node's plugins. */
export const PluginsSchema = Type.Object({
  confinement: Type.Enum(["sandboxed", "not sandboxed", "refused"], {
    description: "refused: none is started, because no sandbox is available and requireSandbox is set.",
  }),
  held: Type.String({ description: "How their processes are confined, or why there are none." }),
  dropIns: Type.Optional(Type.Array(DropInSchema, { description: "Those that are pending, changed or refused." })),
  fullTrust: Type.Optional(
    Type.Array(Type.String(), { description: "Plugins that run outside the sandbox, with all rights of the node." }),
  ),
  used: Type.Array(
    Type.Object({
      plugin: Type.String({ description: "ocf:systole:NAME, stonith:systole:NAME." }),
      state: Type.Enum(["running", "starting", "refused"]),
      problem: Type.Optional(Type.String()),
      cloneMeta: Type.Optional(Type.Record(Type.String(), Type.String())),
    }),
  ),
});
export type PluginsStatus = Static<typeof PluginsSchema>;

const QuorumStatusSchema = Type.Object({
  quorate: Type.Boolean(),
  primary: Type.Boolean({ description: "Changes are acknowledged and resources started." }),
  unfenced: Type.Optional(Type.Literal(true, { description: "Not primary, but the unfenced mode starts resources." })),
  established: Type.Boolean({ description: "The members of this view have the same CIB." }),
  votes: Type.Integer(),
  expectedVotes: Type.Integer(),
  reason: Type.String({ description: "Human-readable text." }),
  waitingFor: Type.Optional(
    Type.Array(Type.String(), { description: "The missing nodes, during the first minutes after a start." }),
  ),
  acceptsLoss: Type.Boolean({ description: "Options that can lose acknowledged changes were accepted." }),
  arbiter: Type.Optional(
    Type.Object({
      votes: Type.Boolean({ description: "It has a vote: with it, half of the nodes have quorum." }),
      reachable: Type.Optional(Type.Boolean({ description: "From the local node; absent when it was not asked yet." })),
      given: Type.Optional(
        Type.Object(
          { nodes: Type.Array(Type.String()), primaryNumber: Type.Integer() },
          { description: "The partition that last received its vote, and its primary view." },
        ),
      ),
      text: Type.String({ description: "Human-readable text." }),
    }),
  ),
});

export const MoveSchema = Type.Object({
  resource: Type.String(),
  from: Type.String(),
  to: Type.String(),
  step: Type.Enum(["waiting", "stopping", "stopped", "starting", "migrating"], {
    description: "migrating: a live migration.",
  }),
});
export type ResourceMove = Static<typeof MoveSchema>;

const TransitionSchema = Type.Object({
  number: Type.Integer(),
  actions: Type.Integer({ description: "In the plan." }),
  confirmed: Type.Integer({ description: "Done." }),
  reason: Type.String(),
  moves: Type.Optional(Type.Array(MoveSchema, { description: "The resources that are moving." })),
});
export type TransitionStatus = Static<typeof TransitionSchema>;

/** A temporary override that is still in effect. */
const LeftBehindSchema = Type.Object({
  kind: Type.Enum(["move", "standby", "maintenance", "stopped"]),
  text: Type.String({ description: "Human-readable text." }),
  command: Type.String({ description: "The command that ends it." }),
  node: Type.Optional(Type.String({ description: "The node that is in standby or maintenance." })),
  resource: Type.Optional(Type.String({ description: "The resource that is moved, unmanaged or in maintenance." })),
  metaAttribute: Type.Optional(Type.String({ description: "The meta attribute of the resource that sets it." })),
  element: Type.Optional(Type.String({ description: "Id of the element of the CIB that sets it." })),
  startsAt: Type.Optional(
    Type.String({ description: "When a stopped cluster starts without its missing nodes, in ISO 8601." }),
  ),
  sinceEpochMs: Type.Optional(
    Type.Number({ description: "Absent with `startsAt`, and when the history does not go back so far." }),
  ),
  reason: Type.Optional(Type.String({ description: "The --reason of the command that has set it." })),
});
export type LeftBehind = Static<typeof LeftBehindSchema>;

const StatusBaseSchema = Type.Object({
  cluster: Type.String({ description: "cluster-name; empty when none was given." }),
  epochMs: Type.Integer({ description: "When this was computed." }),
  localNode: Type.Optional(Type.String()),
  coordinator: Type.Optional(Type.String()),
  version: Type.Object({ adminEpoch: Type.Integer(), epoch: Type.Integer(), numUpdates: Type.Integer() }),
  quorum: QuorumStatusSchema,
  maintenance: Type.Boolean({ description: "maintenance-mode of the whole cluster." }),
  fencing: Type.Object({
    enabled: Type.Boolean(),
    devices: Type.Integer(),
    unfenced: Type.Optional(Type.Literal(true, { description: "The cluster is in the unfenced mode." })),
  }),
  nodes: Type.Array(NodeStatusSchema),
  failures: Type.Array(FailureSchema),
  failedOperations: Type.Array(FailedOperationSchema),
  fencingHistory: Type.Array(FencingRecordSchema),
  events: Type.Array(EventSchema, { description: "Recent changes, newest last." }),
  transition: Type.Optional(TransitionSchema),
  inFlight: Type.Array(InFlightSchema),
  plugins: Type.Optional(PluginsSchema),
  leftBehind: Type.Array(LeftBehindSchema),
  readiness: Type.Optional(ReadinessSchema),
  plannedWork: Type.Optional(
    Type.Object(
      {
        interrupted: Type.Immutable(
          Type.Array(Type.String(), { description: "The primitives that may be down because of it." }),
        ),
      },
      { description: "Present while planned work is under way, and nothing has failed." },
    ),
  ),
  patch: Type.Optional(
    Type.Object(
      { node: Type.String(), phase: Type.String(), waiting: Type.Array(Type.String()), text: Type.String() },
      { description: "The turn of `systole patch`: draining, running, rebooting, returning or halted." },
    ),
  ),
  advice: Type.Optional(Type.String({ description: "A recommendation that is not a problem." })),
  problems: Type.Array(Type.String(), {
    description: "Problems that keep parts of the configuration from taking effect.",
  }),
  reportedProblems: Type.Optional(
    Type.Array(ProblemSchema, {
      description: "The `problems` that no other member has as data.",
    }),
  ),
});

export const ClusterStatusSchema = Type.Object({
  ...StatusBaseSchema.properties,
  resources: Type.Array(ResourceStatusSchema),
});
export type ClusterStatus = Static<typeof StatusBaseSchema> & { resources: ResourceStatus[] };
