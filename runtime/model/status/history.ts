// Derives each resource's role and failures on a node from its operation history.
//
// The history keeps the last result of each operation, numbered in call order. Replaying the entries in that order gives the state.
// Source of the format: <lrm_rsc_op> of Pacemaker's status section (rc-code, op-status, transition-key, call-id, last-rc-change).

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { ocfResultText } from "../cib/ocf-codes.ts";
import { agentOf, baseId } from "../cib/resources.ts";
import type { Activity, FailedOperation } from "./schema.ts";

export interface ResourceOnNode {
  /** As in the history: the primitive's id, with `:N` for a unique instance. */
  readonly id: string;
  /** Without the instance number. */
  readonly base: string;
  readonly agent: string;
  readonly node: string;
  readonly activity: Activity;
  readonly failedOperations: readonly FailedOperation[];
  /** Includes expired failures. */
  readonly hasFailures: boolean;
  /** Recovery then needs fencing or an operator. */
  readonly stopFailed: boolean;
}

const STATUS_PENDING = -1;
const STATUS_CANCELLED = 1;
const STATUS_TIMED_OUT = 2;

interface Entry {
  readonly operation: string;
  readonly intervalMs: number;
  readonly status: number;
  readonly rc: number;
  readonly expected: number | undefined;
  readonly callId: number;
  readonly changed: number;
  readonly element: Element;
}

function readEntry(element: Element): Entry {
  const attributes = element.attributes;
  const number = (name: string): number => Number.parseInt(attributes[name] ?? "", 10);
  const orElse = (value: number, fallback: number): number => (Number.isNaN(value) ? fallback : value);
  const expected = Number.parseInt((attributes["transition-key"] ?? "").split(":")[2] ?? "", 10);
  return {
    operation: attributes["operation"] ?? "",
    intervalMs: orElse(number("interval"), 0),
    status: orElse(number("op-status"), 0),
    rc: orElse(number("rc-code"), 0),
    expected: Number.isNaN(expected) ? undefined : expected,
    callId: orElse(number("call-id"), 0),
    changed: orElse(number("last-rc-change"), 0),
    element,
  };
}

/** Sorts chronologically, with pending operations last. */
function inOrder(entries: readonly Entry[]): Entry[] {
  const place = (entry: Entry): number => (entry.callId < 0 ? Number.MAX_SAFE_INTEGER : entry.callId);
  return [...entries].sort((a, b) => place(a) - place(b) || a.changed - b.changed);
}

interface State {
  role: Activity["role"];
  pending: string | undefined;
  failed: boolean;
  stopFailed: boolean;
  degraded: string | undefined;
}

const PENDING: Readonly<Record<string, string>> = {
  start: "starting",
  stop: "stopping",
  promote: "promoting",
  demote: "demoting",
  migrate_to: "moving",
  migrate_from: "moving",
};

export interface HistoryContext {
  /** Running instances that are not promoted are called Unpromoted. */
  readonly promotable: boolean;
  /** Failures older than this have expired (failure-timeout); 0 = never. */
  readonly failureTimeoutMs: number;
  readonly epochMs: number;
  readonly fencing: boolean;
}

export function readHistory(resource: Element, node: string, context: HistoryContext): ResourceOnNode {
  const id = resource.attributes["id"] ?? "";
  const base = baseId(id);
  const state: State = { role: "Stopped", pending: undefined, failed: false, stopFailed: false, degraded: undefined };
  const failures = new Map<string, FailedOperation>();
  let hasFailures = false;
  for (const entry of inOrder(childrenNamed(resource, "lrm_rsc_op").map(readEntry))) {
    if (entry.status === STATUS_CANCELLED) continue;
    if (entry.status === STATUS_PENDING) {
      state.pending = PENDING[entry.operation];
      if (entry.operation === "start" || entry.operation === "migrate_from") state.role = running(context);
      continue;
    }
    state.pending = undefined;
    const failed = hasFailed(entry);
    hasFailures ||= failed;
    if (failed && !hasExpired(entry, context))
      failures.set(`${entry.operation} ${entry.callId}`, failedOperation(entry, id, node));
    apply(entry, failed, state, context);
  }
  const activity: Activity = {
    node,
    role: state.role,
    ...(id === base ? {} : { instance: id }),
    ...given({ pending: state.pending }),
    failed: state.failed,
    ...given({ degraded: state.degraded }),
    blocked: state.stopFailed && !context.fencing,
  };
  const agent = agentOf({ config: resource });
  const failedOperations = [...failures.values()];
  return { id, base, agent, node, activity, failedOperations, hasFailures, stopFailed: state.stopFailed };
}

