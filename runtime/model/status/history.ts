// Presents what the operation history says of a resource on a node as an activity and its failed operations.

import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { OCF, ocfResultText } from "../cib/ocf-codes.ts";
import { agentOf, baseId } from "../cib/resources.ts";
import { awaitsRestartFence, fenceObstacleIn, mayFenceWait } from "../fencing/waits.ts";
import { doubtOf } from "../history/doubts.ts";
import { type Entry, entriesOf, isCancelledStart, isProbe, ORPHAN_ON_FAIL, STATUS } from "../history/entries.ts";
import { type Replay, replay } from "../history/replay.ts";
import { sparedProgress } from "../history/stop-rules.ts";
import { leadingInteger } from "../values/score.ts";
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
  /** The result of a failure bans it from the node, whatever its fail count. */
  readonly isExcluded: boolean;
  /** Its stop has failed, and the policy for that is a fence. */
  readonly needsFence: boolean;
  /** It is blocked, because the fence that its failure calls for has to wait. */
  readonly awaitsFence: boolean;
  /** The start or promotion by which it is active, if the history still has that. */
  readonly activation?: Activation;
}

export interface Activation {
  readonly beginEpochMs: number;
  /** Infinite while the operation is pending. */
  readonly endEpochMs: number;
}

export const PENDING: Readonly<Record<string, string>> = {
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
  /** The CIB, for the record of resources that have never run. Without it, the resource counts as having run. */
  readonly cib?: Element | undefined;
  /** The node has stopped cleanly. */
  readonly hasLeft?: boolean;
  /** The node's state, which tells whether its fence has to wait. Without it, no fence waits. */
  readonly nodeState?: Element | undefined;
  /** The on-fail that is configured for the resource's stop. */
  readonly onFail?: string | undefined;
}

/**
 * Reads one <lrm_resource>. A failure is "spared" if the resource has never run, so that it is blocked and its node is
 * not fenced (history/stop-rules.ts).
 */
export function readHistory(resource: Element, node: string, context: HistoryContext): ResourceOnNode {
  const id = resource.attributes["id"] ?? "";
  const base = baseId(id);
  const entries = entriesOf(resource);
  const finished = entries.filter(({ status }) => status !== STATUS.pending);
  const pending = entries.findLast(
    (entry) => entry.status === STATUS.pending && (entry.callId < 0 || entry === entries.at(-1)),
  );

  // An expired failure is shown as the state until the cluster has cleared it.
  const state = replay(finished, {
    promotable: context.promotable,
    managed: true,
    hasExpired: () => false,
    // The replay here does not know each operation's on-fail. With "demote", a later demote ends the failure, as it
    // must with on-fail=demote, where nothing else follows. With "block", a failed demote leaves the instance promoted.
    recoveryOf: ({ operation }) => (operation === "stop" || operation === "demote" ? "block" : "demote"),
  });

  // A failure blocks the resource if it needs an operator, or if the fence that it calls for has to wait.
  const stopFailed = state.failed?.entry.operation === "stop";
  const { cib, hasLeft = false, onFail = resource.attributes[ORPHAN_ON_FAIL] } = context;
  const spared =
    cib && state.failed && sparedProgress(cib, { entry: state.failed.entry.element, resource: base, hasLeft, onFail });
  const needsOperator = spared !== undefined || (stopFailed && (!context.fencing || onFail === "block"));
  const awaitsFence =
    !needsOperator && state.failed !== undefined && waitsForFence(state.failed.entry, onFail, context);
  const isBlocked = needsOperator || awaitsFence;

  const seenRole = spared === "probe" ? "Stopped" : evidentRole(state, finished, context);
  const isStarting = pending?.operation === "start" || pending?.operation === "migrate_from";
  const unknown = seenRole === "Stopped" && !isStarting ? state.unknown : undefined;
  const degraded = unknown ?? state.degraded;
  const isCancelled = state.failed !== undefined && isCancelledStart(state.failed.entry);
  const underWay = pending?.operation ?? (isCancelled ? "stop" : undefined);
  const activity: Activity = {
    node,
    role: isStarting ? running(context) : seenRole,
    ...(id === base ? {} : { instance: id }),
    ...given({ pending: underWay && PENDING[underWay] }),
    failed: state.failed !== undefined && !isCancelled,
    ...given({ degraded: degraded && (degraded.element.attributes["exit-reason"] ?? "") }),
    ...(degraded && doubtOf(degraded.element) === "uncallable" && { degradedBy: ["uncallable"] }),
    ...(unknown && { unknown: true }),
    ...(state.unknown && seenRole !== "Stopped" && { assumed: true }),
    blocked: isBlocked,
  };

  // The last failure is recorded twice.
  const current = state.failures.filter((entry) => !hasExpired(entry, context));
  const distinct = new Map(current.map((entry) => [`${entry.operation} ${entry.callId}`, entry]));
  const failedOperations = [...distinct.values()].map((entry) => failedOperation(entry, id, node));
  const agent = agentOf({ config: resource });
  const hasFailures = state.failures.length > 0;
  const needsFence = stopFailed && !isBlocked && onFail !== "ignore";
  const isExcluded = state.excludes !== undefined;
  const facts = { hasFailures, isExcluded, needsFence, awaitsFence, ...given({ activation: activationIn(entries) }) };
  return { id, base, agent, node, activity, failedOperations, ...facts };
}

