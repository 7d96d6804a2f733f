// The scheduler's working state: what one run knows and decides. Made from a CIB, thrown away with the plan.
//
// Everything is reached by reference or by a small integer (a node's index), never by searching for a name, because a
// run touches each pair of resource and node several times. Mutable on purpose: nothing of it leaves the run.
//
// Cluster, nodes, resources, actions and what binds them know one another, so they stand in one file. What is a plain value stands
// in facts.ts, configured.ts and history-records.ts.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import type { ZoneOffset } from "../../../model/values/iso8601.ts";
import type { AssignmentLine, PlannedAction, Problem, Reason } from "../result.ts";
import type { GroupData, OperationConfig, PartOfConstraint, Ticket, TicketConstraint } from "./configured.ts";
import type {
  ActionMeta,
  ExportedAttributes,
  NodeFacts,
  NodeTable,
  ResourceFacts,
  ScoreOptions,
  WholeFlags,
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
  /** There is something that could fence. */
  haveFencing: boolean;
  haveRemoteNodes: boolean;
  /** Something in <resources> borrows by id-ref. */
  readonly hasReferences: boolean;
  readonly unfencing: boolean;
  /** By index. */
  readonly nodes: Node[];
  /** By name; numbers in names as numbers. */
  sortedNodes: Node[];
  readonly nodeByName: Map<string, Node>;
  readonly nodeById: Map<string, Node>;
  coordinator: Node | undefined;
  /** Top resources, highest priority first. */
  resources: Resource[];
  readonly resourcesById: Map<string, Resource[]>;
  readonly resourcesByHistoryId: Map<string, Resource[]>;
  nextSerial: number;
  /** Template or tag id -> ids of what refers to it. */
  readonly templates: Map<string, string[]>;
  readonly tags: Map<string, string[]>;
  readonly tickets: Map<string, Ticket>;
  readonly resolve: (element: Element) => Element | undefined;
  /** A rule says at what second (since the epoch) it will hold or no longer hold. */
  readonly changesAt: (epochSeconds: number) => void;
  /** Names of meta attributes as the graph has them; "" for those that it does not have. */
  readonly metaNames: Map<string, string>;
  /** Where those of one action are collected, one after the other. */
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
  /** The same as it was known before the graph was made: what Pacemaker writes into the graph. */
  announcedRecheckAt: number;
  readonly problems: Problem[];
  /** For scores and for capacities, where they are asked for: the same list, so that the lines stand in order. */
  readonly scores: AssignmentLine[] | undefined;
  readonly capacities: AssignmentLine[] | undefined;
  /** Takes note of reasons, for those who ask for them. */
  readonly explain: ReasonRecorder | undefined;
  /** Remarks for people who watch: those of reading go before the state, those of planning before the plan. */
  readonly notices: string[];
  graphed: Action[];
  summary: readonly PlannedAction[];
  /** How deep news of changed actions travels at the moment. */
  updateDepth: number;
  /** Counts changes of actions: what was found out about actions holds while this number stays. */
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

/** One replica of a bundle. */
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

/** Pseudo actions around the notifications of one kind, and what the notifications carry. */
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
  /** With what its template says. */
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
  /** The same by key and interval. */
  readonly actionLists: ActionList[];
  /** Orders of its probes before its start, where one note holds them all. */
  probeOrdering: Ordering | undefined;
  thisWith: Colocation[];
  withThis: Colocation[];
  locations: Location[];
  tickets: TicketConstraint[];
  clone: CloneData | undefined;
  group: GroupData | undefined;
  bundle: BundleData | undefined;
}

/** What the four kinds of resources do differently. Called through the resource, so that the files need not know each other. */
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
  /** Something of it runs (or with `all`, all of it). */
  active(resource: Resource, all: boolean): boolean;
  state(resource: Resource, current: boolean): Role;
  activeNode(resource: Resource): ActiveNode;
  maxPerNode(resource: Resource): number;
}

/** The node where a resource counts as active, and on how many it is. */
export interface ActiveNode {
  readonly node: Node | undefined;
  readonly all: number;
  readonly clean: number;
}

