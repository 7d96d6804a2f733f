// The scheduler's input and output types: options, the plan, and its optional explanation.

import type { EventCode } from "../../kernel/event-codes.ts";
import type { Rollout } from "../../model/records/rollouts.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { Cause, TransitionGraph } from "../transition.ts";

/** The scheduler is pure, so the caller supplies the time and the hash function. */
export interface ScheduleOptions {
  /** Now, for rules, failure timeouts and recurring starts. Epoch seconds, UTC. */
  readonly nowEpochSeconds: number;
  /**
   * MD5 of a text's UTF-8 bytes as 32 lower-case hexadecimal digits: the digest of operation parameters in the history.
   */
  readonly md5Hex: (text: string) => string;
  /**
   * Minutes that local time is ahead of UTC, always or at an instant, for rules that give a time without a zone
   * (default 0).
   */
  readonly timeZoneOffsetMinutes?: ZoneOffset;
  /** Also return the score of each resource on each node (costs time; off by default). */
  readonly withScores?: boolean;
  /** Also return what nodes have and resources use up (utilization; off by default). */
  readonly withUtilization?: boolean;
  /** Also return the reasons for each placement and action (costs time and memory; off by default). */
  readonly explain?: boolean;
  /** The number of resources on each node that the CIB omits. They count in the tie-break between equal nodes. */
  readonly elsewhere?: Readonly<Record<string, number>>;
  /** Plan no probes: a resource is taken to be stopped where it has no history. */
  readonly skipProbes?: boolean;
  /** The CIB's secrets may have been redacted, so a change of only secret parameters is ignored. */
  readonly secretsRemoved?: boolean;
  /** For a preview: the bundles and clones whose whole rollout is in this plan. */
  readonly replacedAtOnce?: readonly string[];
  /** The outdated containers and instances that wait for their turn in a rollout. Set by the scheduler itself. */
  readonly keptInstances?: ReadonlySet<string>;
  /**
   * The guest nodes whose machines this plan leaves alone, so that they can be connected. Set by the scheduler itself.
   */
  readonly connectFirst?: ReadonlySet<string>;
  /**
   * The remote nodes that share the maintenance of their owner (the member that runs their connection), because no
   * other member can take over. Set by the scheduler itself.
   */
  readonly leftWithOwner?: ReadonlySet<string>;
}

export type PlacedRole = "Stopped" | "Started" | "Unpromoted" | "Promoted";

export interface Placement {
  /** Instance id: the primitive's id, with `:N` for clone instances. */
  readonly resource: string;
  /** Node name; absent if the instance is to be stopped. */
  readonly node?: string;
  readonly role: PlacedRole;
  /** Names of the nodes where it is active now. */
  readonly activeOn: readonly string[];
  /** It is currently promoted. */
  readonly promotedNow?: true;
  readonly causes: readonly Cause[];
}

/** `migrate` is a live migration. `recover` restarts or moves what has failed. */
export type ResourceActionKind =
  | ("start" | "stop" | "restart" | "recover" | "move" | "migrate" | "reload")
  | ("promote" | "demote" | "re-promote");

/** A line of the transition summary. `verb`, `detail` and `reason` are only for display. */
export interface PlannedAction {
  readonly kind: ResourceActionKind | "fence" | "unfence" | "shutdown";
  /** The names of the nodes on which it acts: the sources, and then the target. */
  readonly nodes: readonly string[];
  /**
   * It stops or demotes an instance, or fences a node, so users may notice it. A live migration does not count, nor
   * does a step that is blocked.
   */
  readonly interrupts: boolean;
  /** The kind in Pacemaker's words: "Move", "Fence (reboot)". */
  readonly verb: string;
  /** The resource, or the node for Fence and Shutdown. */
  readonly subject: string;
  /** Source and target: "node1 -> node2". */
  readonly detail: string;
  /** The cause, if known: "due to ...". */
  readonly reason?: string;
  /** It is wanted, but cannot run. */
  readonly blocked?: true;
  /** For Restart: the instance is promoted now. */
  readonly promoted?: true;
  /**
   * Despite the verb, which is Pacemaker's, one copy keeps running (multiple-active=stop_unexpected), and only those on
   * these nodes stop.
   */
  readonly surplusOn?: readonly string[];
}

/** An action in a released type, which a program may construct with only the members of the first release. */
export type ReleasedAction = Pick<PlannedAction, "verb" | "subject" | "detail"> & Partial<PlannedAction>;

/** A problem that the scheduler has found in the configuration, the state or the plan. */
export interface PlanRemark {
  readonly severity: "error" | "warning";
  readonly code: EventCode;
  /** Id of the element concerned, where it has one. */
  readonly element?: string;
  /** Cause, effect and next step in a sentence or two. */
  readonly text: string;
}