function activationIn(entries: readonly Entry[]): Activation | undefined {
  const last = entries.findLast(({ operation }) => operation in PENDING);
  if (last?.operation !== "start" && last?.operation !== "promote") return undefined;

  const beginEpochMs = last.epochSeconds * 1_000;
  if (last.status === STATUS.pending) return { beginEpochMs, endEpochMs: Number.POSITIVE_INFINITY };
  if (last.status !== STATUS.done || last.result !== OCF.ok) return undefined;
  return { beginEpochMs, endEpochMs: beginEpochMs + (leadingInteger(last.element.attributes["exec-time"] ?? "") ?? 0) };
}

function waitsForFence(failure: Entry, onFail: string | undefined, { nodeState }: HistoryContext): boolean {
  const isForStop = onFail !== "ignore" && mayFenceWait(failure, onFail) && fenceObstacleIn(nodeState) !== undefined;
  return isForStop || awaitsRestartFence(failure, nodeState);
}

function running(context: HistoryContext): Activity["role"] {
  return context.promotable ? "Unpromoted" : "Started";
}

/**
 * The role in which the resource was last seen, which is what a status shows. The replay gives the highest role that
 * the resource may have, because recovery must assume that.
 */
function evidentRole({ role, failed }: Replay, entries: readonly Entry[], context: HistoryContext): Activity["role"] {
  const last = entries.findLast(({ operation }) => operation !== "notify");
  if (failed !== undefined && failed.entry.callId === last?.callId) {
    const { operation, result, status } = failed.entry;
    if (operation === "monitor" && result === OCF.notRunning && status === STATUS.done) return "Stopped";
    if (operation === "promote") return running(context);
  }

  const lastChange = entries.findLast(({ operation, intervalMs }) => intervalMs === 0 && operation !== "notify");
  if (failed === undefined && lastChange?.operation === "migrate_to") return "Stopped";
  return role === "Unpromoted" ? running(context) : role;
}

function hasExpired({ epochSeconds }: Entry, context: HistoryContext): boolean {
  if (context.failureTimeoutMs === 0 || epochSeconds === 0) return false;
  return epochSeconds * 1000 + context.failureTimeoutMs <= context.epochMs;
}

function failedOperation(entry: Entry, resource: string, node: string): FailedOperation {
  const result = entry.status === STATUS.timedOut ? "timed out" : ocfResultText(entry.result);
  const execTime = Number.parseInt(entry.element.attributes["exec-time"] ?? "", 10);
  return {
    resource,
    node,
    operation: isProbe(entry) ? "probe" : entry.operation,
    intervalMs: entry.intervalMs,
    rc: entry.result,
    result,
    reason: entry.element.attributes["exit-reason"] ?? "",
    ...(entry.epochSeconds === 0 ? {} : { epochSeconds: entry.epochSeconds }),
    ...(Number.isNaN(execTime) ? {} : { execTimeMs: execTime }),
  };
}
