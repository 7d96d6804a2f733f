// Simulates the execution of a transition on the status section. All actions succeed, except the injected failures.

import type { Element } from "../../kernel/cib/element.ts";
import { CONNECTION_AGENT } from "../../model/agent-names.ts";
import { parseOperationKey } from "../../model/cib/operation-key.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { sameText } from "../../model/values/text.ts";
import type { GraphAction, GraphPrimitive, Synapse, TransitionGraph } from "../../services/transition.ts";
import type { OperationSpec } from "./inject.ts";
import { type DraftOptions, StatusDraft } from "./status-draft.ts";
import { asSuccessor } from "./status-edit.ts";

/** A synapse with this priority runs even after a failure. */
const ALWAYS = 1_000_000;

export interface RunOptions extends DraftOptions {
  readonly failures: readonly OperationSpec[];
}

export interface RunLine {
  readonly kind: "item" | "remark";
  readonly text: string;
}

export interface RunResult {
  readonly lines: readonly RunLine[];
  readonly cib: Element;
  /** No action was left waiting. */
  readonly complete: boolean;
  /** The injected failures that matched no action. */
  readonly unmet: readonly OperationSpec[];
}

interface Run {
  readonly status: StatusDraft;
  readonly failures: readonly OperationSpec[];
  readonly lines: RunLine[];
  readonly done: Set<number>;
  /** The failure that each failed action met, by the action's id. */
  readonly failed: Map<number, OperationSpec>;
}

/** Runs each action as soon as its inputs are done. */
export function runTransition(cib: Element, graph: TransitionGraph, options: RunOptions): RunResult {
  const { failures } = options;
  const run: Run = { status: new StatusDraft(cib, options), failures, lines: [], done: new Set(), failed: new Map() };
  let waiting = graph.synapses;
  for (let doneBefore = -1; run.done.size > doneBefore; ) {
    doneBefore = run.done.size;
    for (const synapse of waiting) if (mayRun(run, synapse)) runAction(run, synapse.action);
    waiting = waiting.filter(({ action }) => !run.done.has(action.id));
  }

  const met = new Set(run.failed.values());
  return {
    lines: run.lines,
    cib: asSuccessor(cib, run.status.toCib()),
    complete: waiting.length === 0 || run.failed.size > 0,
    unmet: failures.filter((failure) => !met.has(failure)),
  };
}

/** After a failure, only pseudo-actions and those of the highest priority continue. */
function mayRun(run: Run, synapse: Synapse): boolean {
  const always = synapse.priority >= ALWAYS;
  if (!synapse.inputs.every((id) => run.done.has(id) && (always || !run.failed.has(id)))) return false;
  return run.failed.size === 0 || always || synapse.action.kind === "pseudo";
}

function printItem(run: Run, text: string): void {
  run.lines.push({ kind: "item", text });
}

function runAction(run: Run, action: GraphAction): void {
  const { kind, node, operation, primitive } = action;
  run.done.add(action.id);
  if (kind === "pseudo" || node === undefined) {
    printItem(run, `Pseudo action:   ${action.operationKey}${node === undefined ? "" : ` on ${node}`}`);
    // The stop of its host has fenced a guest.
    if (operation === "stonith" && node !== undefined) run.status.fenceGuest(node);
  } else if (kind === "resource" && primitive !== undefined) {
    runOperation(run, action, primitive, node);
  } else if (operation === "stonith") {
    runFence(run, action, node);
  } else {
    printItem(run, `Cluster action:  ${operation}${primitive === undefined ? "" : ` for ${primitive.id}`} on ${node}`);
    // As in crm_simulate, cleared failures stay on display. Only the failure of a remote node's connection is removed,
    // because it would get that node fenced again.
    if (operation === "clear_failcount" && primitive?.type === CONNECTION_AGENT.type)
      run.status.clearFailures(node, primitive.id);
  }
}

function runFence(run: Run, { attributes, nodeId }: GraphAction, node: string): void {
  const how = attributes["CRM_meta_stonith_action"];
  printItem(run, `Fencing ${node} (${how})`);
  run.status.addNode(node, nodeId);
  if (how === "on") run.status.unfence(node, attributes);
  else run.status.takeDown(node);
}

function runOperation(run: Run, action: GraphAction, primitive: GraphPrimitive, node: string): void {
  const { operation, attributes } = action;
  const intervalMs = leadingInteger(attributes["CRM_meta_interval"] ?? "") ?? 0;
  const shownId = parseOperationKey(action.operationKey)?.resource ?? primitive.id;
  printItem(
    run,
    `Resource action: ${shownId.padEnd(15)} ${operation}${intervalMs > 0 ? `=${intervalMs}` : ""} on ${node}`,
  );
  if (operation === "delete") {
    run.status.forget(node, primitive.id);
    return;
  }

  // An instance of an anonymous clone has two ids.
  const { id: resource, longId } = primitive;
  const failure = run.failures.find(
    (spec) =>
      (spec.resource === resource || spec.resource === longId) &&
      spec.operation === operation &&
      spec.intervalMs === intervalMs &&
      sameText(spec.node, node),
  );
  const target = leadingInteger(attributes["CRM_meta_op_target_rc"] ?? "") ?? 0;
  const result = failure?.result ?? target;
  const ran = { resource, operation, intervalMs, target, result, node, attributes, exitReason: "User-injected result" };
  run.status.addNode(node, action.nodeId);
  run.status.record(ran, primitive, longId);
  if (failure === undefined) return;

  run.failed.set(action.id, failure);
  run.lines.push({ kind: "remark", text: `Pretending action ${action.id} failed with rc=${result}` });
  for (const line of run.status.countFailure({ ...ran, resource: failure.resource })) printItem(run, line);
}
