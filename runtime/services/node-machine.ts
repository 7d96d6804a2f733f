// Interface of the node state machine (node.ts), as its host and the control API see it.

import type { Element } from "../kernel/cib/element.ts";
import type { Machine } from "../kernel/machine.ts";
import type { ChainPosition } from "../kernel/membership/view.ts";
import type { LogSnapshot, QuorumState } from "../kernel/messages.ts";
import type { ClusterStatus } from "../model/status/schema.ts";
import type { ProblemEntry } from "./alerts/problems/list.ts";
import type { ArbiterStatus } from "./arbiter/monitor.ts";
import type { TransitionStatus } from "./controller/transition/moves.ts";
import type { DistrustedDevice } from "./fencer/trust.ts";
import type { FenceRecord } from "./fencer/types.ts";
import type { NodeEffect, NodeInput } from "./messages.ts";
import type { NodeKey } from "./operation.ts";

/** An operation in progress, for `status`. */
export interface OperationInFlight {
  /** "start of web on n2" */
  readonly what: string;
  readonly sinceMs: number;
}

/** An operation that the coordinator has requested of a node. */
export interface AwaitedOperation extends OperationInFlight {
  readonly action: string;
  readonly resource: string;
  readonly node: NodeKey;
}

export interface NodeMachine extends Machine<NodeInput, NodeEffect> {
  /** The committed CIB. */
  readonly cib: Element;
  readonly standing: QuorumState | undefined;
  /** A snapshot of the persisted log. */
  readonly stored: LogSnapshot;
  /** The history of `stored`, without the cost of a snapshot. */
  readonly history: LogSnapshot["history"];
  /** The initial chain position for the network thread. Updates come as the effect `chain`. */
  readonly chain: ChainPosition;
  /** Undefined unless this node is the coordinator and has a transition in progress. */
  readonly transition: TransitionStatus | undefined;
  /** The operations on this node, and those that the node awaits as coordinator; oldest first. */
  readonly inFlight: readonly OperationInFlight[];
  /** The operations whose results the coordinator awaits. Empty on other nodes. */
  readonly awaitedOperations: readonly AwaitedOperation[];
  /**
   * The resources with an uncommitted operation here, or one that this node awaits as coordinator. Monitors and
   * notifications do not count.
   */
  readonly pendingResources: readonly string[];
  /** So many operations are pending that the latency of a single one does not matter. */
  readonly isCrowded: boolean;
  /** Messages about failing alert recipients. */
  readonly alertProblems: readonly string[];
  /** The list of the problems that have been announced. */
  readonly problemEntries: readonly ProblemEntry[];
  /** The paths of the alerts with a failing recipient. */
  readonly failingSinks: readonly string[];
  plannedWork(epochMs: number): ClusterStatus["plannedWork"];
  /** Messages about distrusted devices, nodes that must reboot, and this node's watchdog. */
  readonly fencingProblems: readonly string[];
  readonly distrustedDevices: readonly DistrustedDevice[];
  /** Oldest first. */
  readonly fencingHistory: readonly FenceRecord[];
  readonly arbiter: ArbiterStatus | undefined;
  /** This node's uncommitted attribute value: null if removed, undefined if nothing is pending. */
  pendingAttribute(name: string, remoteNode?: string): string | null | undefined;
}
