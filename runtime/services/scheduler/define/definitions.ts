// Resources as configured, with templates, defaults and inheritance resolved. Nothing here depends on the status
// section.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Pool } from "../../../model/cib/pools.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import type { RuleInput } from "../../../model/values/rule.ts";
import type { PlacedRole, PlanRemark, ScheduleOptions } from "../result.ts";

export type Role = PlacedRole;
export type Values = ReadonlyMap<string, string>;

export interface Agent {
  readonly class: string;
  readonly provider?: string | undefined;
  readonly type: string;
}

/** The meta attributes that the scheduler interprets, with their defaults. */
export interface Settings {
  /** False for is-managed=false, and in maintenance. */
  readonly managed: boolean;
  /** The resource or the cluster is in maintenance. */
  readonly maintenance: boolean;
  /** The highest role that target-role permits; absent if it sets no limit. */
  readonly roleLimit?: "Stopped" | "Unpromoted" | undefined;
  readonly priority: number;
  readonly stickiness: number;
  /** INFINITY if there is none. */
  readonly migrationThreshold: number;
  /** It leaves a node on which it keeps crashing. True only if no migration-threshold is set, not even INFINITY. */
  readonly avoidsCrashLoops: boolean;
  /** It avoids a node whose network link has no carrier (follow-carrier). */
  readonly followsCarrier: boolean;
  /** 0: failures never expire. */
  readonly failureTimeoutMs: number;
  readonly multipleActive: "stop_start" | "stop_only" | "block" | "stop_unexpected";
  readonly requires: "nothing" | "quorum" | "fencing" | "unfencing";
  readonly allowMigrate: boolean;
  readonly critical: boolean;
  readonly allowUnhealthyNodes: boolean;
}

export type OnFail = "ignore" | "block" | "stop" | "demote" | "restart" | "fence" | "standby" | "restart-container";

/** An operation with its defaults applied. */
export interface Operation {
  readonly name: string;
  readonly intervalMs: number;
  readonly role?: Role | undefined;
  readonly timeoutMs: number;
  readonly onFail: OnFail;
  readonly enabled: boolean;
  /**
   * Its meta attributes, which agents receive as CRM_meta_NAME. timeout, interval and start-delay are in milliseconds.
   */
  readonly meta: Values;
  /** Before its first run, by start-delay or interval-origin. */
  readonly startDelayMs: number;
  /** Absent for an operation that is not configured. */
  readonly element?: Element | undefined;
}

/** A cached digest of a primitive's parameters. */
export interface Digest {
  /** Covered only for a recurring operation. */
  readonly timeoutMs: number | undefined;
  /** The list of the parameters that it covers; absent for all. */
  readonly names: string | undefined;
  readonly value: string;
}

interface Common {
  readonly id: string;
  /** For an implicit resource, a synthesized element. */
  readonly element: Element;
  /** Effective meta attributes, inherited ones included. */
  readonly meta: Values;
  readonly settings: Settings;
}

/** All instances of a cloned primitive share one definition. */
export interface Primitive extends Common {
  readonly kind: "primitive";
  readonly agent: Agent;
  /** The enclosing definitions' elements, innermost first. */
  readonly ancestors: readonly Element[];
  /** Its parameters where no rule about a node holds. Use `parametersOf`. */
  readonly parameters: Values;
  readonly hasParameterRules: boolean;
  /** For a bundle's container: the changes to `parameters` with which it may go on running. */
  readonly tolerated?: (() => Iterable<Values>) | undefined;
  /** The digests of `parameters`, filled on demand. Most entries of its history, on all nodes, share one. */
  readonly digests: Digest[];
  /** The configured operations, disabled ones included, without a node's rules. */
  readonly operations: readonly Operation[];
  readonly utilization: ReadonlyMap<string, number>;
  readonly isFenceDevice: boolean;
  /** It is a fence device with provides=unfencing. */
  readonly unfences: boolean;
  /** Set for a connection resource: the name of the remote or guest node that it connects to. */
  readonly connectsTo?: string | undefined;
  /** For a remote node's connection: its reconnect_interval, which is also its failure timeout. Otherwise 0. */
  readonly reconnectMs: number;
  /**
   * Id of the primitive in which it runs: a guest's machine, a bundle's container, or the `container` meta attribute.
   */
  readonly hostedBy?: string | undefined;
  /** Set for the resources that a bundle or remote-node implies. */
  readonly implicit?: "address" | "container" | "connection" | undefined;
}

export interface Group extends Common {
  readonly kind: "group";
  readonly members: readonly Primitive[];
  readonly ordered: boolean;
  readonly colocated: boolean;
}

export interface Clone extends Common {
  readonly kind: "clone";
  readonly content: Primitive | Group;
  readonly pool: Pool;
}

export interface Replica {
  /** Its IP address, which the content receives as pcmk_external_ip. */
  readonly ip?: string | undefined;
  readonly address?: Primitive | undefined;
  readonly container: Primitive;
  /** Present if the bundle has a primitive. */
  readonly connection?: Primitive | undefined;
}

export interface Bundle extends Common {
  readonly kind: "bundle";
  readonly replicas: readonly Replica[];
  /** Runs on each replica's guest node. */
  readonly content?: Primitive | undefined;
  readonly pool: Pool;
}

export type Definition = Primitive | Group | Clone | Bundle;

export interface ReadOptions extends ScheduleOptions {
  /** For display, never for a plan: no session is inferred where the status records none. */
  readonly asRecorded?: boolean;
}

/** What applies to every resource. */
export interface Environment {
  readonly options: ReadOptions;
  readonly nowEpochSeconds: number;
  readonly properties: Properties;
  /** The <configuration>, upgraded to the newest schema. */
  readonly configuration: Element;
  /** For rules and attribute sets: the time and the resolver. */
  readonly ruleInput: RuleInput;
  /** Fencing is enabled, and some resource provides or requires unfencing. */
  readonly usesUnfencing: boolean;
  readonly shared: Shared;
}

/** What the resources of one configuration have in common, filled on demand. */
export interface Shared {
  /**
   * The operations that are not configured, by name and borrowed timeout. Absent if their defaults may differ by agent.
   */
  readonly operations: Map<string, Operation> | undefined;
  /** The `digests` of the primitives without parameters. */
  readonly digests: Digest[];
}

export interface Definitions extends Environment {
  /** With the upgraded configuration. */
  readonly cib: Element;
  /** When a date rule of a property, resource or operation next changes its result. */
  readonly changesAtEpochSeconds?: number | undefined;
  /** The top-level resources in configuration order, with the implicit connections of guest nodes. */
  readonly resources: readonly Definition[];
  /** The primitives within them. */
  readonly primitives: readonly Primitive[];
  readonly problems: readonly PlanRemark[];
}

/** What rules need to know of a node. Observed nodes satisfy it. */
export interface NodeValues {
  readonly name: string;
  readonly attributes: Values;
}
