// `systole status --check`: reduces the status to a health level and its findings, for monitoring systems.

import { clusterRemarks, failureText, leftRunningText, quorumReason } from "./format.ts";
import { isConnection, isDisabledNode, isLeaf, isRemote } from "./kinds.ts";
import { degradations, degradationText } from "./reports.ts";
import type { ClusterStatus, NodeStatus, ResourceStatus } from "./schema.ts";

/** Indexed by the exit codes of monitoring plugins. */
export const LEVELS = ["OK", "WARNING", "CRITICAL", "UNKNOWN"] as const;
export type Level = 0 | 1 | 2 | 3;

export interface Finding {
  readonly level: 1 | 2;
  readonly text: string;
}

/** Most severe first. Resources that are down, and a cluster that cannot act, are critical. */
export function findingsOf(status: ClusterStatus): Finding[] {
  const { quorum, nodes, resources, failures, problems } = status;
  const found: Finding[] = [];
  // A node that has just started is not in the cluster yet.
  if (!quorum.quorate || !quorum.primary)
    found.push({ level: quorum.established && !quorum.unfenced ? 2 : 1, text: quorumReason(status) });
  for (const node of nodes) {
    const { name, state, standby, maintenance, kind, leftRunning } = node;
    if (kind === "ping" || isDisabledNode(node)) continue;
    if (leftRunning !== undefined) found.push({ level: 1, text: `${name} is ${leftRunningText(leftRunning)}` });
    else if (state === "unclean") found.push({ level: 2, text: `node ${name} is lost and not fenced yet` });
    else if (state !== "online") found.push({ level: 1, text: `node ${name} is ${state}` });
    if (standby) found.push({ level: 1, text: `node ${name} is in standby` });
    if (maintenance && !status.maintenance) found.push({ level: 1, text: `node ${name} is in maintenance` });
  }
  found.push(...outageFindings(status));
  for (const { id, activities } of promotablePrimitives(resources))
    for (const { node, pending } of activities)
      if (pending !== undefined) found.push({ level: 1, text: `${id} is ${pending} on ${node}` });
  for (const one of degradations(resources)) found.push({ level: one.isOutage ? 2 : 1, text: degradationText(one) });
  for (const { text, tone } of clusterRemarks(status)) {
    if (tone === "warn" || tone === "bad") found.push({ level: tone === "bad" ? 2 : 1, text });
  }
  for (const text of [...failures.map(failureText), ...problems]) found.push({ level: 1, text });
  const worstFirst = found.sort((a, b) => b.level - a.level);
  return worstFirst.filter(({ text }, at) => worstFirst.findIndex((one) => one.text === text) === at);
}

/** The resources that should serve, and are not known to. */
export function outageFindings({ resources, maintenance }: ClusterStatus): Finding[] {
  const unpromoted = maintenance ? [] : resources.filter(lacksPromotedInstance);
  return [
    ...resources.flatMap((resource) => resourceFindings(resource, false)),
    ...unpromoted.map(({ id }): Finding => ({ level: 2, text: `${id} has no promoted instance` })),
  ];
}

/** An enabled resource must be running or starting somewhere. */
function resourceFindings(resource: ResourceStatus, disabledAbove: boolean): Finding[] {
  const { id, members, activities } = resource;
  const disabled = disabledAbove || resource.disabled;
  if (!isLeaf(resource)) return members.flatMap((member) => resourceFindings(member, disabled));
  if (isConnection(resource)) return [];
  if (activities.some(({ blocked }) => blocked)) {
    return [{ level: 2, text: `${id} has failed, and recovery is blocked` }];
  }
  const doubtful = activities.filter(({ unclean, leftRunning }) => unclean && !leftRunning).map(({ node }) => node);
  if (doubtful.length > 0) return [{ level: 2, text: `${id} is UNCLEAN on ${doubtful.join(", ")}` }];
  const isUp = activities.some(({ role, failed, pending }) => pending !== undefined || (role !== "Stopped" && !failed));
  if (isUp || disabled) return [];
  const { unprobedOn } = resource;
  return [
    { level: 2, text: unprobedOn === undefined ? `${id} does not run` : `${id} is not probed on ${unprobedOn} yet` },
  ];
}

/** True for a promotable clone that runs and should have a promoted instance, but neither has one nor is getting one. */
export function lacksPromotedInstance(resource: ResourceStatus): boolean {
  const instances = promotablePrimitives([resource])
    .filter((one) => one.managed && !one.maintenance && !one.disabled && !one.keptUnpromoted)
    .flatMap(({ activities }) => activities);
  const runs = instances.some(({ role, failed }) => role !== "Stopped" && !failed);
  return runs && !instances.some(({ role, pending }) => role === "Promoted" || pending === "promoting");
}

export function promotablePrimitives(resources: readonly ResourceStatus[], isPromotable = false): ResourceStatus[] {
  return resources.flatMap((resource) => {
    const { kind, members } = resource;
    if (kind === "primitive") return isPromotable ? [resource] : [];
    const hasRoles = members.some(({ activities }) =>
      activities.some(({ role }) => role === "Promoted" || role === "Unpromoted"),
    );
    return promotablePrimitives(members, isPromotable || kind === "promotable" || (kind === "bundle" && hasRoles));
  });
}

/** A node that could host a replica. */
export interface ReplicaSlot {
  readonly resource: string;
  readonly node: string;
}

/** The online nodes without a report from a promotable resource that reports elsewhere. Only the scheduler knows whether a replica belongs there. */
export function silentSlots({ resources, nodes }: ClusterStatus): ReplicaSlot[] {
  const online = nodes.filter(({ state }) => state === "online");
  return promotablePrimitives(resources).flatMap(({ id, activities }) => {
    const reporting = activities.filter(({ detail, figures }) => (detail ?? figures) !== undefined);
    const silent = online.filter(({ name }) => !reporting.some(({ node }) => node === name));
    return reporting.length === 0 ? [] : silent.map(({ name }) => ({ resource: id, node: name }));
  });
}

/** How many members, and how many remote and guest nodes, are online. */
export function countOnline(
  nodes: readonly NodeStatus[],
): Record<"members" | "remotes", { online: number; all: number }> {
  const count = (some: readonly NodeStatus[]) => ({
    online: some.filter(({ state }) => state === "online").length,
    all: some.length,
  });
  return { members: count(nodes.filter(({ kind }) => kind === "member")), remotes: count(nodes.filter(isRemote)) };
}

export function countRunning(resources: readonly ResourceStatus[]): { readonly running: number; readonly all: number } {
  let running = 0;
  let all = 0;
  for (const { kind, activities, members } of resources) {
    const below = countRunning(members);
    const runs = activities.some((one) => one.role !== "Stopped" && !one.failed && (!one.unclean || one.leftRunning));
    const counts = isLeaf({ kind, members });
    running += below.running + (counts && runs ? 1 : 0);
    all += below.all + (counts ? 1 : 0);
  }
  return { running, all };
}
