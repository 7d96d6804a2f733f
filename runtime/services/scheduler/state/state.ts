// The scheduler's working state, built from a CIB and discarded after one run.
//
// Everything is reached by reference or by node index, never by name lookup, because a run touches each pair of resource and node several times. It is mutable
// on purpose: none of it leaves the run.
//
// These types refer to one another, so they share a file. Self-contained ones are in facts.ts, configured.ts and history-records.ts.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import type { ZoneOffset } from "../../../model/values/iso8601.ts";
import type { AssignmentLine, PlannedAction, Problem, Reason } from "../result.ts";
import type { GroupData, OperationConfig, PartOfConstraint, Ticket, TicketConstraint } from "./configured.ts";
import type {
  ActionMeta,
  CachedFlags,
  ExportedAttributes,
  NodeFacts,
  NodeTable,
  ResourceFacts,
  ScoreOptions,
} from "./facts.ts";
import type { Attributes } from "./graph-attributes.ts";
import type { HistoryOperation, ParameterChange } from "./history-records.ts";
import type { Needs, ProbeMode, Role, Variant } from "./kinds.ts";

export type * from "./configured.ts";
export type * from "./facts.ts";
export type * from "./history-records.ts";
export * from "./kinds.ts";

export interface Cluster {
  readonly cib: Element;
  readonly now: number;
  readonly zoneMinutes: ZoneOffset;
  readonly md5Hex: (text: string) => string;
  readonly secretsRemoved: boolean;
  readonly featureSet: string | undefined;
  readonly variants: readonly [Methods, Methods, Methods, Methods];
  readonly properties: Properties;
  readonly quorate: boolean;
  /** There is a fence device or a watchdog. */
  haveFencing: boolean;
  haveRemoteNodes: boolean;
  /** Something in <resources> has an id-ref. */
  readonly hasReferences: boolean;
  readonly unfencing: boolean;
  /** By index. */
  readonly nodes: Node[];
  /** In natural order of their names. */
  sortedNodes: Node[];
  readonly nodeByName: Map<string, Node>;
  readonly nodeById: Map<string, Node>;
  coordinator: Node | undefined;
  /** Top-level resources, highest priority first. */
  resources: Resource[];
  readonly resourcesById: Map<string, Resource[]>;
  readonly resourcesByHistoryId: Map<string, Resource[]>;
  nextSerial: number;
  /** Template or tag id -> ids of its resources. */
  readonly templates: Map<string, string[]>;
  readonly tags: Map<string, string[]>;
  readonly tickets: Map<string, Ticket>;
  readonly resolve: (element: Element) => Element | undefined;
  /** Called by a rule with the epoch second at which its result changes. */
  readonly changesAt: (epochSeconds: number) => void;
  /** Cache of the meta attributes' names in the graph; "" for those not exported. */
  readonly metaNames: Map<string, string>;
  /** Scratch space, reused for each action. */
  readonly graphAttributes: Attributes;
  readonly resourceDefaults: Element | undefined;
  readonly operationDefaults: Element | undefined;

  /** Newest last. */
  readonly actions: Action[];
  readonly singletons: Map<string, Action>;
  nextActionId: number;
  readonly orderings: Ordering[];
  /** Newest last. */
  readonly locations: Location[];
  readonly parameterChecks: ParameterCheck[];
  readonly stopNeeded: Resource[];
  readonly failed: FailedOperation[];
  recheckAt: number;
  /** `recheckAt` before the graph was built, which is the value that Pacemaker writes into it. */
  announcedRecheckAt: number;
  readonly problems: Problem[];
  /** Set if requested. Both are the same list, so that the lines stay in order. */
  readonly scores: AssignmentLine[] | undefined;
  readonly capacities: AssignmentLine[] | undefined;
  /** Set if an explanation was requested. */
  readonly explain: ReasonRecorder | undefined;
  /** Informational messages: those from unpacking are printed before the state, the others before the plan. */
  readonly notices: string[];
  graphed: Action[];
  summary: readonly PlannedAction[];
  /** The current recursion depth of `updateForOrderings`. */
  updateDepth: number;
  /** Counts changes to actions; cached flags are valid while it is unchanged. */
  actionChanges: number;
}

export interface Node extends NodeFacts {
  /** The connection, when this is a remote or guest node. */
  remote: Resource | undefined;
  readonly running: Resource[];
}

