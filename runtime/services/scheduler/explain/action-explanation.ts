// Explains planned and blocked actions, and what each waits for.

import { given } from "../../../kernel/objects.ts";
import { compareText } from "../../../model/values/text.ts";
import { keyOf, keyUnder } from "../graph/names.ts";
import type { Edge, Plan, Task } from "../order/plan.ts";
import type { Rule } from "../order/rules.ts";
import type { ActionExplanation, InstanceExplanation, Reason, WaitExplanation } from "../result.ts";
import type { Decisions } from "./decisions.ts";
import { blockReasons, impliedReason, taskReason } from "./reasons/tasks.ts";

const MAX_WAITS = 12;
/** Bounds the search through barriers and notifications. */
const MAX_PASSED = 300;

export interface Outcome extends Decisions {
  readonly plan: Plan;
  /** The tasks that could run, but are not in the graph. */
  readonly dropped: ReadonlyMap<Task, Reason>;
}

export function explainAction(outcome: Outcome, task: Task): ActionExplanation {
  const name = nameOf(outcome, task);
  const dropped = outcome.dropped.get(task);
  const obstacles = task.kind === "role" || task.kind === "node" ? blockReasons(outcome, task) : [];
  if (dropped !== undefined) obstacles.push(dropped);
  if (obstacles.length > 0) return { ...name, state: "blocked", because: obstacles, waitsFor: [] };

  const isImplied = "implied" in task && task.implied !== undefined;
  const reason = isImplied && task.kind === "role" ? impliedReason(task) : taskReason(outcome, task);
  return {
    ...name,
    state: isImplied ? "implied" : "planned",
    because: reason === undefined ? [] : [reason],
    waitsFor: waitsOf(outcome, task),
  };
}

export function isBlocked({ actions }: InstanceExplanation, wanted: string): boolean {
  return actions.some(({ operation, state }) => operation === wanted && state === "blocked");
}

/** True if one of these operations is planned or implied. */
export function does({ actions }: InstanceExplanation, ...wanted: readonly string[]): boolean {
  return actions.some(({ operation, state }) => wanted.includes(operation) && state !== "blocked");
}

/** The key names an instance with its number, although the graph's key lacks that for an anonymous copy. */
function nameOf({ cluster }: Decisions, task: Task): Pick<ActionExplanation, "operation" | "operationKey" | "node"> {
  return {
    ...keyOf(task, cluster.definitions.properties.fencingAction),
    ...("instance" in task ? { operationKey: keyUnder(task.instance.id, task) } : {}),
    ...("node" in task ? { node: task.node.name } : {}),
  };
}

/**
 * The operations of other instances and nodes that a task waits for. Barriers and notifications mean nothing to an
 * operator, so the search passes through them. Of the edges on the way, the first that has a constraint or a code gives
 * the reason.
 */
function waitsOf(outcome: Outcome, task: Task): WaitExplanation[] {
  const waits: WaitExplanation[] = [];
  const passed = new Set([task]);
  // `via` is the most telling edge on the way. The iteration includes what it adds.
  const queue: { readonly at: Task; readonly via?: Edge }[] = [{ at: task }];
  for (const { at, via } of queue) {
    for (const edge of outcome.plan.inputs.get(at) ?? []) {
      const { first } = edge;
      if (passed.has(first) || passed.size > MAX_PASSED || waits.length === MAX_WAITS) continue;
      passed.add(first);

      const telling =
        via === undefined || (via.ordering === undefined && WAIT_CODES[via.rule] === undefined) ? edge : via;
      const isSameInstance = "instance" in first && "instance" in task && first.instance === task.instance;
      if (first.kind === "barrier" || first.kind === "notify") queue.push({ at: first, via: telling });
      else if (!isSameInstance) waits.push(waitFor(outcome, first, telling));
    }
  }
  return waits.sort((left, right) => compareText(left.operationKey, right.operationKey));
}

/** The code that a report gives for an edge, by its rule. The rules without one order the parts of one resource. */
const WAIT_CODES: Readonly<Partial<Record<Rule, string>>> = {
  group: "group",
  replica: "bundle",
  host: "container",
  connection: "guest",
  "connection-for-chore": "guest",
  "anti-colocation": "colocation",
  capacity: "capacity",
  replacement: "replacement",
  "start-order": "start-order",
  shutdown: "leaving",
  "coordinator-last": "leaving",
};

function waitFor(outcome: Outcome, first: Task, { rule, ordering }: Edge): WaitExplanation {
  const instance = "instance" in first ? first.instance : undefined;
  const about = { ...nameOf(outcome, first), ...given({ resource: instance?.id }) };
  if (ordering !== undefined) return { ...about, code: "order", constraint: ordering.origin.constraint };
  if (first.kind === "probe") return { ...about, code: "probe" };
  if (first.kind === "node")
    return { ...about, code: { fence: "fencing", unfence: "unfencing", shutdown: "leaving" }[first.operation] };

  const kind = instance?.service.definition.kind ?? "primitive";
  const within = { primitive: "needed", group: "group", clone: "member", bundle: "bundle" }[kind];
  return { ...about, code: WAIT_CODES[rule] ?? within };
}
