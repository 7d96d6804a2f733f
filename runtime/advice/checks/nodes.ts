// Finds the problems of nodes: lost, not fenced, offline, impossible to fence, or short of disk space.

import { readFencingLoss, UNFENCEABLE_ATTRIBUTE } from "../../model/records/unfenceable.ts";
import { isDisabledNode, isRemote, withMembers } from "../../model/status/kinds.ts";
import { needsFence } from "../../model/status/nodes.ts";
import type { Problem } from "../../model/status/problem-schema.ts";
import type {
  ClusterStatus,
  FenceAdvice,
  FencingRecord,
  NodeStatus,
  ResourceStatus,
} from "../../model/status/schema.ts";
import { failedFenceMessage } from "../table/fencing.ts";
import { newestFirst } from "../table/phrases.ts";
import { problem } from "../table.ts";
import { isKnownToRun, lacksQuorum } from "./cluster.ts";

export function nodeProblems(status: ClusterStatus): Problem[] {
  const nodes = status.nodes.filter(({ kind }) => kind !== "ping");
  return [
    ...nodes.flatMap((node) => stateProblems(status, node)),
    ...unfenceableProblems(status),
    ...nodes.flatMap(sharedDiskProblems),
    ...nodes.flatMap(diskProblems),
  ];
}

export function diskProblems({ name, diskFreeBelowMiB }: NodeStatus): Problem[] {
  return diskFreeBelowMiB === undefined ? [] : [problem("disk-low", name, diskFreeBelowMiB)];
}

/**
 * The problem of an online node that cannot read the fencing disk. A node with `fenceAdvice` is left out, because
 * `unfenceableProblems` reports it.
 */
function sharedDiskProblems({ name, state, attributes, fenceAdvice }: NodeStatus): Problem[] {
  const isLost = state === "online" && readFencingLoss(attributes[UNFENCEABLE_ATTRIBUTE]) === "disk";
  return isLost && fenceAdvice === undefined ? [problem("shared-disk-lost", name)] : [];
}

/** The problems that follow from the state of one node. The first case that applies decides. */
function stateProblems(status: ClusterStatus, node: NodeStatus): Problem[] {
  const { state, leftRunning, connection, waitingFence } = node;
  const isGuest = connection?.host !== undefined;
  // A guest node returns together with the member that has left it running, so only that member is reported.
  const isLeftByHost = isGuest && status.nodes.some((other) => other.kind === "member" && other.leftRunning);

  if (leftRunning !== undefined) return isLeftByHost ? [] : [problem("node-left-running", node, leftRunning)];
  if (waitingFence !== undefined)
    return [problem("fence-waits", node.name, waitingFence), ...restrictions(status, node)];
  if (state === "online") return restrictions(status, node);

  const unknown = isRemote(node) && !lacksQuorum(status) ? unknownOn(status.resources, node.name) : [];
  if (unknown.length > 0) return [problem("remote-unobserved", node, unknown)];
  if (state === "pending" && needsFence(node) && !lacksQuorum(status)) return [uncleanProblem(status, node)];
  if (state === "pending" || state === "shutting-down") return [problem("node-changing", node)];

  // Without quorum nobody here can fence a node, and the problem `no-quorum` names the missing ones.
  if (lacksQuorum(status)) return [];

  if (connection?.lacksKey) {
    const held = waitingFor(status.resources, node.name);
    return [problem(state === "unclean" ? "unclean-key-missing" : "remote-key-missing", node, held)];
  }
  if (state === "unclean") return [isGuest ? problem("node-unclean", node, []) : uncleanProblem(status, node)];
  return isDisabledNode(node) || isKnownToRun(status, node) ? [] : offlineProblems(status, node);
}

/**
 * The problems of a node in standby or in maintenance. `leftBehind` lists the modes that the configuration sets. Any
 * other comes from a transient attribute.
 */
