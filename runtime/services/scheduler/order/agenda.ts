// The steps and chores that can run, indexed by instance and operation for the ordering rules.

import { flatMap, groupBy, NONE } from "../../../kernel/objects.ts";
import type { Chore } from "../chores/chore.ts";
import type { Cluster } from "../compile/cluster.ts";
import type { Instance, Node } from "../observe/state.ts";
import type { NodeStep, RoleStep, Steps } from "../steps/step.ts";

export type InstanceChore = Extract<Chore, { readonly instance: Instance }>;

/** By `Instance.index`. */
type ByInstance<Item> = readonly (readonly Item[] | undefined)[];

function index<Item extends RoleStep | InstanceChore, Key>(
  { instances }: Cluster,
  tasks: readonly Item[],
  keyOf: (task: Item) => Key,
): Map<Key, ByInstance<Item>> {
  const tables = new Map<Key, (Item[] | undefined)[]>();
  for (const task of tasks) {
    const key = keyOf(task);
    let table = tables.get(key);
    if (table === undefined) {
      table = instances.map(() => undefined);
      tables.set(key, table);
    }
    const list = table[task.instance.index];
    if (list === undefined) table[task.instance.index] = [task];
    else list.push(task);
  }
  return tables;
}

export class Agenda {
  readonly cluster: Cluster;
  readonly roleSteps: readonly RoleStep[];
  readonly nodeSteps: readonly NodeStep[];
  readonly chores: readonly InstanceChore[];
  readonly #paths: Steps["paths"];
  readonly #steps: ReadonlyMap<Instance, readonly RoleStep[]>;
  readonly #stepsByOperation: ReadonlyMap<RoleStep["operation"], ByInstance<RoleStep>>;
  readonly #choresByKind: ReadonlyMap<Chore["kind"], ByInstance<InstanceChore>>;

  constructor(cluster: Cluster, steps: Steps, chores: readonly Chore[]) {
    this.cluster = cluster;
    this.#paths = steps.paths;
    this.roleSteps = flatMap(steps.paths, (path) => path.steps).filter((step) => step.blocked === undefined);
    this.nodeSteps = steps.nodeSteps.filter((step) => step.blocked === undefined);
    this.chores = chores.filter((chore) => "instance" in chore);

    this.#steps = groupBy(this.roleSteps, (step) => step.instance);
    this.#stepsByOperation = index(cluster, this.roleSteps, (step) => step.operation);
    this.#choresByKind = index(cluster, this.chores, (chore) => chore.kind);
  }

  /** The instances that have steps. */
  changing(): Iterable<Instance> {
    return this.#steps.keys();
  }

  isBlocked(instance: Instance, operation: RoleStep["operation"]): boolean {
    const steps = this.#paths[instance.index]?.steps ?? NONE;
    return steps.some((step) => step.operation === operation && step.blocked !== undefined);
  }

  stepsOf(instance: Instance, operation?: RoleStep["operation"]): readonly RoleStep[] {
    if (operation === undefined) return this.#steps.get(instance) ?? NONE;
    return this.#stepsByOperation.get(operation)?.[instance.index] ?? NONE;
  }

  choresOf(instance: Instance, kind: Chore["kind"]): readonly InstanceChore[] {
    return this.#choresByKind.get(kind)?.[instance.index] ?? NONE;
  }

  /** In the order of their nodes. */
  nodeStepsOf(operation: NodeStep["operation"]): readonly NodeStep[] {
    return this.nodeSteps
      .filter((step) => step.operation === operation)
      .sort((left, right) => left.node.index - right.node.index);
  }

  byNode(operation: NodeStep["operation"]): ReadonlyMap<Node, NodeStep> {
    return new Map(this.nodeStepsOf(operation).map((step) => [step.node, step]));
  }
}
