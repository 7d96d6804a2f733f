// Turns a resource's history on one node into a fact: its role there, its failures, and the recovery that on-fail asks
// for. model/history/ replays the entries.

import { NONE } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { awaitsRestartFence, fenceObstacleIn, mayFenceWait } from "../../../model/fencing/waits.ts";
import { doubtOf } from "../../../model/history/doubts.ts";
import { type Entry, isProbe } from "../../../model/history/entries.ts";
import { type Recovery, type Replay, replay } from "../../../model/history/replay.ts";
import { type Progress, REPROBE, RETRY, sparedProgress } from "../../../model/history/stop-rules.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { lacksKey } from "../../../model/records/remote-access.ts";
import { sameText } from "../../../model/values/text.ts";
import type { Definitions, Primitive } from "../define/definitions.ts";
import { operationOf } from "../define/operations.ts";
import { type FactDraft, failureOf, type History, isActive, type ObservationDraft } from "./drafts.ts";
import { type Drift, driftOf, hasOtherAgent } from "./drift.ts";
import { type Expiry, expiryOf } from "./expiry.ts";
import type { FailCount } from "./fail-counts.ts";
import type { Home } from "./inventory.ts";
import { isAnonymous } from "./queries.ts";
import type { Exclusion, Fact, Node } from "./state.ts";

/** A fact that is not yet bound to an instance. */
export interface Reading {
  readonly home: Home;
  readonly history: History;
  readonly fact: FactDraft;
  readonly replay: Readonly<Replay>;
}

/** Reads one history. `nodes` are all nodes, by name. */
export function readFact(
  draft: ObservationDraft,
  home: Home,
  history: History,
  failures: FailCount,
  nodes: ReadonlyMap<string, Node>,
): Reading {
  const { definitions } = draft;
  const { primitive, service } = home;
  const { node, entries } = history;

  const remote = primitive.connectsTo === undefined ? undefined : nodes.get(primitive.connectsTo);
  const expiry = expiryOf(draft, primitive, entries, failures, remote);
  const state = replay(entries, {
    promotable: service.pool?.promotable === true && primitive.implicit === undefined,
    managed: primitive.settings.managed,
    hasExpired: expiry.hasExpired,
    recoveryOf: (failure) => recoveryNow(draft, primitive, node, failure),
  });
  const { pending } = state;
  const isRetried = state.failed?.entry.operation === "stop" && state.failed.recovery === "restart";
  const spared = state.failed && sparedAt(draft, primitive, node, state.failed.entry);

  // A resource that was only probed counts as stopped. Its failure blocks it and its dependents, but neither its
  // prerequisites nor a shutdown.
  const role = spared === "probe" ? "Stopped" : state.role;
  const uncallable = !state.failed && state.degraded !== undefined && doubtOf(state.degraded.element) === "uncallable";

  // The fence of a lost node recovers from all that has failed there, so those failures are moot. Without fencing, a
  // remote node comes back as it was, and its failures still count.
  const isGone = node.presence === "offline" && (node.kind !== "remote" || definitions.properties.fencingEnabled);
  const isMoot = state.failed !== undefined && ((isGone && spared !== "probe") || draft.distrusted.has(node));
  const failed = isMoot ? undefined : state.failed;
  const active = isActive(state);
  const needsRecovery = failed?.recovery === "restart-host" || (active && failed?.recovery !== "ignore");

  const isAssumed = state.unknown !== undefined;
  const isComparable = node.presence === "online" && !service.orphan;
  const agentChanged = isComparable && history.element !== undefined && hasOtherAgent(primitive, history.element);
  const drift = driftOf(definitions, primitive, history, state.expired);
  // Unlike a reload, a restart can be held until the agent is back.
  const changed = agentChanged || (uncallable && drift.changed !== undefined) ? "restart" : drift.changed;
  const unusable = state.failures.findLast((entry) => verdictOf(entry, true) === "unusable");
  const isProbedAgain = entries.some(({ element }) => REPROBE in element.attributes);

  const fact: FactDraft = {
    node,
    role,
    historyId: history.id,

    // A probe that could not tell is repeated when the parameters change, since that may have been the correction.
    known: state.known && !isProbedAgain && !(isAssumed && !active && drift.changed !== undefined),
    failed: failed && needsRecovery ? { failure: failureOf(failed.entry), recovery: failed.recovery } : undefined,
    spared: isMoot ? undefined : spared,
    fence: failed && !spared && !isRetried ? fenceFor(definitions, primitive, node, failed.entry) : undefined,
    uncallable,
    isAssumed,
    failures: state.failures.length === 0 ? NONE : state.failures.map(failureOf),
    ignored: state.ignored && failureOf(state.ignored),
    unusable: unusable && failureOf(unusable),
    excludes: exclusionOf(state, isAnonymous(home), spared !== undefined),
    pending: pending === undefined || isProbe(pending) ? undefined : pending.operation,
    probing: pending !== undefined && isProbe(pending),
    changed: active && isComparable ? changed : undefined,
    agentChanged,
    monitors: drift.monitors,
    history: history.element,
    failCount: expiry.failCount,
    lastFailureEpochSeconds: failures.lastEpochSeconds || undefined,
    retried: service.pool === undefined ? isComparable && drift.outdatesFailure : primitive.implicit === "connection",
    forgiven: forgivenessOf(service.orphan, node, expiry, drift),
    lockedAtEpochSeconds: undefined,
    lockEnded: undefined,
  };
  return { home, history, fact, replay: isMoot ? { ...state, failed } : state };
}

