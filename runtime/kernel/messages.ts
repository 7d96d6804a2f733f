// The kernel's wire messages, log types, inputs and effects.
//
// The protocol of one view:
//   `state` from every member to all -> the coordinator gets the best log and the newest status (`fetch`, `fetched`)
//   -> `catch-up`: members apply it in memory and durably promise the primary number -> `synced`
//   -> `adopt`: members persist the log under that number -> `adopted`
//   -> `established`: changes replicate (`append` -> persist -> `stored` -> `commit`).
// A non-primary view skips promise and adoption. A confirmed fence can make it primary later, by repeating the steps
// from `catch-up`.
//
// README.md defines the terms, such as primary view, store, promise, adoption and era.

import type { Element } from "./cib/element.ts";
import type { ProblemCode, RefusalCode } from "./error-codes.ts";
import type { EventCode } from "./event-codes.ts";
import type { Tick } from "./machine.ts";
import type { ChainPosition, Incarnation, NodeId, View, ViewId } from "./membership/view.ts";
import type { ArbiterVote, MissingMember } from "./quorum/verdict.ts";

/** admin_epoch, epoch, num_updates, as in Pacemaker: compared from left to right. */
export interface CibVersion {
  readonly adminEpoch: number;
  readonly epoch: number;
  readonly numUpdates: number;
}

export interface PathStep {
  readonly name: string;
  readonly id?: string;
}

/** The path to an element, without the root: `[{name:"configuration"},{name:"resources"}]`. */
export type CibPath = readonly PathStep[];

/** One change of a patchset, as in Pacemaker's <diff format="2">. */
export type CibChange =
  | { readonly operation: "create"; readonly path: CibPath; readonly position: number; readonly element: Element }
  | {
      readonly operation: "modify";
      readonly path: CibPath;
      readonly set: Readonly<Record<string, string>>;
      readonly unset: readonly string[];
    }
  | { readonly operation: "move"; readonly path: CibPath; readonly position: number }
  | { readonly operation: "delete"; readonly path: CibPath; readonly position: number };

export interface Patchset {
  readonly source: CibVersion;
  readonly target: CibVersion;
  readonly changes: readonly CibChange[];
}

/** A client's edit, which the coordinator turns into a patchset. */
export type CibEdit =
  /** Creates the element below `parent`, or replaces the one with the same name and id there. */
  | { readonly edit: "put"; readonly parent: CibPath; readonly element: Element }
  /** Merges attributes into the element at `path` (null removes), creating missing elements. */
  | { readonly edit: "set"; readonly path: CibPath; readonly attributes: Readonly<Record<string, string | null>> }
  | { readonly edit: "delete"; readonly path: CibPath }
  | { readonly edit: "replace-configuration"; readonly element: Element };

/**
 * A request to change the CIB. It is idempotent by id: a retry is never applied twice. A request without effect leaves
 * no log entry, so its retry is evaluated again.
 */
export interface ChangeRequest {
  readonly id: string;
  readonly edits: readonly CibEdit[];
  /** The version that the edits were computed from. If adminEpoch or epoch has changed, the request is stale. */
  readonly base?: CibVersion;
  /**
   * Whose changes since `base` the request tolerates: those of agents, or of all writers. A tolerated change makes the
   * request stale only if both write the same element (cib/concurrent-writes.md).
   */
  readonly tolerates?: "agents" | "all";
  /** A lone node of the unfenced mode may make the change, although it may be discarded later (cib/tentative.ts). */
  readonly acceptLoss?: true;
  readonly who: string;
  readonly why: string;
}

/**
 * done: committed. refused: nothing changed. unknown: retry with the same id.
 * A refusal from a non-primary view (no-quorum, unavailable) does not override an earlier "unknown".
 */
export type ChangeOutcome =
  | { readonly outcome: "done"; readonly version: CibVersion }
  | { readonly outcome: "refused"; readonly code: RefusalCode; readonly reason: string }
  | { readonly outcome: "unknown"; readonly reason: string };

export interface NodeIncarnation {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
}

