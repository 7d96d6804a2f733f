// Configuration, initial state and interface of the replication kernel (kernel.ts).
//
// README.md defines the terms, such as view, primary view and store.

import type { Element } from "./cib/element.ts";
import type { EraRecords } from "./cib/founding.ts";
import type { ReplicationDeps } from "./cib/replication.ts";
import type { Machine } from "./machine.ts";
import type { ChainPosition, NodeId, View } from "./membership/view.ts";
import type {
  CompletedRequest,
  KernelEffect,
  KernelInput,
  LogEntry,
  LogPosition,
  LogSnapshot,
  PastChange,
  QuorumState,
} from "./messages.ts";
import type { QuorumConfig } from "./quorum/types.ts";

export interface KernelConfig {
  readonly self: NodeId;
  /** Derives the quorum settings from a CIB and the host's configuration, and from nothing else. */
  readonly quorum: (cib: Element) => QuorumConfig;
  /** A collision-resistant hexadecimal hash (SHA-256 in production). */
  readonly hash: (text: string) => string;
  /** Returns all problems of a new CIB. The CIB before the change, `previous`, shares its unchanged subtrees. */
  readonly validateConfiguration: ReplicationDeps["validate"];
  readonly guard?: ReplicationDeps["guard"];
  readonly eras: EraRecords;
  /**
   * Merges the <node_state> that a member reports into the one in the status section. Used only for members that were
   * in the coordinator's previous view. Default: keep the recorded state.
   */
  readonly mergeNodeState?: (recorded: Element, own: Element) => Element;
  /**
   * Adds cluster-wide facts from the members' <node_state> elements to the status section of a new view. `recorded` is
   * the status section before the node states were merged into it. Default: adds nothing.
   */
  readonly mergeStatus?: (status: Element, nodeStates: readonly Element[], nowMs: number, recorded: Element) => Element;
  /**
   * How long a view with half of the votes waits before it asks the arbiter. `cib` is the CIB from before that view.
   * Default: 0.
   */
  readonly voteDelayMs?: (cib: Element, view: View) => number;
  /** The longest time for one write. A slower disk counts as failed, and the node exits. Default 2,000. */
  readonly persistTimeoutMs?: number;
  /** A member whose main thread hangs stops its heartbeats after this time. */
  readonly mainSilenceMs?: number;
}

/** State recovered from the store. `cib` is the empty CIB if the store is empty or damaged. */
export interface KernelInitial {
  readonly cib: Element;
  readonly position: LogPosition;
  /** Oldest first. */
  readonly recentRequests: readonly CompletedRequest[];
  /** The retained log entries, for catching up other nodes. */
  readonly entries: readonly LogEntry[];
  /** Oldest first. */
  readonly history: readonly PastChange[];
}

export interface Kernel extends Machine<KernelInput, KernelEffect> {
  /** The committed CIB. */
  readonly cib: Element;
  /** The node's standing: its view, and what that view may do. Undefined before the first view. */
  readonly standing: QuorumState | undefined;
  /**
   * The node's position in the chain of primary views. The membership worker reads it once; updates come as the effect
   * `chain`.
   */
  readonly chain: ChainPosition;
  /** The number of messages that were ignored because they contradict the protocol. */
  readonly dropped: number;
  /** A snapshot of the persisted log. */
  readonly stored: LogSnapshot;
  /** The history of `stored`, without the cost of a snapshot. */
  readonly history: LogSnapshot["history"];
}
