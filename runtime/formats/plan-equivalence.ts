// Compares two plans by what agents and machines would experience. Pseudo-actions, priorities and the numbers of
// anonymous instances do not count.

import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { idOf } from "../model/cib/elements.ts";

/** Operations are written "OPERATION RESOURCE on NODE"; missing and extra ones are followed by their attributes. */
export interface PlanDifferences {
  readonly missing: readonly string[];
  readonly extra: readonly string[];
  /** The reference has one operation wait for another, directly or not, and the plan does not. */
  readonly unordered: readonly string[];
  readonly deadlock: readonly string[];
  /**
   * The plan's additional waits, if they make its longest chain of operations longer. They do not affect equivalence.
   */
  readonly slower: readonly string[];
}

export interface PlanStep {
  readonly action: Element;
  /** The ids of the actions that it waits for. */
  readonly inputs: readonly string[];
}

export interface PlanOperation {
  readonly name: string;
  /** Empty for an operation on a node, such as fencing. */
  readonly resource: string;
  readonly node: string;
  /** The compared meta attributes, without their prefix. */
  readonly meta: ReadonlyMap<string, string>;
  /** Equal for equivalent operations. It includes parameters, which may be passwords. */
  readonly text: string;
}

interface Plan {
  readonly operations: readonly PlanOperation[];
  /** The name of each operation without its attributes. This map and `waits` are keyed by `PlanOperation.text`. */
  readonly names: ReadonlyMap<string, string>;
  /** The operations for which each operation waits, directly or not. */
  readonly waits: ReadonlyMap<string, ReadonlySet<string>>;
  /** Undefined if the plan cannot finish. */
  readonly longestChain: number | undefined;
}

const COMPARED_META = new Set(
  [
    ...["interval", "timeout", "start_delay", "op_target_rc", "on_fail", "role", "migrate_source", "migrate_target"],
    ...[
      "stonith_action",
      "priority_fencing_delay",
      "notify",
      "notify_type",
      "notify_operation",
      "notify_key_operation",
    ],
    ...["clone_max", "clone_node_max", "globally_unique", "promoted_max", "promoted_node_max"],
  ].map((name) => `CRM_meta_${name}`),
);
const NOTIFY_LIST = /^CRM_meta_notify_.*_(uname|resource)$/;

/** Both arguments are <transition_graph> elements. */
export function planDifferences(reference: Element, graph: Element): PlanDifferences {
  const expected = readPlan(reference);
  const actual = readPlan(graph);
  const limit = expected.longestChain ?? Number.POSITIVE_INFINITY;
  const isStuck = expected.longestChain !== undefined && actual.longestChain === undefined;

  return {
    missing: without(expected.operations, actual.operations).map(({ text }) => text),
    extra: without(actual.operations, expected.operations).map(({ text }) => text),
    unordered: waitsOnlyIn(expected, actual),
    deadlock: isStuck ? ["a cycle, or an input that is not in the plan"] : [],
    slower: (actual.longestChain ?? 0) > limit ? waitsOnlyIn(actual, expected) : [],
  };
}

export function operationsOnlyIn(graph: Element, other: Element): PlanOperation[] {
  return without(readPlan(graph).operations, readPlan(other).operations);
}

export function isEquivalent({ missing, extra, unordered, deadlock }: PlanDifferences): boolean {
  return missing.length + extra.length + unordered.length + deadlock.length === 0;
}

/** A graph's actions by id. */
export function planSteps(graph: Element): Map<string, PlanStep> {
  const steps = new Map<string, PlanStep>();
  for (const synapse of childrenNamed(graph, "synapse")) {
    const triggers = childrenNamed(childNamed(synapse, "inputs"), "trigger").flatMap(({ children }) => children);
    const inputs = triggers.map(idOf);
    for (const action of childNamed(synapse, "action_set")?.children ?? [])
      steps.set(action.attributes["id"] ?? "", { action, inputs });
  }
  return steps;
}