/** An order between operations, to be applied when all actions are known. */
export interface Ordering {
  readonly firstResource: Resource | undefined;
  readonly firstKey: string | undefined;
  readonly firstAction: Action | undefined;
  /** Further actions, newer than the first one, of which the same was said right after. */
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
  /** Written in the configuration, not made by a group or bundle. */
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

/** What all actions of one operation of a resource have in common, made once, so that each of them costs little. */
export interface ActionKind {
  readonly task: string;
  /** The node, where the configuration of the operation can differ from node to node (fence devices). */
  readonly node: Node | undefined;
  /** RESOURCE_KEY_INTERVAL. */
  readonly uuid: string;
  readonly operation: OperationConfig | undefined;
  /** What the configuration comes to. */
  readonly meta: ActionMeta;
  readonly needs: Needs;
  /** Parameters and meta attributes as the graph has them, by what an action adds of its own. */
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

/** An order of two actions: one record in the lists of both. The lists are chained, the newest order first. */
export interface Relation {
  readonly first: Action;
  readonly then: Action;
  /** The order as it was made. */
  readonly made: number;
  /** What is left of it. */
  flags: number;
  graphed: boolean;
  /** The next older order in `then.before`. */
  readonly olderBefore: Relation | undefined;
  /** The next older order in `first.after`. */
  readonly olderAfter: Relation | undefined;
  /** What follows in `then.before` from here on that matters for the sequence alone, once that was looked at. */
  run: SequenceRun | undefined;
}

/** Orders that stand one behind the other and of which nothing follows but the sequence. */
export interface SequenceRun {
  /** The nodes of the earlier actions, each once, in the order in which they are met. */
  readonly nodes: readonly (Node | undefined)[];
  /** The next older order that is of another kind. */
  readonly next: Relation | undefined;
}

export interface Action {
  readonly id: number;
  readonly cluster: Cluster;
  readonly resource: Resource | undefined;
  readonly kind: ActionKind | undefined;
  /** What is done; a cancellation keeps the key of what it cancels. */
  task: string;
  /** The part of the key between resource and interval, or the whole key where there is no resource. */
  readonly key: string;
  readonly intervalMs: number;
  cancelTask: string | undefined;
  node: Node | undefined;
  flags: number;
  needs: Needs;
  reason: string | undefined;
  /** This action's own, stronger than those of its kind; may be shared with other actions. */
  meta: Map<string, string> | undefined;
  /** Parameters of its operation alone. */
  extra: ReadonlyMap<string, string> | undefined;
  /** Orders in which this action is the later one, and how many. */
  before: Relation | undefined;
  beforeCount: number;
  /** Orders in which this action is the earlier one, and how many. */
  after: Relation | undefined;
  afterCount: number;
  /** All of `before` by the number of the earlier action, each of these once; made for the graph. */
  inputs: readonly Relation[];
  /** How many earlier actions must be possible, and how many are, where not all must be. */
  minimum: { readonly required: number; runnable: number } | undefined;
  /** What was found out of the parts that this action stands for, which takes long. */
  wholeFlags: WholeFlags | undefined;
}

/** A result that people should see (a failure). */
export interface FailedOperation {
  readonly resource: Resource;
  readonly node: Node;
  readonly key: string;
  readonly operation: HistoryOperation;
}

/** A check of parameters that has to wait until a bundle's host is known. */
export interface ParameterCheck {
  readonly resource: Resource;
  readonly node: Node;
  readonly operation: HistoryOperation;
  readonly kind: "active" | "last-failure";
}

/**
 * Who takes note of reasons. A stage says what it did, right after it; whatever differs in the scores since the last note is put
 * down to that.
 */
export interface ReasonRecorder {
  readonly actions: ActionRecorder;
  /** The constraint that a rule or set belongs to, and when its dates change what it says. */
  partOf(id: string): PartOfConstraint | undefined;
  /** For what has no method of its own. */
  because(resource: Resource, code: string, text: string, about?: Partial<Reason>): void;
  location(location: Location): void;
  stickiness(resource: Resource): void;
  ticket(resource: Resource, constraint: TicketConstraint): void;
  /** It waits for the node that it ran on. */
  locked(resource: Resource, node: Node, until: number | undefined): void;
  failures(banned: Resource, failed: Resource): void;
  /** A result that cannot become better by trying again there. */
  hopeless(banned: Resource, failed: Resource): void;
  parametersChanged(resource: Resource, change: ParameterChange): void;
  /** What else is in the scores before a place is sought came with the resource itself. */
  discovery(resource: Resource): void;
  /** The dependent of a colocation looks at its primary. */
  placedWith(dependent: Resource, colocation: Colocation): void;
  /** The primary of a colocation hears the wishes of its dependent. */
  wanted(primary: Resource, colocation: Colocation): void;
  /** @param needed what it and those that go with it use up, or it alone */
  capacity(resource: Resource, needed: ReadonlyMap<string, string>): void;
  /** The best of the nodes was taken. */
  chose(resource: Resource, nodes: readonly Node[], preferred: Node | undefined): void;
  /** A place that was not searched for. */
  placed(resource: Resource, code: string, text: string): void;
  /** It is not to run: because somebody said so, or because of what happened to it. */
  stopped(resource: Resource): void;
  /** The clone's own table and room bound its instances. */
  noRoom(instance: Resource, perNode: number): void;
  /** All instances that the clone may have are placed. */
  tooMany(instance: Resource, total: number): void;
  /** The scores of an instance were put back to what they were. */
  takeBack(instance: Resource): void;
  /** A dependent that finds no instance to be with. */
  withoutPartner(dependent: Resource, colocation: Colocation): void;
  /** An interleaved instance that finds none of what it is ordered after beside it. */
  alone(instance: Resource, first: Action, then: Action): void;
  /** What agents say of being promoted, as a wish for nodes. */
  promotionScores(instance: Resource): void;
  promotionLocation(instance: Resource, location: Location, node: Node, score: number): void;
  promotionColocation(instance: Resource, colocation: Colocation, before: number): void;
  promotionTicket(clone: Resource, constraint: TicketConstraint): void;
  /** Whether an instance is promoted. */
  promotion(instance: Resource, chosen: boolean, room: boolean, frozen: boolean): void;
}

/** The same for orders, and for what follows from one action for another. */
export interface ActionRecorder {
  /** Id of the constraint that is being read. */
  readonly constraint: string | undefined;
  /** Orders that are made from here on come from this constraint. */
  reads(constraint: Element | undefined): void;
  /** An order was made. */
  ordered(ordering: Ordering): void;
  /** One action made another necessary, or impossible. */
  follows(action: Action, effect: "needed" | "impossible", from: Action, constraint?: string): void;
}
