// The observed state of the cluster: nodes, resource instances, and what the operation history says of each.

import type { Element } from "../../../kernel/cib/element.ts";
import type { GuestHold } from "../../../model/cib/guest-holds.ts";
import type { Pool } from "../../../model/cib/pools.ts";
import type { Recovery } from "../../../model/history/replay.ts";
import type { Progress } from "../../../model/history/stop-rules.ts";
import type { Definition, Definitions, Primitive, Role, Values } from "../define/definitions.ts";
import type { PlanRemark } from "../result.ts";

export interface Node {
  /** Position in `Observation.nodes`. */
  readonly index: number;
  readonly id: string;
  readonly name: string;
  /** A bundle's nodes are guests. */
  readonly kind: "member" | "remote" | "guest";
  /** pending: a member that has not finished joining. A lost node is offline. */
  readonly presence: "online" | "pending" | "offline";
  /** It has asked to shut down; for a remote or guest node, its connection is disabled. */
  readonly leaving: boolean;
  /** The attribute has no effect on a bundle's node. */
  readonly standby?: "attribute" | "on-fail" | undefined;
  readonly maintenance: boolean;
  readonly isCoordinator: boolean;
  /** It is a member that was not told to leave, so it is expected to be up. */
  readonly expectedUp: boolean;
  /** A remote node that has been fenced since its connection last started. */
  readonly fenced: boolean;
  /** The maintenance state that a remote or guest node was last told. */
  readonly recordedMaintenance: boolean;
  /** Permanent, transient and built-in (#uname, #kind, ...). */
  readonly attributes: Values;
  readonly capacity: ReadonlyMap<string, number>;
  /** Its node_state element. */
  readonly state?: Element | undefined;
}

/** Why a node cannot be trusted until it is fenced. */
export type Distrust =
  | {
      readonly kind:
        | "lost"
        | "never-seen"
        | "manager-lost"
        | "refused"
        | "requested"
        | "pending-too-long"
        | "no-quorum";
    }
  | { readonly kind: "connection-lost" | "host-failed" | "still-active"; readonly instance: Instance }
  | {
      readonly kind: "failed-operation";
      readonly instance: Instance;
      readonly failure: Failure;
      readonly mayWait?: boolean | undefined;
    }
  | { readonly kind: "ticket-lost"; readonly instance: Instance; readonly ticket: string; readonly constraint: string };

export interface Failure {
  readonly operation: string;
  readonly intervalMs: number;
  /** The agent's result, and the execution status. */
  readonly result: number;
  readonly status: number;
  /** Its lrm_rsc_op element. */
  readonly entry: Element;
}

/** A recurring operation that the history shows as running. */
export interface Monitor {
  readonly name: string;
  readonly intervalMs: number;
  readonly entry: Element;
  /** It has an entry besides that of the last failure, which outlasts a cancellation. */
  readonly isCancellable: boolean;
  /** Its definition has changed since it began. */
  readonly changed: boolean;
}

/** A failure that excludes this node, or every node: "not installed", "not configured", on-fail=stop. */
export interface Exclusion {
  readonly failure: Failure;
  readonly scope: "node" | "cluster";
  /** It holds for all copies of an anonymous clone, not only for the instance that has the fact. */
  readonly shared: boolean;
}

/** Why the cluster cannot see an instance's state: the agent cannot be called, or its monitor cannot tell. */
export type Blindness = "uncallable" | "unknown-state";

/**
 * What is known of one instance on one node. The copies of an anonymous clone have one history on a node, which only
 * one of them has as a fact: see `sharedFactOn`.
 */
export interface Fact {
  readonly node: Node;
  /** Stopped unless it is, or may be, active. */
  readonly role: Role;
  /** The id of its lrm_resource element, by which the executor knows it. */
  readonly historyId: string;
  /** False if the history does not settle the state, so that a probe is needed. */
  readonly known: boolean;
  /** The failure that still needs recovery. */
  readonly failed?: { readonly failure: Failure; readonly recovery: Recovery } | undefined;
  /**
   * Set if `failed` only blocks the resource, and no node is fenced, because the resource has never run as configured.
   * It says whether the node has only probed the resource, or has also tried to start it.
   */
  readonly spared?: Progress | undefined;
  /**
   * Set if `failed` calls for the fence of a member that still answers. may-wait: the coordinator may put that fence
   * off, for example to keep quorum. waits: it has done so, and the instance is blocked meanwhile.
   */
  readonly fence?: "may-wait" | "waits" | undefined;
  /** It is taken to run on, but its agent cannot be called. */
  readonly uncallable?: boolean | undefined;
  /** Its monitor cannot tell, so the role is only assumed. */
  readonly isAssumed?: boolean | undefined;
  /** The failures that have not expired, recovered from or not. */
  readonly failures: readonly Failure[];
  /** A failure that on-fail=ignore disregards. */
  readonly ignored?: Failure | undefined;
  /** The probe that found the agent unusable here. */
  readonly unusable?: Failure | undefined;
  readonly excludes?: Exclusion | undefined;
  /** The operation that is in flight. */
  readonly pending?: string | undefined;
  /** A probe is in flight. */
  readonly probing?: boolean | undefined;
  /** It runs with other parameters, or another agent, than are configured. */
  readonly changed?: "reload" | "restart" | undefined;
  /** The history is that of another agent, and is to be deleted. */
  readonly agentChanged?: boolean | undefined;
  readonly monitors: readonly Monitor[];
  /** Its lrm_resource element. */
  readonly history?: Element | undefined;
  /** The effective fail count, 0 once it has expired. */
  readonly failCount: number;
  readonly lastFailureEpochSeconds?: number | undefined;
  /** Its fail count is to be cleared, and why. */
  readonly forgiven?: "expired" | "parameters-changed" | "removed" | undefined;
  /**
   * migration-threshold does not apply: the operation that failed has been reconfigured, or it is a bundle's
   * connection, which follows its container.
   */
  readonly retried?: boolean | undefined;
  /** It was stopped, or is about to be, by this node's shutdown, and is locked to it (shutdown-lock). */
  readonly lockedAtEpochSeconds?: number | undefined;
  /** The history records a lock that has expired or been overtaken by a start, and is to be deleted. */
  readonly lockEnded?: boolean | undefined;
}