/** The steps that can run, each after its inputs. */
export function inRunningOrder(steps: ReadonlyMap<string, PlanStep>): Map<string, PlanStep> {
  const ordered = new Map<string, PlanStep>();
  for (let sizeBefore = -1; ordered.size > sizeBefore; ) {
    sizeBefore = ordered.size;
    for (const [id, step] of steps)
      if (!ordered.has(id) && step.inputs.every((input) => ordered.has(input))) ordered.set(id, step);
  }
  return ordered;
}

function readPlan(graph: Element): Plan {
  const steps = planSteps(graph);
  const operations = new Map<string, PlanOperation>();
  for (const [id, { action }] of steps) if (action.name !== "pseudo_event") operations.set(id, readOperation(action));
  const names = new Map([...operations.values()].map((operation) => [operation.text, nameOf(operation)]));

  const waits = new Map<string, Set<string>>();
  for (const [id, operation] of operations) {
    const awaited = waits.get(operation.text) ?? new Set();
    const earlier = new Set(steps.get(id)?.inputs);
    for (const input of earlier) {
      for (const next of steps.get(input)?.inputs ?? []) earlier.add(next);
      const other = operations.get(input);
      if (other !== undefined) awaited.add(other.text);
    }
    waits.set(operation.text, awaited);
  }

  const depths = new Map<string, number>();
  for (const [id, { inputs }] of inRunningOrder(steps))
    depths.set(id, Number(operations.has(id)) + Math.max(0, ...inputs.map((input) => depths.get(input) ?? 0)));
  const longestChain = depths.size < steps.size ? undefined : Math.max(0, ...depths.values());
  return { operations: [...operations.values()], names, waits, longestChain };
}

function readOperation(action: Element): PlanOperation {
  const given = childNamed(action, "attributes")?.attributes ?? {};
  const values: string[] = [];
  const meta = new Map<string, string>();
  for (const [name, value] of Object.entries(given)) {
    const isParameter = action.name === "rsc_op" && !/^crm_/i.test(name);
    const isList = NOTIFY_LIST.test(name);
    if (!isParameter && !isList && !COMPARED_META.has(name)) continue;
    const compared = isList ? sortedNames(value) : value;
    values.push(`${name}=${compared}`);
    if (!isParameter) meta.set(name.slice("CRM_meta_".length), compared);
  }

  const { id = "", class: standard, provider = "", type } = childNamed(action, "primitive")?.attributes ?? {};
  if (id !== "") values.push(`agent=${standard}:${provider}:${type}`);
  const resource = given["CRM_meta_globally_unique"] === "true" ? id : id.replace(/:\d+$/, "");
  const { operation: name = "", on_node: node = "" } = action.attributes;
  return { name, resource, node, meta, text: `${nameOf({ name, resource, node })} (${values.sort().join(" ")})` };
}

function nameOf({ name, resource, node }: Pick<PlanOperation, "name" | "resource" | "node">): string {
  return `${name} ${resource || "-"} on ${node}`;
}

function sortedNames(list: string): string {
  return list.replace(/:\d+/g, "").trim().split(/\s+/).sort().join(",");
}

/** The difference of two multisets. */
function without(operations: readonly PlanOperation[], others: readonly PlanOperation[]): PlanOperation[] {
  const counts = new Map<string, number>();
  for (const { text } of others) counts.set(text, (counts.get(text) ?? 0) + 1);
  return operations.filter(({ text }) => {
    const count = counts.get(text) ?? 0;
    counts.set(text, count - 1);
    return count <= 0;
  });
}

/** The orderings that `plan` has and `other` lacks. Only operations that both plans have are considered. */
function waitsOnlyIn(plan: Plan, other: Plan): string[] {
  return [...plan.waits].flatMap(([then, awaited]) =>
    [...awaited]
      .filter((first) => other.waits.has(first) && other.waits.get(then)?.has(first) === false)
      .map((first) => `${plan.names.get(first)} before ${plan.names.get(then)}`),
  );
}
