// Configuration, initial state and interface of the replication kernel (kernel.ts).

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
  /** Returns all problems of a new CIB. `previous` shares its unchanged subtrees. */
  readonly validateConfiguration: ReplicationDeps["validate"];
  readonly guard?: ReplicationDeps["guard"];
  readonly eras: EraRecords;
  /**
   * Merges a member's own node state into the recorded one, for members from the coordinator's previous view. Default:
   * keep the recorded one.
   */
  readonly mergeNodeState?: (recorded: Element, own: Element) => Element;
  /**
   * Merges what the members' own node states say of the whole cluster into the status of a new view. `recorded` is that
   * status before their states were merged. Default: nothing.
   */
  readonly mergeStatus?: (status: Element, nodeStates: readonly Element[], nowMs: number, recorded: Element) => Element;
  /**
   * How long a view with half of the votes waits before it asks the arbiter, by the CIB before that view. Default: 0.
   */
  readonly voteDelayMs?: (cib: Element, view: View) => number;
  /** A slower disk counts as failed, and the node exits. Default 2,000. */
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
  /** Undefined before the first view. */
  readonly standing: QuorumState | undefined;
  /** Initial value for the membership worker; updates come as the effect `chain`. */
  readonly chain: ChainPosition;
  /** A snapshot of the persisted log. */
  readonly stored: LogSnapshot;
  /** The history of `stored`, without the cost of a snapshot. */
  readonly history: LogSnapshot["history"];
}