/** The end of a node's durable log, and the health of its store. Logs compare by adoptedPrimary, then index. */
export interface LogPosition {
  /** The primary view of the last entry (like a Raft term; 0: none), and the entry's index. */
  readonly primaryNumber: number;
  readonly index: number;
  /** The last primary view whose log this node adopted. The log has everything committed before it. */
  readonly adoptedPrimary: number;
  /**
   * The last primary view whose adoption completed. An interrupted catch-up can leave `adoptedPrimary` higher, because
   * each stored entry raises it. Absent: unknown.
   */
  readonly wholePrimary?: number;
  /** The last durably promised primary view. The node joins none with the same or a lower number. */
  readonly promisedPrimary: number;
  /** The members of that view, for finding missing nodes. */
  readonly promisedMembers: readonly NodeIncarnation[];
  /** False if the store is lost, damaged, new or restored. The node has no vote until a primary view has adopted it. */
  readonly intact: boolean;
  /** No store exists. If this holds for all configured nodes, they bootstrap a new cluster. */
  readonly empty: boolean;
}

export interface LogEntry {
  readonly primaryNumber: number;
  /** Counts the durable entries. A status entry repeats the index of the last durable one. */
  readonly index: number;
  readonly requestId: string;
  readonly who: string;
  readonly why: string;
  readonly epochMs: number;
  /** The change. On disk and in a catch-up, it has no status changes, and its numUpdates is 0. */
  readonly patchset: Patchset;
  /** Configuration changes are durable; status changes are ordered only. */
  readonly durable: boolean;
}

/** An entry of the deduplication table. */
export interface CompletedRequest {
  readonly id: string;
  readonly version: CibVersion;
}

/** An entry of the change history (cib/history.ts). */
export interface PastChange {
  /** The log index. */
  readonly number: number;
  /** The resulting version. */
  readonly version: CibVersion;
  readonly who: string;
  readonly why: string;
  readonly epochMs: number;
  /** The number of elementary changes, and their approximate size. */
  readonly changes: number;
  readonly characters: number;
  /** Forward and reverse patch; absent if too large. */
  readonly patch?: { readonly forth: Patchset; readonly back: Patchset };
}

/** A snapshot of the replicated durable state, without the status section. */
export interface LogSnapshot {
  readonly cib: Element;
  readonly position: LogPosition;
  /** Oldest first, bounded by RECENT_REQUESTS. */
  readonly recentRequests: readonly CompletedRequest[];
  /** Oldest first, bounded by HISTORY_ENTRIES and HISTORY_CHARACTERS. */
  readonly history: readonly PastChange[];
}

/** A catch-up: the missing entries, or a snapshot. */
export type LogDifference =
  | { readonly difference: "entries"; readonly entries: readonly LogEntry[] }
  | { readonly difference: "whole"; readonly snapshot: LogSnapshot };

/** Identifies a view across restarts: two incarnations of a proposer may use the same number. */
export interface PastView extends ViewId {
  readonly proposerIncarnation: Incarnation;
}

/** What a member tells the others, so that they can choose between eras and backups (quorum/era-choice.ts). */
export interface EraReport {
  /** The ids of the eras that the member's log descends from, ending with its own. Empty in the first era. */
  readonly eras: readonly string[];
  /** The votes of each member of the view, and of all nodes together, as this member's log records them. */
  readonly votes: readonly number[];
  readonly allVotes: number;
  /** Identifies the backup in a restored store, by its last request. */
  readonly backup?: string;
  /** How long the member has been in primary views without a break. Absent if its last view was not primary. */
  readonly primaryForMs?: number;
  /** The time since the operator accepted a loss on this member, and so chose its store. */
  readonly chosenAgoMs?: number;
  /** The member has waited in a conflict of eras, and has not been primary since. */
  readonly awaitsChoice?: boolean;
}