function running(context: HistoryContext): Activity["role"] {
  return context.promotable ? "Unpromoted" : "Started";
}

function isDegraded(rc: number): boolean {
  return rc === 190 || rc === 191;
}

/** A probe succeeds whether or not it finds the resource running. */
function hasFailed(entry: Entry): boolean {
  if (entry.status !== 0 && entry.status !== 4 && entry.status !== STATUS_TIMED_OUT) return true;
  if (entry.status === STATUS_TIMED_OUT) return true;
  if (entry.operation === "notify") return false;
  if (entry.operation === "monitor" && entry.intervalMs === 0) return ![0, 7, 8, 190, 191].includes(entry.rc);
  if (isDegraded(entry.rc)) return false;
  return entry.rc !== (entry.expected ?? 0) && !(entry.operation === "stop" && entry.rc === 7);
}

function hasExpired(entry: Entry, context: HistoryContext): boolean {
  if (context.failureTimeoutMs === 0 || entry.changed === 0) return false;
  return entry.changed * 1000 + context.failureTimeoutMs <= context.epochMs;
}

function apply(entry: Entry, failed: boolean, state: State, context: HistoryContext): void {
  // A later healthy monitor result replaces this entry.
  if (entry.operation !== "monitor") state.degraded = undefined;
  else if (isDegraded(entry.rc)) state.degraded = entry.element.attributes["exit-reason"] ?? "";
  switch (entry.operation) {
    case "start":
    case "migrate_from":
      state.role = running(context);
      state.failed = failed;
      break;
    case "stop":
      if (failed) state.stopFailed = true;
      else state.role = "Stopped";
      state.failed = failed;
      break;
    case "migrate_to":
      if (!failed) state.role = "Stopped";
      state.failed = failed;
      break;
    case "promote":
      if (!failed) state.role = "Promoted";
      state.failed = failed;
      break;
    case "demote":
      if (!failed) state.role = "Unpromoted";
      state.failed = failed;
      break;
    case "monitor":
      applyMonitor(entry, failed, state, context);
      break;
  }
}

function applyMonitor(entry: Entry, failed: boolean, state: State, context: HistoryContext): void {
  // An agent that is not installed (5) or has invalid parameters (2) cannot have started anything; after other errors the resource may be active.
  const refused = entry.intervalMs === 0 && (entry.rc === 5 || entry.rc === 2);
  if (entry.rc === 7 && entry.status === 0) state.role = "Stopped";
  else if (entry.rc === 8 || entry.rc === 9 || entry.rc === 191) state.role = "Promoted";
  else if (entry.rc === 0 && !failed) state.role = running(context);
  else if (!failed) state.role = state.role === "Stopped" ? running(context) : state.role;
  else if (refused) state.role = "Stopped";
  else if (state.role === "Stopped") state.role = running(context);
  state.failed = failed && !refused;
}

function failedOperation(entry: Entry, resource: string, node: string): FailedOperation {
  const result = entry.status === STATUS_TIMED_OUT ? "timed out" : ocfResultText(entry.rc);
  const execTime = Number.parseInt(entry.element.attributes["exec-time"] ?? "", 10);
  return {
    resource,
    node,
    operation: entry.operation === "monitor" && entry.intervalMs === 0 ? "probe" : entry.operation,
    intervalMs: entry.intervalMs,
    rc: entry.rc,
    result,
    reason: entry.element.attributes["exit-reason"] ?? "",
    ...(entry.changed === 0 ? {} : { epochSeconds: entry.changed }),
    ...(Number.isNaN(execTime) ? {} : { execTimeMs: execTime }),
  };
}

export function historiesOf(nodeState: Element): readonly Element[] {
  return childrenNamed(childNamed(childNamed(nodeState, "lrm"), "lrm_resources"), "lrm_resource");
}