export interface ScoreLine {
  /** The assignment step that produced it. */
  readonly step: "primitive" | "group" | "clone" | "bundle" | "promotion";
  readonly resource: string;
  readonly node: string;
  /** -1000000 … 1000000, where the ends mean never and always. */
  readonly score: number;
}

/** A line of the utilization table: a node's original or remaining capacity, or a resource's use of it. */
export interface CapacityLine {
  readonly step: "original" | "used" | "remaining";
  /** The resource, for what is used. */
  readonly resource?: string;
  readonly node: string;
  /** Names and amounts (`utilization`), in the order in which they were read. */
  readonly amounts: readonly (readonly [name: string, amount: string])[];
}

export type AssignmentLine = ScoreLine | CapacityLine;

/** A cause, with references to what it concerns. */
export interface Reason extends Cause {
  /** Id of the responsible constraint. */
  readonly constraint?: string;
  /** Id of another responsible CIB element: an nvpair, a rule, a history entry. */
  readonly element?: string;
  /** Name of the responsible option, whether set or defaulted. */
  readonly option?: string;
  /** Another resource involved. */
  readonly resource?: string;
  readonly node?: string;
  readonly score?: number;
  readonly ticket?: string;
  /** The fail count and the migration threshold. */
  readonly count?: number;
  readonly threshold?: number;
  /** When the reason expires, or takes effect. */
  readonly expiresInSeconds?: number;
  /** Key of the responsible action. */
  readonly action?: string;
  readonly because?: readonly Reason[];
}

export interface WaitExplanation extends Pick<ActionExplanation, "operation" | "operationKey" | "node"> {
  readonly resource?: string;
  /**
   * order, colocation, group, member (of a clone), bundle, container, guest (its node), fencing, unfencing, probe,
   * capacity, leaving, needed.
   */
  readonly code: string;
  /** Id of the responsible ordering constraint. */
  readonly constraint?: string;
}

export interface ActionExplanation {
  readonly operation: string;
  readonly operationKey: string;
  readonly node?: string;
  /** blocked: required but unrunnable. implied: done by another action, such as a stop by fencing. */
  readonly state: "planned" | "blocked" | "implied";
  readonly because: readonly Reason[];
  readonly waitsFor: readonly WaitExplanation[];
}

export interface ScoreStep {
  /** The delta, or ±INFINITY. */
  readonly change: number;
  /** The score after it. */
  readonly score: number;
  readonly reason: Reason;
}

/** A node's suitability for a resource instance. */
export interface NodeExplanation {
  readonly node: string;
  /** The deciding score; absent if the node was not allowed. */
  readonly score?: number;
  readonly steps: readonly ScoreStep[];
  /** Why the node was not chosen. */
  readonly excluded?: Reason;
}

/** A resource instance's placement, and the reasons for it. */
export interface InstanceExplanation extends Pick<Placement, "resource" | "node" | "activeOn"> {
  readonly role: string;
  /** It has failed, and the cluster does not recover it: it is blocked or not managed. */
  readonly leftFailed?: true;
  /** For a clone or bundle: the limit of instances on one node. */
  readonly room?: { readonly of: string; readonly most: number };
  /** Why it has this node, or none. Never empty. */
  readonly because: readonly Reason[];
  /** Sorted by name. */
  readonly nodes: readonly NodeExplanation[];
  /** Planned and blocked actions, in execution order. */
  readonly actions: readonly ActionExplanation[];
}

export interface ClusterExplanation {
  readonly instances: readonly InstanceExplanation[];
  /** Fencing and shutdowns. */
  readonly nodeActions: readonly ActionExplanation[];
}

/** A plan: the graph to execute, and what reports show of it. */
export interface Schedule {
  readonly graph: TransitionGraph;
  readonly placements: readonly Placement[];
  readonly summary: readonly PlannedAction[];
  /** Scores and capacities; empty unless requested. */
  readonly assignment: readonly AssignmentLine[];
  readonly problems: readonly PlanRemark[];
  /** The bundles and clones that get a change one instance at a time. Absent if there is none. */
  readonly rollouts?: readonly Rollout[];
  /** Whether this partition has quorum, according to the CIB. */
  readonly quorate: boolean;
  /** Present if `explain` was set. */
  readonly explanation?: ClusterExplanation;
}

/** A step that is needed but cannot run, and so is not in the graph. */
export interface BlockedStep {
  /** The operation key, or the name of an operation on the node itself. */
  readonly key: string;
  readonly node: string;
}
