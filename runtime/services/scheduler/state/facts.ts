// The parts of the working state that refer to no nodes, resources or actions.

import { INFINITY } from "../../../model/values/score.ts";
import type { Cause, GraphPrimitive } from "../../transition.ts";
import type { FailureCount, HistoryResource, OperationDigests } from "./history-records.ts";
import { type MultipleActive, type ProbeMode, Role } from "./kinds.ts";

/** A resource's allowed nodes and their scores, as arrays by node index. */
export interface NodeTable {
  /** ABSENT where the node is not in the table. */
  scores: number[];
  probes: ProbeMode[];
  /** Instances already assigned there. */
  counts: number[];
}

export interface NodeFacts {
  readonly index: number;
  readonly id: string;
  readonly name: string;
  readonly remoteKind: boolean;
  readonly attributes: Map<string, string>;
  readonly utilization: Map<string, string>;
  /** The initial score and probe mode in new tables. */
  baseScore: number;
  baseProbe: ProbeMode;
  online: boolean;
  unclean: boolean;
  shutdown: boolean;
  pending: boolean;
  maintenance: boolean;
  standby: boolean;
  failStandby: boolean;
  seen: boolean;
  expectedUp: boolean;
  probesAllowed: boolean;
  remoteReset: boolean;
  remoteFenced: boolean;
  remoteMaintenance: boolean;
  unpacked: boolean;
  assignedCount: number;
  /** Sum of the priorities of what is active here (priority-fencing-delay). */
  priority: number;
  history: HistoryResource[];
  historyById: Map<string, HistoryResource[]> | undefined;
  failures: ReadonlyMap<string, FailureCount> | undefined;
  anonymousFailures: ReadonlyMap<string, FailureCount> | undefined;
  readonly digests: Map<string, OperationDigests>;
}

export class ResourceFacts {
  managed = false;
  blocked = false;
  removed = false;
  removedLaunched = false;
  unique = false;
  notify = false;
  fenceDevice = false;
  critical = false;
  promotable = false;
  migratable = false;
  maintenance = false;
  remoteConnection = false;
  nestingAllowed = false;
  replicaContainer = false;
  exclusiveProbes = false;
  needsQuorum = false;
  needsFencing = false;
  needsUnfencing = false;
  ignoreFailure = false;
  failed = false;
  stopIfFailed = false;
  stopUnexpected = false;
  startPending = false;
  reload = false;
  restarting = false;
  unassigned = true;
  assigning = false;
  updatingNodes = false;

  priority = 0;
  promotionPriority = 0;
  stickiness = 0;
  banAfterFailures = INFINITY;
  failureExpirationMs = 0;
  remoteReconnectMs = 0;
  multipleActive: MultipleActive = "stop_start";
  /** Index among the top-level resources, to find the first of several with one name. */
  position = 0;

  role: Role = Role.Stopped;
  nextRole: Role = Role.Unknown;
  /** Its id in the history, if that differs. */
  historyId: string | undefined = undefined;
  /** The assigned node's score at the time of assignment. */
  assignedScore = 0;
  allowed: NodeTable = { scores: [], probes: [], counts: [] };
  probed: Uint8Array | undefined = undefined;
  probedCount = 0;
  pendingAction: string | undefined = undefined;
  lockTime = 0;
  causes: Cause[] = [];
  /** Cached form for the transition graph. */
  exported: GraphPrimitive | undefined = undefined;
}

export interface ScoreOptions {
  readonly thisWith: boolean;
  readonly active: boolean;
  readonly nonnegative: boolean;
}

export type ActionMeta = ReadonlyMap<string, string>;

/** Cached graph attributes, shared by the actions of a kind with the same own meta attributes. */
export interface ExportedAttributes {
  readonly own: ActionMeta | undefined;
  readonly attributes: Readonly<Record<string, string>>;
}

/** Cached flags of a collective's action, each with the value of `actionChanges` for which it is valid. */
export interface CachedFlags {
  at: number;
  flags: number;
  readonly atByNode: number[];
  readonly flagsByNode: number[];
}
