// Applies one history entry to a resource's state: a success, a failure, a pending operation, or an expired result.
// Source of the codes: OCF result codes (rc-code) and Pacemaker's execution status (op-status).

import { millisecondsToSeconds } from "../../../model/values/duration.ts";
import { INFINITY } from "../../../model/values/score.ts";
import { canFence, clearFailures, fenceAction, remoteNodeOf, simpleAction } from "../action/actions.ts";
import { compareDigests, needsRemoteName } from "../action/digests.ts";
import { failureCount } from "../action/fail-counts.ts";
import { isProbe, onFailOf, operationConfig, operationMeta, roleAfterFailure } from "../action/operation-meta.ts";
import { orderActions } from "../action/relations.ts";
import { recheckBy } from "../state/attributes.ts";
import { addLocation, banEverywhere, replaceWithBan } from "../state/location-scores.ts";
import { type HistoryOperation, OnFail, Order, Role } from "../state/state.ts";
import { findNode, isAnonymousClone, isBundled, topResource } from "../state/tree.ts";
import type { HistoryEntry, HistoryState } from "./history-state.ts";
import { migrateFromFailed, migrateToFailed, migrateToSucceeded } from "./migration-history.ts";

/** rc-code. */
export const Result = {
  Ok: 0,
  InvalidParameter: 2,
  Unimplemented: 3,
  InsufficientPrivilege: 4,
  NotInstalled: 5,
  NotConfigured: 6,
  NotRunning: 7,
  RunningPromoted: 8,
  FailedPromoted: 9,
  Degraded: 190,
  DegradedPromoted: 191,
  Unknown: 193,
} as const;

/** op-status. */
export const Status = {
  Unknown: -2,
  Pending: -1,
  Done: 0,
  Cancelled: 1,
  Timeout: 2,
  NotSupported: 3,
  Error: 4,
  ErrorHard: 5,
  ErrorFatal: 6,
  NotInstalled: 7,
  NotConnected: 8,
  Invalid: 9,
  NoFenceDevice: 10,
  NoSecrets: 11,
} as const;

const AFFECTING = new Set(["monitor", "start", "stop", "promote", "demote", "migrate_to", "migrate_from", "asyncmon"]);

function isRecordedProbe(operation: HistoryOperation): boolean {
  return isProbe(operation.task, operation.intervalMs);
}

/** A probe that failed because the agent or a dependency is missing: the resource is stopped there, and banned. */
export function maskedProbe(operation: HistoryOperation): boolean {
  if (!isRecordedProbe(operation)) return false;
  const { result, status } = operation;
  return result === Result.NotInstalled || result === Result.InvalidParameter || status === Status.NotInstalled;
}

function setActive(entry: HistoryEntry): void {
  const { resource } = entry.state;
  resource.role = topResource(resource).promotable ? Role.Unpromoted : Role.Started;
}

export function applyOperation(state: HistoryState, operation: HistoryOperation): void {
  if (operation.id === "" || !AFFECTING.has(operation.task)) return;
  const { status, result } = operation;
  if (status === undefined || status < Status.Pending || status > Status.NoSecrets || status === Status.Cancelled)
    return;
  if (result === undefined || result < 0 || result > 255) return;
  const entry: HistoryEntry = { state, operation, status, result };
  const expired = checkExpiry(entry);
  remap(entry, expired);
  if (expired && dropExpired(entry, result)) return;
  if (!isBundled(state.resource) && maskedProbe(operation)) {
    maskProbe(entry);
    return;
  }
  if (entry.status === Status.Pending) applyPending(entry);
  else if (entry.status === Status.Done) updateRole(entry, entry.result);
  else applyFailure(entry);
}

/** True if the failure has expired. May schedule clearing of the fail count. */
function checkExpiry(entry: HistoryEntry): boolean {
  const { state, operation } = entry;
  const { cluster, resource, node } = state;
  if (entry.status === Status.NotInstalled) return false;
  const lastFailureEntry = operation.id.endsWith("_last_failure_0");
  const expirationSeconds = millisecondsToSeconds(resource.failureExpirationMs);
  let expired = false;
  let unexpired = 0;
  if (expirationSeconds > 0 && operation.changedAt !== undefined) {
    expired = cluster.now >= operation.changedAt + expirationSeconds && !timeoutSuspended(entry);
    const failures = failureCount(cluster, resource, node, { effective: true, operation });
    unexpired = failures.count;
    const until = failures.lastFailure + expirationSeconds + 1;
    if (unexpired > 0 && cluster.now < until) recheckBy(cluster, until);
  }
  let clear = false;
  if (expired) {
    if (failureCount(cluster, resource, node, { operation }).count > 0) {
      if (unexpired === 0) clear = true;
      else expired = false;
    } else if (lastFailureEntry && resource.remoteReconnectMs > 0) {
      clear = true;
    }
  }
  if (!expired && lastFailureEntry && parametersChanged(entry)) clear = true;
  if (clear) clearExpired(entry);
  return expired && !(isRecordedProbe(operation) && determinesRole(entry.result));
}