function restrictions({ leftBehind, maintenance }: ClusterStatus, node: NodeStatus): Problem[] {
  const modes = [...(node.standby ? ["standby"] : []), ...(node.maintenance && !maintenance ? ["maintenance"] : [])];
  return modes.map((mode) => {
    const isConfigured = leftBehind.some((override) => override.node === node.name && override.kind === mode);
    return problem(isConfigured ? "node-override" : "node-restricted", node.name, mode);
  });
}

function offlineProblems(status: ClusterStatus, { name, connection }: NodeStatus): Problem[] {
  const fence = status.fencingHistory.findLast(
    ({ target, state, action }) => target === name && state === "done" && action !== "on",
  );
  if (connection === undefined) return [problem("node-offline", name, fence)];

  const { state, host, bundle } = connection;
  if (state === "not-joined") return [problem("remote-not-joined", name)];
  if (state === "fenced") return [problem("remote-fenced", name, fence)];
  // A guest that does not run is a problem of its machine.
  if (state === "stopped") return host && !bundle ? [] : [problem("remote-stopped", name, connection)];

  const [failure] = newestFirst(status.failedOperations.filter(({ resource }) => resource === name));
  return [problem("node-unreachable", name, connection, failure)];
}

function uncleanProblem(status: ClusterStatus, node: NodeStatus): Problem {
  const held = waitingFor(status.resources, node.name);
  const fence = failedFence(status, node.name);
  if (fence || node.fenceAdvice) return problem("fence-failed", node, held, fence);
  return problem(isFenceHeld(status, node.name) ? "fence-held" : "node-unclean", node, held);
}

/**
 * Whether maintenance mode keeps the node from being fenced. The scheduler plans no fence then, but a fence that was
 * already under way goes on.
 */
export function isFenceHeld(
  { maintenance, fencingHistory }: Pick<ClusterStatus, "maintenance" | "fencingHistory">,
  node: string,
): boolean {
  return maintenance && !fencingHistory.some(({ target, state }) => target === node && state === "pending");
}

/** The last completed fence of a node, if it failed. It counts however old it is, and also while a retry is pending. */
function failedFence({ fencingHistory }: ClusterStatus, node: string): FencingRecord | undefined {
  const last = fencingHistory.findLast(({ target, state }) => target === node && state !== "pending");
  return last?.state === "failed" ? last : undefined;
}

export function failedFences(status: ClusterStatus): string[] {
  const unclean = status.nodes.filter(needsFence);
  return unclean.flatMap(({ name }) => failedFence(status, name) ?? []).map(failedFenceMessage);
}

/** The ids of the enabled resources that wait for the fence of this node, because they may be active there. */
function waitingFor(resources: readonly ResourceStatus[], node: string): string[] {
  return resources.flatMap(({ id, disabled, activities, unprobedOn, members }) => {
    if (disabled) return [];
    const isHeld = unprobedOn === node || activities.some((activity) => activity.node === node && activity.unclean);
    return [...(isHeld ? [id] : []), ...waitingFor(members, node)];
  });
}

function unknownOn(resources: readonly ResourceStatus[], node: string): string[] {
  return resources
    .flatMap(withMembers)
    .filter(({ activities }) => activities.some((activity) => activity.node === node && activity.unknown))
    .map(({ id }) => id);
}

/**
 * Reports the nodes that cannot be fenced, as one problem for each cause. If there is no device at all, only the
 * cluster as a whole is reported (cluster.ts).
 */
function unfenceableProblems(status: ClusterStatus): Problem[] {
  const byGap = new Map<string, { readonly advice: FenceAdvice; readonly names: readonly string[] }>();
  for (const node of status.fencing.devices === 0 ? [] : status.nodes) {
    const { name, fenceAdvice: advice } = node;
    // A node that already waits for its fence is reported by `uncleanProblem`.
    if (advice === undefined || (needsFence(node) && !lacksQuorum(status))) continue;
    const key = JSON.stringify(advice);
    byGap.set(key, { advice, names: [...(byGap.get(key)?.names ?? []), name] });
  }
  return [...byGap.values()].map(({ advice, names }) => problem("unfenceable", names, advice));
}
