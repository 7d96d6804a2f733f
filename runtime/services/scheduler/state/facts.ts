// The parts of the working state that refer to no nodes, resources or actions.

import type { Cause, GraphPrimitive } from "../../transition.ts";
import type { FailureCount, HistoryResource, OperationDigests } from "./history-records.ts";
import type { MultipleActive, ProbeMode, Role } from "./kinds.ts";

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
  /** The number of resources assigned here. */
  assignedCount: number;
  /** Sum of the priorities of what is active here (priority-fencing-delay). */
  priority: number;
  history: HistoryResource[];
  historyById: Map<string, HistoryResource[]> | undefined;
  failures: ReadonlyMap<string, FailureCount> | undefined;
  anonymousFailures: ReadonlyMap<string, FailureCount> | undefined;
  readonly digests: Map<string, OperationDigests>;
}

export interface ResourceFacts {
  managed: boolean;
  blocked: boolean;
  removed: boolean;
  removedLaunched: boolean;
  unique: boolean;
  notify: boolean;
  fenceDevice: boolean;
  critical: boolean;
  promotable: boolean;
  migratable: boolean;
  maintenance: boolean;
  remoteConnection: boolean;
  nestingAllowed: boolean;
  replicaContainer: boolean;
  exclusiveProbes: boolean;
  needsQuorum: boolean;
  needsFencing: boolean;
  needsUnfencing: boolean;
  ignoreFailure: boolean;
  failed: boolean;
  stopIfFailed: boolean;
  stopUnexpected: boolean;
  startPending: boolean;
  reload: boolean;
  restarting: boolean;
  unassigned: boolean;
  assigning: boolean;
  updatingNodes: boolean;

  priority: number;
  promotionPriority: number;
  stickiness: number;
  banAfterFailures: number;
  failureExpirationMs: number;
  remoteReconnectMs: number;
  multipleActive: MultipleActive;
  /** Index among the top-level resources, to find the first of several with one name. */
  position: number;

  role: Role;
  nextRole: Role;
  /** Its id in the history, if that differs. */
  historyId: string | undefined;
  /** The assigned node's score at the time of assignment. */
  assignedScore: number;
  allowed: NodeTable;
  probed: Uint8Array | undefined;
  probedCount: number;
  pendingAction: string | undefined;
  lockTime: number;
  causes: Cause[];
  /** Cached form for the transition graph. */
  exported: GraphPrimitive | undefined;
}

/** Options for `addColocatedScores`. */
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
  /** By the index of a node. */
  readonly atByNode: number[];
  readonly flagsByNode: number[];
}