function determinesRole(result: number): boolean {
  return (
    result === Result.Ok ||
    result === Result.NotRunning ||
    result === Result.RunningPromoted ||
    result === Result.Degraded ||
    result === Result.DegradedPromoted
  );
}

/** A connection's failure must not expire while its remote node awaits fencing. */
function timeoutSuspended(entry: HistoryEntry): boolean {
  const { cluster, resource } = entry.state;
  const { operation } = entry;
  if (resource.remoteReconnectMs === 0 || !cluster.properties.fencingEnabled) return false;
  if (operation.intervalMs === 0 || operation.task !== "monitor") return false;
  const remote = findNode(cluster, resource.id);
  return remote !== undefined && !remote.remoteFenced;
}

function parametersChanged(entry: HistoryEntry): boolean {
  const { cluster, resource, node } = entry.state;
  const { operation } = entry;
  if (operation.task !== "start" && operation.task !== "monitor") return false;
  if (needsRemoteName(cluster, resource)) {
    cluster.parameterChecks.push({ resource, node, operation, kind: "last-failure" });
    return false;
  }
  const { verdict } = compareDigests(cluster, resource, operation, node);
  return verdict !== "unknown" && verdict !== "match";
}

function clearExpired(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  const clear = clearFailures(cluster, resource, node);
  if (!cluster.properties.fencingEnabled || resource.remoteReconnectMs === 0) return;
  const remote = remoteNodeOf(cluster, resource);
  if (remote !== undefined) {
    orderActions(fenceAction(cluster, remote, undefined, true, undefined, false), clear, Order.FirstImpliesThen);
  }
}

/** Remaps the agent's result and the execution status to their effective values. */
function remap(entry: HistoryEntry, expired: boolean): void {
  const { state, operation } = entry;
  const original = entry.result;
  if (original === Result.Degraded) entry.result = Result.Ok;
  if (original === Result.DegradedPromoted) entry.result = Result.RunningPromoted;
  if (entry.result !== original && !expired && (!state.node.shutdown || state.node.online)) recordFailure(entry);
  if (!isBundled(state.resource) && maskedProbe(operation)) {
    entry.status = Status.Done;
    entry.result = Result.NotRunning;
  }
  if (entry.status === Status.NoFenceDevice || entry.status === Status.NoSecrets) {
    entry.status = Status.ErrorHard;
    return;
  }
  if (entry.status !== Status.Done && entry.status !== Status.Error) return;
  const expected = operation.expected;
  entry.status = expected >= 0 && entry.result === expected ? Status.Done : Status.Error;
  remapResult(entry, expired);
}

function remapResult(entry: HistoryEntry, expired: boolean): void {
  const { state, operation } = entry;
  const { resource } = state;
  const probe = isRecordedProbe(operation);
  const wanted = entry.result === operation.expected;
  switch (entry.result) {
    case Result.Ok:
      if (probe && operation.expected === Result.NotRunning) entry.status = Status.Done;
      break;
    case Result.NotRunning:
      if (probe || wanted || !resource.managed) {
        entry.status = Status.Done;
        resource.role = Role.Stopped;
        state.onFail = OnFail.Ignore;
        resource.nextRole = Role.Unknown;
      }
      break;
    case Result.RunningPromoted:
      if (probe && !wanted) entry.status = Status.Done;
      if (!expired || wanted) resource.role = Role.Promoted;
      break;
    case Result.FailedPromoted:
      if (!expired) resource.role = Role.Promoted;
      entry.status = Status.Error;
      break;
    case Result.NotConfigured:
      entry.status = Status.ErrorFatal;
      break;
    case Result.Unimplemented:
      if (operation.intervalMs > 0) {
        entry.status = Status.NotSupported;
        break;
      }
      if (!expired) blockIfStopFailed(entry);
      entry.status = Status.ErrorHard;
      break;
    case Result.NotInstalled:
    case Result.InvalidParameter:
    case Result.InsufficientPrivilege:
      if (!expired) blockIfStopFailed(entry);
      entry.status = Status.ErrorHard;
      break;
    default:
      if (entry.status === Status.Done) entry.status = Status.Error;
  }
}