export interface CloneData {
  cloneMax: number;
  cloneNodeMax: number;
  promotedMax: number;
  promotedNodeMax: number;
  total: number;
  ordered: boolean;
  readonly template: Element;
  promotionScoresAdded: boolean;
  promotionConstrained: boolean;
  notify: Partial<Record<"start" | "stop" | "promote" | "demote", NotifyData>>;
}

export interface Replica {
  readonly offset: number;
  readonly address: string | undefined;
  readonly child: Resource | undefined;
  container: Resource;
  ip: Resource | undefined;
  remote: Resource | undefined;
  node: Node | undefined;
}

export interface BundleData {
  readonly replicasPerHost: number;
  readonly replicaCount: number;
  readonly child: Resource | undefined;
  readonly replicas: Replica[];
}

/** The pseudo-actions around one operation's notifications, and the data that they carry. */
export interface NotifyData {
  readonly operation: string;
  pre: Action | undefined;
  preDone: Action | undefined;
  post: Action | undefined;
  postDone: Action | undefined;
  keys: [string, string][];
  stop: NotifyEntry[];
  start: NotifyEntry[];
  demote: NotifyEntry[];
  promote: NotifyEntry[];
  active: NotifyEntry[];
  inactive: NotifyEntry[];
  promoted: NotifyEntry[];
  unpromoted: NotifyEntry[];
  allowed: NodeTable | undefined;
}

export interface NotifyEntry {
  readonly resource: Resource;
  readonly node: Node | undefined;
}

export interface Resource extends ResourceFacts {
  readonly cluster: Cluster;
  /** With `:N` for instances of clones. */
  readonly id: string;
  /** Id in the configuration, without the instance's number. */
  readonly configId: string;
  /** Order of creation. */
  readonly serial: number;
  readonly variant: Variant;
  readonly methods: Methods;
  /** Merged with its template. */
  readonly config: Element;
  readonly resourceClass: string | undefined;
  readonly provider: string | undefined;
  readonly type: string | undefined;
  readonly operations: readonly OperationConfig[];
  readonly operationMetas: OperationMeta[];
  readonly parent: Resource | undefined;
  children: Resource[];
  readonly meta: Map<string, string>;
  utilization: Map<string, string>;
  /** Parameters, where they do not depend on the node. */
  parameters: ReadonlyMap<string, string> | undefined;
  /** Parameters by node, where they do (rules). */
  parametersByNode: Map<Node | undefined, ReadonlyMap<string, string>> | undefined;

  activeNodes: Node[];
  assigned: Node | undefined;
  pendingNode: Node | undefined;
  partialMigrationSource: Node | undefined;
  partialMigrationTarget: Node | undefined;
  danglingMigrationSources: Node[];
  /** A live migration has failed half-way: it may run on both sides. */
  halfMigrated: boolean;
  lockNode: Node | undefined;
  launcher: Resource | undefined;
  launched: Resource[];

  /** Newest last. */
  actions: Action[];
  /** The same actions, by key and interval. */
  readonly actionLists: ActionList[];
  /** The shared ordering of its probes before its start. */
  probeOrdering: Ordering | undefined;
  thisWith: Colocation[];
  withThis: Colocation[];
  locations: Location[];
  tickets: TicketConstraint[];
  clone: CloneData | undefined;
  group: GroupData | undefined;
  bundle: BundleData | undefined;
}

/** The behaviour that differs by resource variant. Calling through the resource avoids import cycles. */
export interface Methods {
  assign(resource: Resource, prefer: Node | undefined, stopIfFail: boolean): Node | undefined;
  createActions(resource: Resource): void;
  createProbe(resource: Resource, node: Node): boolean;
  internalConstraints(resource: Resource): void;
  applyColocation(dependent: Resource, primary: Resource, colocation: Colocation, forDependent: boolean): number;
  colocated(resource: Resource, origin: Resource | undefined, list: Resource[]): Resource[];
  withThisColocations(resource: Resource, origin: Resource, list: Colocation[]): void;
  thisWithColocations(resource: Resource, origin: Resource, list: Colocation[]): void;
  addColocatedScores(
    source: Resource,
    target: Resource | undefined,
    nodes: NodeTable | undefined,
    colocation: Colocation | undefined,
    factor: number,
    options: ScoreOptions,
  ): NodeTable | undefined;
  applyLocation(resource: Resource, location: Location): void;
  actionFlags(action: Action, node: Node | undefined): number;
  updateOrdered(
    first: Action,
    then: Action,
    node: Node | undefined,
    flags: number,
    filter: number,
    type: number,
  ): number;
  addToGraph(resource: Resource): void;
  graphMeta(resource: Resource, attributes: Attributes): void;
  addUtilization(resource: Resource, origin: Resource, all: readonly Resource[], sum: Map<string, string>): void;
  shutdownLock(resource: Resource): void;
  /** True if any part is active, or with `all`, every part. */
  active(resource: Resource, all: boolean): boolean;
  state(resource: Resource, current: boolean): Role;
  activeNode(resource: Resource): ActiveNode;
  maxPerNode(resource: Resource): number;
}

