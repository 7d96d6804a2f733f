// Builds the status's resource tree from the configuration and the operation histories.

import { append } from "../../kernel/objects.ts";
import { isPromotable, poolOf } from "../cib/pools.ts";
import type { RemoteNode } from "../cib/remote-nodes.ts";
import { isUnmanagedBy, roleLimitOf } from "../cib/resource-settings.ts";
import { agentOf, type ConfiguredResource, isDisabled } from "../cib/resources.ts";
import { eachInSteps, type Steps } from "../steps.ts";
import { compareText } from "../values/text.ts";
import type { ResourceOnNode } from "./history.ts";
import type { Activity, ResourceStatus } from "./schema.ts";

/** Adds activities to the tree of stopped resources, and appends the orphans. */
export function* resourceTree(
  stopped: readonly ResourceStatus[],
  histories: readonly ResourceOnNode[],
  remotes: ReadonlyMap<string, RemoteNode>,
): Steps<ResourceStatus[]> {
  const byBase = new Map<string, ResourceOnNode[]>();
  yield* eachInSteps(histories, (history) => append(byBase, history.base, history));
  // The connection of a guest is implicit, and no orphan.
  const used = new Set(remotes.keys());
  const tree: ResourceStatus[] = [];
  yield* eachInSteps(stopped, (resource) => tree.push(filled(resource, byBase, used)));
  return [...tree, ...orphans(byBase, used, tree)];
}

export function topOf(resource: ConfiguredResource): ConfiguredResource {
  return resource.parent === undefined ? resource : topOf(resource.parent);
}

/** True in a promotable clone whose options keep all instances unpromoted. */
export function isKeptUnpromoted(primitive: ConfiguredResource): boolean {
  const pool = poolOf(topOf(primitive));
  return pool?.promotable === true && (pool.promotedMax === 0 || roleLimitOf(primitive.meta) === "Unpromoted");
}

function kindOf(resource: ConfiguredResource): ResourceStatus["kind"] {
  const { name } = resource.config;
  if (name === "clone" || name === "master") return isPromotable(resource) ? "promotable" : "clone";
  return name === "group" || name === "bundle" ? name : "primitive";
}

/** A resource of the stopped tree, with its activities. Adds the ids that it handles to `used`. */
function filled(
  stopped: ResourceStatus,
  byBase: ReadonlyMap<string, readonly ResourceOnNode[]>,
  used: Set<string>,
): ResourceStatus {
  const { id, kind } = stopped;
  if (kind === "primitive" && stopped.members.length === 0 && !byBase.has(id)) return stopped;
  used.add(id);
  const members = stopped.members.map((member) => filled(member, byBase, used));
  const activities =
    kind === "primitive" ? activitiesOf(byBase.get(id) ?? []) : kind === "bundle" ? containers(id, byBase) : [];
  const failed = activities.some((activity) => activity.failed) || members.some((member) => member.failed);
  return { ...stopped, failed, activities, members };
}

export function stoppedStatus(resource: ConfiguredResource): ResourceStatus {
  const { id, meta } = resource;
  const kind = kindOf(resource);
  return {
    id,
    kind,
    ...(kind === "primitive" ? { agent: agentOf(resource) } : {}),
    ...(kind === "primitive" && isKeptUnpromoted(resource) ? { keptUnpromoted: true } : {}),
    disabled: isDisabled(resource),
    managed: !isUnmanagedBy(meta, "is-managed"),
    maintenance: isUnmanagedBy(meta, "maintenance"),
    orphan: false,
    failed: false,
    activities: [],
    members: resource.children.map(stoppedStatus),
  };
}

/** The active, failed, pending or unknown instances, sorted by node. */
function activitiesOf(histories: readonly ResourceOnNode[]): Activity[] {
  const activities: Activity[] = [];
  for (const { activity } of histories)
    if (activity.role !== "Stopped" || activity.failed || activity.unknown || activity.pending !== undefined)
      activities.push(activity);
  if (activities.length < 2) return activities;
  return activities.sort((a, b) => compareText(a.node, b.node) || compareText(a.instance ?? "", b.instance ?? ""));
}

/** A bundle's containers are implicit resources: BUNDLE-docker-0 and so on. */
function containers(id: string, byBase: ReadonlyMap<string, readonly ResourceOnNode[]>): Activity[] {
  const found: ResourceOnNode[] = [];
  for (const [base, histories] of byBase) {
    if (/^-(docker|podman|rkt)-\d+$/.test(base.slice(id.length)) && base.startsWith(id)) found.push(...histories);
  }
  return activitiesOf(found);
}

function orphans(
  byBase: ReadonlyMap<string, readonly ResourceOnNode[]>,
  used: ReadonlySet<string>,
  tree: readonly ResourceStatus[],
): ResourceStatus[] {
  const bundles = tree.filter((resource) => resource.kind === "bundle").map((resource) => `${resource.id}-`);
  const found: ResourceStatus[] = [];
  for (const [id, histories] of byBase) {
    if (used.has(id) || bundles.some((prefix) => id.startsWith(prefix))) continue;
    const activities = activitiesOf(histories);
    if (activities.length === 0) continue;
    const failed = activities.some((activity) => activity.failed);
    const agent = histories[0]?.agent ?? "";
    const flags = { disabled: false, managed: true, maintenance: false, orphan: true, failed };
    found.push({ id, kind: "primitive", agent, ...flags, activities, members: [] });
  }
  return found.sort((a, b) => compareText(a.id, b.id));
}