/** A hard stop failure on a node that cannot be fenced blocks the resource. */
function blockIfStopFailed(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  if (entry.operation.task !== "stop" || canFence(cluster, node)) return;
  resource.managed = false;
  resource.blocked = true;
}

/** Handles an expired result. Returns true if it is to be ignored. */
function dropExpired(entry: HistoryEntry, original: number): boolean {
  const { state, operation } = entry;
  const { resource, node } = state;
  if (!isBundled(resource) && maskedProbe(operation) && original !== operation.expected) {
    if (resource.role <= Role.Stopped) resource.role = Role.Unknown;
    return true;
  }
  if (entry.result === operation.expected) return false;
  if (operation.intervalMs === 0) return true;
  if (node.online && !node.unclean) {
    operation.rescheduled = true;
    return true;
  }
  return false;
}

function maskProbe(entry: HistoryEntry): void {
  const { resource, node } = entry.state;
  const banned = resource.unique ? resource : topResource(resource);
  updateRole(entry, entry.operation.expected);
  recordFailure(entry);
  addLocation(banned, node, -INFINITY);
  entry.state.cluster.explain?.hardFailure(banned, resource);
}

function recordFailure(entry: HistoryEntry): void {
  const { cluster, resource, node } = entry.state;
  if (!node.online) return;
  const key = entry.operation.element.attributes["operation_key"] ?? entry.operation.id;
  if (cluster.failed.some((known) => known.node === node && known.key === key)) return;
  cluster.failed.push({ resource, node, key, operation: entry.operation });
}

/** True if the same operation has failed since this pending entry was recorded. */
function failureIsNewer(entry: HistoryEntry): boolean {
  const { lastFailure } = entry.state;
  const { operation } = entry;
  if (lastFailure === undefined || lastFailure.task !== operation.task) return false;
  if (lastFailure.element.attributes["interval"] === undefined) return false;
  if (lastFailure.intervalMs !== operation.intervalMs) return false;
  const [failed, requested] = [changeOf(lastFailure), changeOf(operation)];
  return failed !== undefined && requested !== undefined && failed >= requested;
}

/** last-rc-change in epoch seconds: 0 if absent, undefined if malformed. */
function changeOf(operation: HistoryOperation): number | undefined {
  return operation.element.attributes["last-rc-change"] === undefined ? 0 : operation.changedAt;
}

function applyPending(entry: HistoryEntry): void {
  if (failureIsNewer(entry)) return;
  const { cluster, resource, node } = entry.state;
  const { operation } = entry;
  if (operation.task === "start") {
    resource.startPending = true;
    setActive(entry);
  } else if (operation.task === "promote") {
    resource.role = Role.Promoted;
  } else if (operation.task === "migrate_to" && node.unclean) {
    const target = findNode(cluster, operation.element.attributes["migrate_target"]);
    if (target !== undefined) simpleAction(cluster, resource, "stop", target, false);
  }
  if (resource.pendingAction !== undefined || isRecordedProbe(operation)) return;
  resource.pendingAction = operation.task;
  resource.pendingNode = node;
}

function updateRole(entry: HistoryEntry, result: number): void {
  const { state, operation } = entry;
  const { resource } = state;
  let clears = false;
  if (result === Result.NotInstalled || (!isBundled(resource) && maskedProbe(operation))) {
    resource.role = Role.Stopped;
  } else if (result === Result.NotRunning) {
    clears = true;
  } else {
    clears = roleAfterSuccess(entry);
  }
  if (clears) clearPastFailure(entry);
}

function roleAfterSuccess(entry: HistoryEntry): boolean {
  const { state, operation } = entry;
  const { resource } = state;
  switch (operation.task) {
    case "monitor": {
      const key = (entry: HistoryOperation) => entry.element.attributes["operation_key"] ?? entry.id;
      const same = state.lastFailure !== undefined && key(state.lastFailure) === key(operation);
      if (resource.role < Role.Started) setActive(entry);
      return same;
    }
    case "start":
    case "migrate_from":
      resource.role = Role.Started;
      return true;
    case "stop":
      resource.role = Role.Stopped;
      return true;
    case "promote":
      resource.role = Role.Promoted;
      return true;
    case "demote":
      resource.role = Role.Unpromoted;
      return state.onFail === OnFail.Demote;
    case "migrate_to":
      migrateToSucceeded(entry);
      return false;
    default:
      if (resource.role < Role.Started) setActive(entry);
      return false;
  }
}