/** The node where a resource counts as active, and the number of its active and clean nodes. */
export interface ActiveNode {
  readonly node: Node | undefined;
  readonly all: number;
  readonly clean: number;
}

/** An ordering between operations, applied once all actions exist. */
export interface Ordering {
  readonly firstResource: Resource | undefined;
  readonly firstKey: string | undefined;
  readonly firstAction: Action | undefined;
  /** Further, newer first actions with the same ordering. */
  alike: Action[] | undefined;
  readonly thenResource: Resource | undefined;
  readonly thenKey: string | undefined;
  readonly thenAction: Action | undefined;
  flags: number;
}

export interface Colocation {
  readonly id: string;
  readonly dependent: Resource;
  readonly primary: Resource;
  readonly score: number;
  readonly dependentRole: Role;
  readonly primaryRole: Role;
  readonly attribute: string;
  readonly influence: boolean;
  /** Configured, not implied by a group or bundle. */
  readonly explicit: boolean;
}

export interface Location {
  readonly id: string;
  readonly resource: Resource;
  readonly role: Role;
  readonly probe: ProbeMode;
  nodes: readonly { readonly node: Node; readonly score: number }[];
}

/** Meta attributes of an operation, complete with defaults. */
export interface OperationMeta {
  readonly name: string;
  readonly intervalMs: number;
  readonly config: OperationConfig | undefined;
  /** As in ActionKind. */
  readonly node: Node | undefined;
  readonly meta: ActionMeta;
}

/** The data shared by all actions of one operation of a resource, which keeps each action small. */
export interface ActionKind {
  readonly task: string;
  /** The node, where the configuration of the operation can differ from node to node (fence devices). */
  readonly node: Node | undefined;
  /** RESOURCE_KEY_INTERVAL. */
  readonly uuid: string;
  readonly operation: OperationConfig | undefined;
  readonly meta: ActionMeta;
  readonly needs: Needs;
  exported: ExportedAttributes[] | undefined;
}

/** The actions of a resource that have the same key and interval. */
export interface ActionList {
  readonly key: string;
  readonly intervalMs: number;
  /** Newest last. */
  readonly actions: Action[];
  readonly kinds: ActionKind[];
}

/** An ordering of two actions. It is a member of two linked lists, each newest first. */
export interface Relation {
  readonly first: Action;
  readonly then: Action;
  readonly originalFlags: number;
  /** The flags still in effect. */
  flags: number;
  graphed: boolean;
  /** The next relation in `then.before`. */
  readonly olderBefore: Relation | undefined;
  /** The next relation in `first.after`. */
  readonly olderAfter: Relation | undefined;
  /** Cache of the plain orderings from here on in `then.before`. */
  run: SequenceRun | undefined;
}

/** Consecutive plain orderings, which propagate no flags. */
export interface SequenceRun {
  /** The distinct nodes of the first actions, in list order. */
  readonly nodes: readonly (Node | undefined)[];
  /** The first relation after the run. */
  readonly next: Relation | undefined;
}

