// The result of placement: each instance's node and role, with the terms that decided them.

import type { CarrierState } from "../../../model/records/carrier.ts";
import type { BoundService } from "../../../model/records/data-bindings.ts";
import type { FencingLoss } from "../../../model/records/unfenceable.ts";
import type { Colocation, Location, TicketDependency } from "../compile/cluster.ts";
import type { Role } from "../define/definitions.ts";
import type { Blindness, Fact, Instance, Node, Service } from "../observe/state.ts";
import type { PlanRemark } from "../result.ts";
import type { Scores } from "./scores.ts";

/** The replica whose state keeps a bundle's content off every node. `guest` is absent if the container has no node. */
interface Replica {
  readonly container: Instance;
  readonly guest: Node | undefined;
}

/** Why a node runs nothing. `host-stopped`: a guest node whose host or connection has no node. */
export type Unavailability = "offline" | "pending" | "unclean" | "leaving" | "standby" | "maintenance" | "host-stopped";

/** A step that an earlier round of planning has found blocked. */
export interface Hold {
  readonly operation: string;
  readonly instance: Instance;
  readonly node: Node;
  /** It would be blocked on any other node too. */
  readonly isEverywhere: boolean;
}

/** The holds of each instance, in the order in which they were found. */
export type Holds<Step = Hold> = ReadonlyMap<Instance, readonly Step[]>;

/** What makes one instance follow another. */
export type Attachment =
  | { readonly kind: "colocation"; readonly colocation: Colocation }
  /** `primary` is the previous member of its group, or the machine or container that it belongs to. */
  | { readonly kind: "group" | "host"; readonly primary: Instance };

/** The reason for a term or a decision. It refers to the data, and explain/ words it. */
export type Source =
  | Attachment
  | { readonly kind: "location"; readonly location: Location }
  /** The preferences of a resource that follows this one, directly or through others; `attachment` is the last link. */
  | { readonly kind: "dependent"; readonly dependent: Instance | Service; readonly attachment: Attachment }
  | {
      readonly kind: "stickiness" | "rollout" | "target-role" | "removed" | "frozen" | Blindness;
      readonly instance: Instance;
    }
  /** It is active on several nodes, and multiple-active is stop_only. */
  | { readonly kind: "multiple-active"; readonly instance: Instance }
  /** The fail count has reached migration-threshold; the failure excludes the node; its recovery is to stay stopped. */
  | { readonly kind: "failures" | "excluding-failure" | "recovery"; readonly instance: Instance; readonly fact: Fact }
  /** Aversions: `count` failures in a row, the state of a virtual IP's link, and a node that cannot be fenced. */
  | { readonly kind: "crash-loop"; readonly instance: Instance; readonly fact: Fact; readonly count: number }
  | { readonly kind: "carrier"; readonly instance: Instance; readonly state: CarrierState }
  | { readonly kind: "unfenceable"; readonly loss: FencingLoss }
  | { readonly kind: "shutdown-lock"; readonly instance: Instance; readonly fact: Fact }
  | { readonly kind: "fence-loop"; readonly instance: Instance; readonly node: Node }
  /** The node lacks the data of this service, which is the instance or a later member of its group. */
  | { readonly kind: "local-data"; readonly binding: BoundService }
  | { readonly kind: "ticket"; readonly dependency: TicketDependency }
  | { readonly kind: "unavailable"; readonly state: Unavailability; readonly replica?: Replica }
  /** The node of a connection has asked to leave, or has been off since. */
  | { readonly kind: "remote-leaving"; readonly remote: Node }
  /** The member does not reach the node of a connection. */
  | { readonly kind: "unreached"; readonly remote: Node }
  /** No location names the node, in an opt-in cluster or with resource-discovery=exclusive. */
  | { readonly kind: "opt-in" | "exclusive-discovery" }
  | { readonly kind: "health" | "base-score" | "stop-all" | "no-quorum" }
  /** Fence devices, connections and guests' machines need a member, and a bundle's nodes run only their content. */
  | { readonly kind: "members-only" | "bundle-node" }
  /** It starts before a guest's machine, or in its group. */
  | { readonly kind: "outside-guest"; readonly machine: Instance }
  /** The clone or bundle as a whole has a negative score here, by terms that its instances share. */
  | { readonly kind: "negative-for-all"; readonly service: Service }
  /** The step cannot run, so the instance keeps its node or role, or is not given a new one. */
  | { readonly kind: "blocked"; readonly step: Hold }
  /** The scores ask for another placement, which the next plans would overturn. */
  | { readonly kind: "rest" }
  /** A colocation among its members has split the group, and they stay where they are. */
  | { readonly kind: "split-group" }
  /** The node lacks free capacity for these instances, which must run together. */
  | { readonly kind: "capacity"; readonly instances: readonly Instance[] }
  /** The node has its share of instances: clone-node-max, replicas-per-host or promoted-node-max. */
  | { readonly kind: "per-node-limit" | "promoted-per-node-limit" | "promoted-max"; readonly service: Service }
  /** A group is promoted only if all its members run. */
  | { readonly kind: "member-stopped"; readonly instance: Instance }
  /** The agent's promotion score, the node attribute master-NAME. Without one, an instance is not promoted. */
  | { readonly kind: "promotion-score" | "no-promotion-score"; readonly instance: Instance }
  /** The terms decided: one node has the best score, or every node has a negative one. */
  | { readonly kind: "best-score" | "no-node" }
  /** `rival` has the same score, and lost by this rule. */
  | { readonly kind: "tie"; readonly rule: TieRule; readonly rival: Node };

export type TieRule = "current" | "capacity" | "load" | "name";

/** One contribution to the scores of the nodes, with its source. Instances share terms. */
export interface Term {
  /** 0 where the term says nothing. */
  readonly scores: Scores;
  readonly why: Source;
}

/** A term that a hold or an aversion adds to the fixed ones. One for the promotion belongs to the lead of a row. */
export interface Limit {
  readonly instance: Instance;
  readonly isForPromotion: boolean;
  readonly term: Term;
}

/** How an instance that has a node has fared in the choice of the promoted ones. Only that node's scores count. */
export interface Promotion {
  readonly terms: readonly Term[];
  /** The score by which it was ranked. */
  readonly score: number;
  /** Why it is or is not chosen. */
  readonly why: Source;
}

/** The decision about one instance. */
export interface Assignment {
  /** Absent if it is to run nowhere. A frozen instance keeps its node. */
  readonly node?: Node | undefined;
  /** Stopped if there is no node. */
  readonly role: Role;
  /** Advisory terms that would have left it without a node are omitted. */
  readonly terms: readonly Term[];
  /** The sum of the terms. A negative sum excludes the node. */
  readonly scores: Scores;
  /** The tie-break that chose the node, or what left it without one. */
  readonly why: Source;
  readonly promotion?: Promotion | undefined;
  /** For a connection that is free to move: the members that could run it. */
  readonly possibleOwners?: readonly Node[];
}

export interface Placement {
  /** By `Instance.index`. */
  readonly assignments: readonly Assignment[];
  /** The instances in the order in which they were decided. */
  readonly sequence: readonly Instance[];
  /** The primaries that are demoted because the link to their clients is down. */
  readonly cutOff: readonly Instance[];
  readonly problems: readonly PlanRemark[];
}