/** Each message names its view. Those of older views are dropped, and those of newer views are buffered. */
export type KernelMessage =
  | {
      readonly type: "state";
      readonly view: ViewId;
      readonly position: LogPosition;
      /** The version of the sender's published CIB. */
      readonly version: CibVersion;
      /** The sender's last established view, and how many of its entries the sender's status reflects. */
      readonly lastView?: PastView;
      readonly sequence: number;
      readonly statusDigest: string;
      /** Fences confirmed since the last primary view. */
      readonly fenced: readonly NodeIncarnation[];
      /** The operator has allowed a start without a majority of intact stores. */
      readonly startOverride: boolean;
      /** The sender's own <node_state>; absent if nothing has run yet. */
      readonly nodeState?: Element;
      /** `nodeState` omits its children, which add nothing to the status with that digest. */
      readonly brief?: true;
      readonly era: EraReport;
    }
  /** Asks a member for its full state, because the selected status may lack what its brief state omits. */
  | { readonly type: "state-wanted"; readonly view: ViewId }
  /** Requests the log after `after`, the status section, or both. */
  | { readonly type: "fetch"; readonly view: ViewId; readonly after?: LogPosition; readonly status: boolean }
  | { readonly type: "fetched"; readonly view: ViewId; readonly log?: LogDifference; readonly status?: Element }
  | {
      /** The offer: the log, status and primary number that the coordinator proposes for the view. */
      readonly type: "catch-up";
      readonly view: ViewId;
      /** The number that the member must promise on disk before it responds; 0 if the view is not primary. */
      readonly primaryNumber: number;
      /** The remaining inputs of the quorum verdict, so that each member can verify it. */
      readonly fenced: readonly NodeIncarnation[];
      readonly startOverride: boolean;
      /** Present if the arbiter's vote decides. */
      readonly arbiter?: ArbiterVote;
      /** The coordinator hears a later era (cib/later-era.ts). */
      readonly isSuperseded?: true;
      /** Absent if the receiver is up to date. */
      readonly log?: LogDifference;
      readonly status?: Element;
      /** The first entry of the era that this view founds. It follows `log`, and `digest` does not include it. */
      readonly founding?: LogEntry;
      /** The resulting version, and the digest of the resulting configuration. */
      readonly version: CibVersion;
      readonly digest: string;
    }
  | { readonly type: "synced"; readonly view: ViewId; readonly primaryNumber: number }
  | { readonly type: "adopt"; readonly view: ViewId; readonly primaryNumber: number }
  | { readonly type: "adopted"; readonly view: ViewId; readonly primaryNumber: number }
  | { readonly type: "established"; readonly view: ViewId; readonly primaryNumber: number }
  /**
   * One log entry. `sequence` counts the entries of the view, and `committed` is the last committed sequence. `digest`
   * is a periodic consistency check.
   */
  | {
      readonly type: "append";
      readonly view: ViewId;
      readonly sequence: number;
      readonly entry: LogEntry;
      readonly committed: number;
      /** Another entry of the same batch follows. */
      readonly more?: true;
      readonly digest?: string;
    }
  /** The sender has persisted every durable entry up to this sequence. */
  | { readonly type: "stored"; readonly view: ViewId; readonly sequence: number }
  | { readonly type: "commit"; readonly view: ViewId; readonly sequence: number }
  | { readonly type: "change"; readonly view: ViewId; readonly request: ChangeRequest }
  | {
      readonly type: "change-answer";
      readonly view: ViewId;
      readonly requestId: string;
      readonly outcome: ChangeOutcome;
    }
  | { readonly type: "fenced"; readonly view: ViewId; readonly node: NodeId; readonly incarnation: Incarnation }
  | { readonly type: "start-override"; readonly view: ViewId };

/**
 * A node's standing: its view, the coordinator, and what the view may do. It is equal on all members once the view is
 * established. Until then `quorate` and `primary` are false because they are unknown, not because quorum is lost.
 */
export interface QuorumState {
  readonly view: View;
  readonly coordinator: NodeId;
  readonly quorate: boolean;
  /**
   * Quorate, and no member of the previous primary view can still act. Only a primary view commits changes and starts
   * resources.
   */
  readonly primary: boolean;
  /** The view is not primary, but the unfenced mode lets it start resources. It counts as quorate. */
  readonly unfenced?: true;
  /** The state exchange is complete, and all members have the same CIB. */
  readonly established: boolean;
  readonly primaryNumber: number;
  readonly votes: number;
  readonly expectedVotes: number;
  /** For operators: cause, effect, next step. */
  readonly reason: string;
  /** The reason advises the operator to accept data loss. Absent before the view is established. */
  readonly advisesRecovery?: boolean;
  /** An explanation for operators, if reachable nodes are left out of `view` because they are in a rival era. */
  readonly rivalry?: string;
  /** Absent members of the previous primary view, sorted by id. */
  readonly missing: readonly MissingMember[];
}