export interface Action {
  readonly id: number;
  readonly cluster: Cluster;
  readonly resource: Resource | undefined;
  readonly kind: ActionKind | undefined;
  /** The operation to execute; a cancellation keeps the key of what it cancels. */
  task: string;
  /** The part of the key between resource and interval, or the whole key where there is no resource. */
  readonly key: string;
  readonly intervalMs: number;
  cancelTask: string | undefined;
  node: Node | undefined;
  flags: number;
  needs: Needs;
  reason: string | undefined;
  /** Overrides the meta attributes of its kind; may be shared with other actions. */
  meta: Map<string, string> | undefined;
  /** The operation's own parameters. */
  extra: ReadonlyMap<string, string> | undefined;
  /** Incoming relations. */
  before: Relation | undefined;
  beforeCount: number;
  /** Outgoing relations. */
  after: Relation | undefined;
  afterCount: number;
  /** `before`, deduplicated and sorted by action id, for the graph. */
  inputs: readonly Relation[];
  /** For "one or more" orderings: how many first actions must be runnable, and how many are. */
  minimum: { readonly required: number; runnable: number } | undefined;
  cachedFlags: CachedFlags | undefined;
}

export interface FailedOperation {
  readonly resource: Resource;
  readonly node: Node;
  readonly key: string;
  readonly operation: HistoryOperation;
}

/** A parameter check that is deferred until a bundle's host is assigned. */
export interface ParameterCheck {
  readonly resource: Resource;
  readonly node: Node;
  readonly operation: HistoryOperation;
  readonly kind: "active" | "last-failure";
}

/** Records reasons. A stage reports each step right after it; all score changes since the previous report are attributed to that step. */
export interface ReasonRecorder {
  readonly actions: ActionRecorder;
  /** The constraint that a rule or set belongs to, and when its date rules next change. */
  partOf(id: string): PartOfConstraint | undefined;
  /** For reasons without a method of their own. */
  because(resource: Resource, code: string, text: string, about?: Partial<Reason>): void;
  location(location: Location): void;
  stickiness(resource: Resource): void;
  ticket(resource: Resource, constraint: TicketConstraint): void;
  /** A shutdown lock. */
  locked(resource: Resource, node: Node, until: number | undefined): void;
  failures(banned: Resource, failed: Resource): void;
  /** A hard failure, which a retry on that node cannot fix. */
  hardFailure(banned: Resource, failed: Resource): void;
  parametersChanged(resource: Resource, change: ParameterChange): void;
  /** Attributes the remaining score changes to resource-discovery or the resource's type. */
  discovery(resource: Resource): void;
  /** A colocation was applied to its dependent. */
  placedWith(dependent: Resource, colocation: Colocation): void;
  /** A dependent's preferences were added to its primary. */
  dependentScores(primary: Resource, colocation: Colocation): void;
  /** @param needed the utilization of the resource, alone or with its colocated resources */
  capacity(resource: Resource, needed: ReadonlyMap<string, string>): void;
  /** The best node was chosen. */
  chose(resource: Resource, nodes: readonly Node[], preferred: Node | undefined): void;
  /** The node was dictated, not chosen. */
  placed(resource: Resource, code: string, text: string): void;
  /** The resource must stop, by configuration or after a failure. */
  stopped(resource: Resource): void;
  /** An instance was restricted by its clone's scores and clone-node-max. */
  nodeMaxReached(instance: Resource, perNode: number): void;
  /** clone-max is reached. */
  cloneMaxReached(instance: Resource, total: number): void;
  /** An instance's scores were rolled back. */
  rollBack(instance: Resource): void;
  /** A dependent found no instance to be colocated with. */
  withoutPartner(dependent: Resource, colocation: Colocation): void;
  /** An interleaved instance found no partner on its node to be ordered after. */
  withoutInterleavePartner(instance: Resource, first: Action, then: Action): void;
  /** Promotion scores were added to the node scores. */
  promotionScores(instance: Resource): void;
  promotionLocation(instance: Resource, location: Location, node: Node, score: number): void;
  promotionColocation(instance: Resource, colocation: Colocation, before: number): void;
  promotionTicket(clone: Resource, constraint: TicketConstraint): void;
  promotion(instance: Resource, chosen: boolean, room: boolean, frozen: boolean): void;
}

/** Records the origin of orderings, and the effects of actions on each other. */
export interface ActionRecorder {
  /** Id of the constraint being unpacked. */
  readonly constraint: string | undefined;
  /** Attributes the following orderings to this constraint. */
  setConstraint(constraint: Element | undefined): void;
  ordered(ordering: Ordering): void;
  /** One action made another required or unrunnable. */
  follows(action: Action, effect: "needed" | "impossible", from: Action, constraint?: string): void;
}