/** A later success clears an earlier failure, unless its on-fail policy requires an operator. */
function clearPastFailure(entry: HistoryEntry): void {
  const { state } = entry;
  const severe: readonly OnFail[] = [OnFail.Stop, OnFail.Ban, OnFail.Standby, OnFail.Fence];
  if (severe.includes(state.onFail)) return;
  if (state.onFail === OnFail.ResetRemote && state.resource.remoteReconnectMs > 0) return;
  state.onFail = OnFail.Ignore;
  state.resource.nextRole = Role.Unknown;
}

function failureHandling(entry: HistoryEntry): { onFail: OnFail; role: Role } {
  const { cluster, resource, node } = entry.state;
  const { task, intervalMs } = entry.operation;
  const config = operationConfig(resource, task, intervalMs);
  const meta = operationMeta(cluster, resource, node, task, intervalMs, config);
  const onFail = onFailOf(cluster, resource, task, intervalMs, meta.get("on-fail"));
  return { onFail, role: roleAfterFailure(resource, task, onFail) };
}

function applyFailure(entry: HistoryEntry): void {
  const { state, operation } = entry;
  const { cluster, resource, node } = state;
  const top = resource.unique ? resource : topResource(resource);
  const handling = failureHandling(entry);
  if (entry.status === Status.NotInstalled) {
    if (handling.onFail === OnFail.Ignore) state.onFail = OnFail.Ban;
    addLocation(top, node, -INFINITY);
    countFailure(entry, handling);
    cluster.explain?.hardFailure(top, resource);
    return;
  }
  if (entry.status === Status.NotConnected && node.remoteKind && node.remote?.managed) {
    node.remote.failed = true;
    node.remote.stopIfFailed = true;
  }
  const inContainer = handling.onFail === OnFail.RestartContainer;
  if (handling.onFail === OnFail.Ignore || (inContainer && operation.task === "stop")) {
    updateRole(entry, operation.expected);
    resource.ignoreFailure = true;
    recordFailure(entry);
    if (inContainer && state.onFail <= OnFail.Restart) state.onFail = handling.onFail;
    return;
  }
  countFailure(entry, handling);
  if (entry.status === Status.ErrorHard) addLocation(top, node, -INFINITY);
  else if (entry.status === Status.ErrorFatal) banEverywhere(cluster, top);
  cluster.explain?.hardFailure(top, resource);
}

function countFailure(entry: HistoryEntry, handling: { onFail: OnFail; role: Role }): void {
  const { state, operation } = entry;
  const { cluster, resource } = state;
  state.lastFailure = operation;
  const probe = isRecordedProbe(operation);
  if (cluster.properties.symmetric || entry.result !== Result.NotInstalled) recordFailure(entry);
  if (state.onFail < handling.onFail) state.onFail = handling.onFail;
  roleAfterFailedTask(entry, handling.onFail);
  if (probe && entry.result === Result.NotInstalled) resource.role = Role.Stopped;
  else if (resource.role < Role.Started) setActive(entry);
  if (handling.role !== Role.Started && resource.nextRole < handling.role) resource.nextRole = handling.role;
  if (handling.role === Role.Stopped) {
    const parent = resource.parent === undefined ? resource : topResource(resource);
    replaceWithBan(cluster, isAnonymousClone(parent) ? parent : resource);
  }
}

function roleAfterFailedTask(entry: HistoryEntry, onFail: OnFail): void {
  const { resource, node } = entry.state;
  switch (entry.operation.task) {
    case "stop":
      addLocation(resource, node, -INFINITY);
      break;
    case "migrate_to":
      migrateToFailed(entry);
      break;
    case "migrate_from":
      migrateFromFailed(entry);
      break;
    case "promote":
      resource.role = Role.Promoted;
      break;
    case "demote":
      if (onFail === OnFail.Block) {
        resource.role = Role.Promoted;
        resource.nextRole = Role.Stopped;
      } else if (entry.result === Result.NotRunning) {
        resource.role = Role.Stopped;
      } else {
        resource.role = Role.Unpromoted;
      }
      break;
    default:
  }
}