/** A call to the arbiter, a compare-and-swap register at a third site. */
export type ArbiterCall =
  | { readonly verb: "read" }
  /** Without a tag: only if the register is empty. */
  | { readonly verb: "replace"; readonly expectedTag?: string; readonly text: string };

/**
 * The result of an `ArbiterCall`, delivered exactly once. After "error" or "timeout" a replacement may still take
 * effect, which only a read can show. "conflict" changes nothing.
 */
export type ArbiterOutcome =
  | { readonly outcome: "read"; readonly text: string; readonly tag: string }
  | { readonly outcome: "absent" }
  | { readonly outcome: "replaced" }
  | { readonly outcome: "conflict" }
  | { readonly outcome: "error" | "timeout"; readonly reason: string };

export type KernelInput =
  | Tick
  | { readonly type: "view"; readonly view: View }
  | { readonly type: "message"; readonly from: NodeId; readonly message: KernelMessage }
  | { readonly type: "persisted"; readonly id: number }
  | { readonly type: "persist-failed"; readonly id: number; readonly code: string; readonly text: string }
  /** A local change request, answered by the effect `answer`. With `thisViewOnly` it is not retried in a later view. */
  | { readonly type: "change"; readonly request: ChangeRequest; readonly thisViewOnly?: true }
  /** A fence device has confirmed "off" to this node's fencer. */
  | { readonly type: "fenced"; readonly node: NodeId; readonly incarnation: Incarnation }
  /** The operator accepts data loss (START_OVERRIDE_COMMAND), and prefers the store of this node. */
  | { readonly type: "start-override" }
  /** A node outside the view has announced its era. */
  | { readonly type: "era-heard"; readonly era: number }
  | { readonly type: "arbiter-outcome"; readonly id: string; readonly outcome: ArbiterOutcome }
  /** This node's own state, for the next state exchange. */
  | { readonly type: "node-state"; readonly element: Element }
  /** For timestamps in the log and the CIB. */
  | { readonly type: "wall-clock"; readonly epochMs: number };

/**
 * What the kernel writes to the store. `promise` reserves a primary number, `adopt` assigns the log so far to that
 * primary view, and `whole` is a snapshot that replaces the log. Records of one write share an fsync.
 */
export type StoreRecord =
  | { readonly record: "entry"; readonly entry: LogEntry }
  | { readonly record: "promise"; readonly primaryNumber: number; readonly members: readonly NodeIncarnation[] }
  | { readonly record: "adopt"; readonly primaryNumber: number }
  | { readonly record: "whole"; readonly snapshot: LogSnapshot };

export interface ConfigurationProblem {
  readonly code: ProblemCode;
  /** Names the element, its id and the problem. */
  readonly text: string;
}

export type KernelEffect =
  | { readonly type: "send"; readonly to: NodeId; readonly message: KernelMessage }
  | { readonly type: "persist"; readonly id: number; readonly records: readonly StoreRecord[] }
  /** The committed CIB. */
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome }
  | { readonly type: "chain"; readonly chain: ChainPosition }
  /** The outcome returns as an input with the same id. */
  | { readonly type: "arbiter-call"; readonly id: string; readonly call: ArbiterCall; readonly timeoutMs: number }
  | { readonly type: "note"; readonly code: EventCode; readonly text: string; readonly node?: NodeId }
  /** Evicts a stalled member. For this node itself: forms a new view of the same members. */
  | { readonly type: "exclude"; readonly node: NodeId }
  /**
   * Terminates the node after a disk failure or a conflict. `leavesCleanly`: nothing runs here, so it leaves cleanly
   * and need not be fenced.
   */
  | { readonly type: "self-terminate"; readonly code: string; readonly text: string; readonly leavesCleanly?: true };
