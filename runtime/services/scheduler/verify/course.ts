// The course of a plan: where each resource is active before and after it, and the operations in between. The checks
// work on this. It is read from the real actions alone, so a step that the planner marks as implied counts for nothing.

import { append, flat } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import type { GraphAction } from "../../transition.ts";
import type { Cluster, Subject } from "../compile/cluster.ts";
import type { Primitive, Role } from "../define/definitions.ts";
import type { Instance, Node, Service } from "../observe/state.ts";
import type { Reachability } from "./precedence.ts";

/** What executors know by one id: an instance, or all the interchangeable copies of an anonymous clone. */
export interface Unit {
  readonly id: string;
  readonly primitive: Primitive;
  readonly service: Service;
  readonly instances: Instance[];
  /** Where it may be active before the plan, and after it. */
  readonly before: Map<Node, Role>;
  readonly after: Map<Node, Role>;
  /** In an order in which they can run. */
  readonly changes: Change[];
  readonly probes: Pick<Change, "id" | "node">[];
}

/** A real operation that changes a unit's role on a node, or reloads it. */
export interface Change {
  /** The action's id. */
  readonly id: number;
  readonly operation: string;
  readonly unit: Unit;
  readonly node: Node;
}

/** The result of a check. It objects only to an operation of the plan, never to the state that the plan finds. */
export interface Objection {
  readonly change: Change;
  /** Completes "because ...". */
  readonly text: string;
}

const CHANGING: ReadonlySet<string> = new Set([
  "start",
  "stop",
  "promote",
  "demote",
  "migrate_to",
  "migrate_from",
  "reload-agent",
]);

export function isFence({ kind, operation, attributes }: GraphAction): boolean {
  return kind === "cluster" && operation === "stonith" && attributes["CRM_meta_stonith_action"] !== "on";
}

export function changesRole({ kind, operation }: GraphAction): boolean {
  return kind === "resource" && CHANGING.has(operation);
}

export function isArrival({ operation }: Change): boolean {
  return operation === "start" || operation === "migrate_from";
}

export class Course {
  readonly cluster: Cluster;
  readonly precedence: Reachability;
  /** The operations that change a role, in an order in which they can run. */
  readonly changes: Change[] = [];
  readonly #units = new Map<string, Unit>();
  readonly #unitOf: Unit[] = [];
  readonly #unitsBySubject = new Map<Subject, Unit[]>();
  readonly #nodes: ReadonlyMap<string | undefined, Node>;
  /** The ids of the fences of each node. */
  readonly #fences = new Map<Node, number[]>();

  constructor(cluster: Cluster, precedence: Reachability) {
    this.cluster = cluster;
    this.precedence = precedence;
    for (const instance of cluster.instances) this.#add(instance);

    this.#nodes = new Map(cluster.nodes.map((node) => [node.name, node]));
    for (const { action } of precedence.runnable) this.#read(action);
    for (const { action } of precedence.stuck) this.#read(action);
    for (const unit of this.#units.values()) this.#play(unit);
  }

  #add(instance: Instance): void {
    const { primitive, service, active } = instance;
    const id = service.pool?.unique === false ? primitive.id : instance.id;
    const unit: Unit = this.#units.get(id) ?? {
      id,
      primitive,
      service,
      instances: [],
      before: new Map(),
      after: new Map(),
      changes: [],
      probes: [],
    };
    this.#units.set(id, unit);
    this.#unitOf[instance.index] = unit;

    unit.instances.push(instance);
    for (const { node, role } of active) if (unit.before.get(node) !== "Promoted") unit.before.set(node, role);
  }

  #read(action: GraphAction): void {
    const { id, operation, primitive, attributes } = action;
    const node = this.#nodes.get(action.node);
    if (node === undefined) return;
    if (isFence(action)) append(this.#fences, node, id);

    const unit = primitive && (this.#units.get(primitive.id) ?? this.#units.get(baseId(primitive.id)));
    if (unit === undefined) return;
    if (operation === "monitor" && (attributes["CRM_meta_interval"] ?? "0") === "0") unit.probes.push({ id, node });
    if (!changesRole(action)) return;

    const change = { id, operation, unit, node };
    unit.changes.push(change);
    this.changes.push(change);
  }

  /** Computes a unit's `after` from its `before`, the fences and its changes. */
  #play({ before, after, changes }: Unit): void {
    for (const [node, role] of before) if (!this.#isDown(node, () => true)) after.set(node, role);
    for (const change of changes) {
      const { operation, node } = change;
      if (operation === "stop") after.delete(node);
      else if (operation === "promote") after.set(node, "Promoted");
      else if (operation === "demote" || isArrival(change)) after.set(node, "Started");
    }
  }

  unitsOf(instances: readonly Instance[]): Unit[] {
    return [...new Set(instances.map(({ index }) => this.#unitOf[index]))].filter((unit) => unit !== undefined);
  }

  /**
   * The units that a constraint's subject covers. Of a bundle, these are the content if the constraint `concernsRole`
   * (is about promotion), and otherwise the containers.
   */
  unitsIn(subject: Subject, concernsRole: boolean): readonly Unit[] {
    const units = this.#unitsBySubject.get(subject) ?? this.unitsOf(flat(subject.rows));
    this.#unitsBySubject.set(subject, units);
    if (subject.service.definition.kind !== "bundle") return units;
    return units.filter(({ primitive }) => primitive.implicit === (concernsRole ? undefined : "container"));
  }

  /** True if the node is certainly off, with all that ran there, when the change begins. */
  isDownBefore(node: Node, change: Change): boolean {
    return this.#isDown(node, (id) => this.precedence.precedes(id, change.id));
  }

  /**
   * True if the unit's copy on the node has certainly ended when the change begins: by one of the operations, or with
   * its node.
   */
  hasEndedBefore(unit: Unit, node: Node, change: Change, operations: readonly string[] = ["stop"]): boolean {
    const ends = (other: Change) =>
      other.node === node && operations.includes(other.operation) && this.precedence.precedes(other.id, change.id);
    return unit.changes.some(ends) || this.isDownBefore(node, change);
  }

  /**
   * Whether an action that `counts` takes the node down: its fence or, for a guest, the end of its machine or
   * container.
   */
  #isDown(node: Node, counts: (id: number) => boolean, depth = 0): boolean {
    if (this.#fences.get(node)?.some(counts) === true) return true;

    const host = this.cluster.links.get(node)?.host;
    const unit = host && this.#unitOf[host.index];
    if (unit === undefined || depth > this.cluster.links.size) return false;
    if (unit.changes.some(({ operation }) => operation === "migrate_from")) return false;
    return [...unit.before.keys()].every(
      (machine) =>
        unit.changes.some(({ id, operation, node }) => operation === "stop" && node === machine && counts(id)) ||
        this.#isDown(machine, counts, depth + 1),
    );
  }
}