/** A live migration that the history shows as unfinished. */
export interface Migration {
  /**
   * half-done: migrate_to has succeeded, and migrate_from has not run.
   * unconfirmed: likewise, and the source has since been stopped.
   * source-not-stopped: both have succeeded. The source's fact is Stopped, but it still needs a stop.
   * target-not-stopped: migrate_to has failed, or lost its node. The target may hold a partial copy, and needs a stop.
   */
  readonly kind: "half-done" | "unconfirmed" | "source-not-stopped" | "target-not-stopped";
  readonly source: Node;
  readonly target: Node;
}

/** One copy of a primitive. */
export interface Instance {
  /** Position in `Observation.instances`. */
  readonly index: number;
  /** The primitive's id, with `:N` in a clone or bundle. */
  readonly id: string;
  readonly primitive: Primitive;
  readonly service: Service;
  readonly row: Row;
  /** One for each node with history or a fail count. */
  readonly facts: readonly Fact[];
  /**
   * The facts whose role is not Stopped; more than one is a fault. The one to keep, such as a migration's target, comes
   * first.
   */
  readonly active: readonly Fact[];
  readonly migrations: readonly Migration[];
  /** It is active on several nodes, not counting an unfinished migration or a lost node that it need not wait for. */
  readonly multiplyActive: boolean;
  /** Set for a connection that the cluster manages even on a member in maintenance. */
  readonly ignoresMaintenance?: boolean;
  /** Why the cluster must not start, stop or move it. */
  readonly frozen?:
    | "unmanaged"
    | "maintenance"
    | "node-maintenance"
    | "failed"
    | "multiple-active"
    | "ticket"
    | undefined;
  /** Set if it is frozen only because its guest runs services that the cluster must not stop (guest-holds.ts). */
  readonly heldFor?: GuestHold;
  /** It is not in the configuration: an orphan, or an instance beyond clone-max. */
  readonly removed: boolean;
}

/** Instances that are placed together: a primitive, a group, one copy of a clone, or a bundle's replica. */
export interface Row {
  /** Position in `Service.rows`, and the N of `:N`. */
  readonly index: number;
  /** In start order. In a bundle: address, container, connection, content. */
  readonly instances: readonly Instance[];
  /** It is beyond clone-max, and exists only to be stopped. */
  readonly surplus: boolean;
}

/** A top-level resource. */
export interface Service {
  readonly id: string;
  readonly definition: Definition;
  readonly rows: readonly Row[];
  /** It is known only from the history. */
  readonly orphan: boolean;
  /** For a clone or bundle; its size is resolved. */
  readonly pool?: (Pool & { readonly size: number }) | undefined;
}

/** The resources that provide a remote or guest node. Its "owner" is the member that runs the connection. */
export interface Link {
  readonly connection: Instance;
  /** For a guest node: its machine or container. */
  readonly host?: Instance | undefined;
  /**
   * Set for a guest that still runs, but whose connection has been stopped or was on a lost member. Another member can
   * take it over.
   */
  readonly isOwnerless?: boolean;
  /** The connection cannot start for lack of the right key. That says nothing about the node's health. */
  readonly lacksKey?: boolean;
  /** No member has reached the node for its detection time, and no failure of its connection says so. */
  readonly isLost?: boolean;
  /** The ids of the members that do not reach it. */
  readonly unreachedBy?: readonly number[] | undefined;
  /** Its owner is in maintenance, or has left while in maintenance. The node is managed all the same. */
  readonly isOwnerInMaintenance?: boolean;
}

export interface Ticket {
  readonly id: string;
  readonly granted: boolean;
  readonly standby: boolean;
  readonly lastGrantedEpochSeconds?: number | undefined;
  readonly element?: Element | undefined;
}

export interface Observation {
  readonly definitions: Definitions;
  readonly quorate: boolean;
  /** Services keep running without quorum, but no start or promotion would be executed. */
  readonly standstill: boolean;
  /** Fencing is enabled and there is a device or a watchdog. */
  readonly canFence: boolean;
  /** Sorted by name. */
  readonly nodes: readonly Node[];
  /** In configuration order, then orphans. */
  readonly services: readonly Service[];
  readonly instances: readonly Instance[];
  readonly links: ReadonlyMap<Node, Link>;
  /** The unclean nodes, by membership and failures. */
  readonly distrusted: ReadonlyMap<Node, Distrust>;
  /** Every failed operation that has not expired, for display. */
  readonly failures: readonly { readonly instance: Instance; readonly node: Node; readonly failure: Failure }[];
  readonly tickets: ReadonlyMap<string, Ticket>;
  /** When a failure or a lock expires, or a pending node times out. */
  readonly recheckAtEpochSeconds?: number | undefined;
  readonly problems: readonly PlanRemark[];
}