/** The recovery of a failure, unless it only blocks its resource for now, or is a stop that is tried again first. */
function recoveryNow(draft: ObservationDraft, primitive: Primitive, node: Node, failure: Entry): Recovery {
  const fence = fenceFor(draft.definitions, primitive, node, failure);
  if (fence === "waits" || sparedAt(draft, primitive, node, failure)) return "block";

  const recovery = recoveryOf(draft.definitions, primitive, node, failure);
  const mayRetry = fence === "may-wait" || (recovery === "block" && primitive.settings.managed);
  return mayRetry && RETRY in failure.element.attributes ? "restart" : recovery;
}

/** Why the fail count is to be cleared, if it is. */
function forgivenessOf(orphan: boolean, node: Node, { due, failCount }: Expiry, drift: Drift): Fact["forgiven"] {
  if (due) return "expired";
  if (orphan) return failCount > 0 && !node.leaving ? "removed" : undefined;

  const isOutdated = drift.outdatesFailure || (failCount > 0 && drift.outdatesCount);
  return isOutdated && node.presence === "online" ? "parameters-changed" : undefined;
}

/** Defined if the resource has never run as configured, so that this failure only blocks it and no node is fenced. */
function sparedAt(
  draft: ObservationDraft,
  primitive: Primitive,
  node: Node,
  { element: entry }: Entry,
): Progress | undefined {
  const { definitions, distrusted } = draft;
  if (primitive.connectsTo !== undefined) return undefined;

  const hasLeft = node.kind === "member" && node.presence === "offline" && !distrusted.has(node);
  const onFail = operationOf(definitions, primitive, "stop", 0).meta.get("on-fail");
  return sparedProgress(definitions.cib, { entry, resource: baseId(primitive.id), hasLeft, onFail });
}

/** Whether the fence that a failure on an online member calls for may wait, or is waiting. See `Fact.fence`. */
function fenceFor(definitions: Definitions, primitive: Primitive, node: Node, failure: Entry): Fact["fence"] {
  if (node.kind !== "member" || node.presence !== "online") return undefined;
  if (awaitsRestartFence(failure, node.state)) return "waits";

  const onFail = operationOf(definitions, primitive, "stop", 0, node).meta.get("on-fail");
  if (!mayFenceWait(failure, onFail) || recoveryOf(definitions, primitive, node, failure) !== "fence") return undefined;
  return fenceObstacleIn(node.state) === undefined ? "may-wait" : "waits";
}

/** The recovery that a failure calls for: its on-fail policy, with exceptions for connections, guests and bundles. */
function recoveryOf(definitions: Definitions, primitive: Primitive, node: Node, failure: Entry): Recovery {
  const { onFail, meta } = operationOf(definitions, primitive, failure.operation, failure.intervalMs, node);
  // The cluster lacks the node's key. Neither a fence nor a restart of a machine would bring it.
  if (primitive.connectsTo !== undefined && lacksKey([failure])) return "restart";
  // A connection that fails to close is the remote node's fault, so this node is neither fenced nor blocked.
  const isRemote = primitive.connectsTo !== undefined && primitive.hostedBy === undefined;
  if (isRemote && !meta.has("on-fail")) return "restart";
  // The fence of a guest is the restart of its machine or container.
  if (node.kind === "guest" && sameText(meta.get("on-fail"), "restart-container")) return "fence";
  // Standby has no effect on a bundle's node, so the failure would outlast each restart.
  if (onFail === "standby" && !primitive.implicit && primitive.ancestors[0]?.name === "bundle") return "restart";
  return onFail === "restart-container" ? "restart-host" : onFail;
}

/**
 * The failure that bans the resource from this node, or from all nodes. In order: a failure for which no node is fenced
 * (`isSpared`) bans this node, on-fail=stop bans all, and a failed stop that is recovered by a restart bans this node.
 * Otherwise the result code decides, such as "not installed".
 */
function exclusionOf(
  { excludes, failed }: Readonly<Replay>,
  anonymous: boolean,
  isSpared: boolean,
): Exclusion | undefined {
  if (failed !== undefined && isSpared) return { failure: failureOf(failed.entry), scope: "node", shared: anonymous };
  if (failed?.recovery === "stop") return { failure: failureOf(failed.entry), scope: "cluster", shared: anonymous };
  if (excludes === undefined && failed?.entry.operation === "stop" && failed.recovery === "restart") {
    return { failure: failureOf(failed.entry), scope: "node", shared: false };
  }
  return excludes && { failure: failureOf(excludes.entry), scope: excludes.scope, shared: anonymous };
}
