// Stage: builds the transition graph for the controller.

import { given } from "../../../kernel/objects.ts";
import { parseIntervalMs } from "../../../model/values/duration.ts";
import { INFINITY, leadingInteger } from "../../../model/values/score.ts";
import type { GraphAction, GraphPrimitive, Synapse, TransitionGraph } from "../../transition.ts";
import { actionMeta, hasFlag, isShared, setFlag } from "../action/action.ts";
import { pseudoAction } from "../action/actions.ts";
import { bundleHostName, metaName } from "../action/digests.ts";
import { priorityDecides } from "../action/fencing-details.ts";
import { actionCause } from "../explain/causes/action-cause.ts";
import { fencingReason } from "../explain/causes/fencing-cause.ts";
import type { RecordedCluster } from "../explain/recorder.ts";
import { createNotifications } from "../operations/notify.ts";
import { routerFor } from "../operations/remote-orders.ts";
import { belongsInGraph, mergeInputs, waitsFor } from "../orders/graph-inputs.ts";
import { parametersOf } from "../state/attributes.ts";
import type { Attributes } from "../state/graph-attributes.ts";
import { type Action, type Cluster, Flag, type Node, type Resource, Variant } from "../state/state.ts";
import { currentNode, findNode, isGuestNode, launcherOf } from "../state/tree.ts";
import { feasibleSynapses } from "./feasible.ts";

/** Adds the actions of a resource and its descendants. */
export function addResourceToGraph(cluster: Cluster, resource: Resource): void {
  for (let i = resource.actions.length - 1; i >= 0; i -= 1) {
    const action = resource.actions[i];
    if (action !== undefined) addToGraph(cluster, action);
  }
  for (const child of resource.children) child.methods.addToGraph(child);
}

/** Creates a clone's notifications, and adds its actions. */
export function addCloneToGraph(cluster: Cluster, clone: Resource): void {
  for (let i = clone.actions.length - 1; i >= 0; i -= 1) {
    const action = clone.actions[i];
    if (action !== undefined) clone.methods.actionFlags(action, undefined);
  }
  createNotifications(cluster, clone);
  for (const child of clone.children) child.methods.addToGraph(child);
  addResourceToGraph(cluster, clone);
}

/** Adds the bundled resource's actions, then those of each replica's IP address, container and connection. */
export function addBundleToGraph(_cluster: Cluster, bundle: Resource): void {
  const child = bundle.bundle?.child;
  child?.methods.addToGraph(child);
  for (const { ip, container, remote } of bundle.bundle?.replicas ?? []) {
    ip?.methods.addToGraph(ip);
    container.methods.addToGraph(container);
    remote?.methods.addToGraph(remote);
  }
}

function addToGraph(cluster: Cluster, action: Action): void {
  mergeInputs(action);
  if (hasFlag(action, Flag.InGraph) || !belongsInGraph(action)) return;
  setFlag(action, Flag.InGraph);
  cluster.graphed.push(action);
  for (const relation of action.inputs) if (waitsFor(action, relation)) relation.graphed = true;
}

function changedMaintenance(cluster: Cluster): Node[] {
  return cluster.sortedNodes.filter((node) => node.remoteKind && node.maintenance !== node.remoteMaintenance);
}

export function collectGraph(cluster: Cluster): void {
  // Parameter rules first evaluated while building the graph do not affect its recheck-by attribute.
  cluster.announcedRecheckAt = cluster.recheckAt;
  for (const resource of cluster.resources) resource.methods.addToGraph(resource);
  if (changedMaintenance(cluster).length > 0) setFlag(pseudoAction(cluster, "maintenance_nodes"), Flag.AlwaysInGraph);
  for (let i = cluster.actions.length - 1; i >= 0; i -= 1) {
    const action = cluster.actions[i];
    if (action !== undefined) addToGraph(cluster, action);
  }
}

export function exportGraph(cluster: RecordedCluster): TransitionGraph {
  const { properties } = cluster;
  const planned: Synapse[] = [];
  for (const action of cluster.graphed) {
    const own = hasFlag(action, Flag.Urgent) ? INFINITY : 0;
    const priority = action.resource === undefined ? own : Math.max(own, action.resource.priority);
    planned.push({
      id: planned.length,
      priority: Math.max(0, priority),
      action: exportAction(cluster, action),
      inputs: inputsOf(action),
    });
  }
  const synapses = feasibleSynapses(cluster, planned);
  const never = synapses.length === planned.length ? undefined : droppedSynapses(cluster, planned, synapses);
  const migrationLimit = leadingInteger(properties.migrationLimit) ?? 0;
  return {
    clusterDelayMs: parseIntervalMs(properties.clusterDelay),
    stonithTimeoutMs: parseIntervalMs(properties.fencingTimeout),
    batchLimit: leadingInteger(properties.batchLimit) ?? 0,
    ...(migrationLimit > 0 ? { migrationLimit } : {}),
    attributes: {
      "cluster-delay": properties.clusterDelay,
      "fencing-timeout": properties.fencingTimeout,
      "failed-stop-offset": "INFINITY",
      "failed-start-offset": properties.startFailureFatal ? "INFINITY" : "1",
      "batch-limit": properties.batchLimit,
      ...(migrationLimit > 0 ? { "migration-limit": properties.migrationLimit } : {}),
      ...(cluster.announcedRecheckAt > 0 ? { "recheck-by": String(cluster.announcedRecheckAt) } : {}),
    },
    synapses,
    ...given({ never }),
    ...(cluster.recheckAt > 0 ? { recheckAtEpochSeconds: cluster.recheckAt } : {}),
  };
}

/** The dropped synapses, and the unscheduled actions that they wait for. */
function droppedSynapses(
  cluster: RecordedCluster,
  planned: readonly Synapse[],
  synapses: readonly Synapse[],
): NonNullable<TransitionGraph["never"]> {
  const kept = new Set(synapses);
  const awaited = new Set<Action>();
  for (const action of cluster.graphed) {
    for (const { graphed, first } of action.inputs) if (graphed && !hasFlag(first, Flag.InGraph)) awaited.add(first);
  }
  return {
    synapses: planned.filter((synapse) => !kept.has(synapse)),
    awaited: [...awaited].map((action) => exportAction(cluster, action)),
  };
}

const NO_INPUTS: readonly number[] = [];

function inputsOf(action: Action): readonly number[] {
  let count = 0;
  let last: Action | undefined;
  for (const { graphed, first } of action.inputs) {
    if (!graphed) continue;
    count += 1;
    last = first;
  }
  if (last === undefined) return NO_INPUTS;
  if (count === 1) return [last.id];
  const ids: number[] = [];
  for (const { graphed, first } of action.inputs) if (graphed) ids.push(first.id);
  return ids;
}

function kindOf(action: Action): GraphAction["kind"] {
  const { task } = action;
  const kind = (action.flags & Flag.Pseudo) !== 0 ? "pseudo" : "resource";
  if (task === "stonith") return kind === "pseudo" ? "pseudo" : "cluster";
  return task === "do_shutdown" || task === "clear_failcount" || task === "lrm_delete" ? "cluster" : kind;
}

/** The operation key for an instance whose history uses another id. */
function historyKey(action: Action, historyId: string): string {
  if (action.task === "notify") {
    return `${historyId}_${actionMeta(action, "notify_type")}_notify_${actionMeta(action, "notify_operation")}_0`;
  }
  return `${historyId}_${action.cancelTask ?? action.task}_${Number(actionMeta(action, "interval") ?? 0)}`;
}

function exportAction(cluster: RecordedCluster, action: Action): GraphAction {
  const { resource, kind: shared, task } = action;
  const kind = kindOf(action);
  // Pseudo-actions have no node, except for the fencing of guests.
  const node = kind === "pseudo" && task !== "stonith" ? undefined : action.node;
  const uuid = shared === undefined ? action.key : shared.uuid;
  const historyId = resource?.historyId;
  const router = node?.remoteKind === true ? routerFor(action, actionMeta(action, "notify_operation")) : undefined;
  const exported: GraphAction = {
    id: action.id,
    kind,
    operation: task,
    operationKey: historyId === undefined ? uuid : historyKey(action, historyId),
    internalOperationKey: historyId === undefined ? undefined : uuid,
    node: node?.name,
    nodeId: node?.id,
    routerNode: router?.name,
    primitive: resource === undefined || hasFlag(action, Flag.Pseudo) ? undefined : primitiveOf(resource),
    attributes: sharedAttributes(cluster, action),
    downed: node === undefined ? undefined : downedBy(cluster, action, node),
    maintenance: task === "maintenance_nodes" && kind === "pseudo" ? maintenanceOf(cluster) : undefined,
    ...(task === "stonith" && priorityDecides(cluster) ? { priorityDecides: true } : {}),
  };
  if (cluster.explain === undefined) {
    // The fencing history needs the cause even without `explain`.
    if (task !== "stonith" || node === undefined) return exported;
    return { ...exported, cause: fencingReason(node, action.reason, actionMeta(action, "stonith_action")) };
  }
  const cause = actionCause(cluster, cluster.explain, action);
  return cause === undefined ? exported : { ...exported, cause };
}

function maintenanceOf(cluster: Cluster) {
  return changedMaintenance(cluster).map((node) => ({
    id: node.id,
    attributes: { node_in_maintenance: node.maintenance ? "1" : "0" },
  }));
}

function primitiveOf(resource: Resource): GraphPrimitive {
  resource.exported ??= makePrimitive(resource);
  return resource.exported;
}

function makePrimitive(resource: Resource): GraphPrimitive {
  const { historyId: known, configId, meta } = resource;
  let { id } = resource;
  let longId: string | undefined;
  if (resource.removed && known !== undefined) {
    longId = id;
    id = known;
  } else if (!resource.unique) {
    longId = known !== undefined && known !== configId ? known : id;
    id = configId;
  }
  return { id, longId, class: meta.get("class") ?? "", provider: meta.get("provider"), type: meta.get("type") ?? "" };
}

function downedBy(cluster: Cluster, action: Action, node: Node): string[] | undefined {
  if (action.task === "do_shutdown") return [node.id];
  if (action.task === "stonith") {
    const how = actionMeta(action, "stonith_action");
    if (how !== "off" && how !== "reboot") return undefined;
    const guests: string[] = [];
    for (const resource of node.running) {
      if (!resource.remoteConnection || resource.launcher === undefined) continue;
      const guest = findNode(cluster, resource.id);
      if (guest !== undefined) guests.push(guest.id);
    }
    return [node.id, ...guests];
  }
  const { resource } = action;
  if (!resource?.remoteConnection || action.task !== "stop") return undefined;
  const migrating = action.inputs.some(
    ({ first }) => first.resource?.id === resource.id && first.task === "migrate_from",
  );
  return migrating ? undefined : [resource.id];
}

function putMeta(cluster: Cluster, all: Attributes, name: string, value: string): void {
  let exported = cluster.metaNames.get(name);
  if (exported === undefined) {
    exported = name.includes("#") || name.includes(":") ? NOT_EXPORTED : metaName(name);
    cluster.metaNames.set(name, exported);
  }
  if (exported !== NOT_EXPORTED) all.put(exported, value);
}

const NOT_EXPORTED = "";

/** Most actions of a kind have the same attributes, so they are cached. */
function sharedAttributes(cluster: Cluster, action: Action): Readonly<Record<string, string>> {
  const { kind, resource, node, meta, extra } = action;
  const same =
    kind !== undefined &&
    resource?.variant === Variant.Primitive &&
    resource.parameters !== undefined &&
    !resource.remoteConnection &&
    (meta === undefined || isShared(meta)) &&
    (extra === undefined || extra.size === 0) &&
    (node === undefined || !node.remoteKind);
  if (!same) return attributesOf(cluster, action);
  kind.exported ??= [];
  for (const known of kind.exported) if (known.own === meta) return known.attributes;
  const attributes = attributesOf(cluster, action);
  kind.exported.push({ own: meta, attributes });
  return attributes;
}

function attributesOf(cluster: Cluster, action: Action): Readonly<Record<string, string>> {
  const all = cluster.graphAttributes;
  all.clear();
  const put = (value: string, name: string) => all.put(name, value);
  const addMeta = (value: string, name: string) => putMeta(cluster, all, name, value);
  const { resource } = action;
  action.extra?.forEach(put);
  if (resource !== undefined && (action.node !== undefined || resource.variant === Variant.Primitive)) {
    parametersFor(cluster, action, resource).forEach(put);
  }
  action.meta?.forEach(addMeta);
  action.kind?.meta.forEach(addMeta);
  if (resource !== undefined) {
    for (let part: Resource | undefined = resource; part !== undefined; part = part.parent) {
      part.methods.graphMeta(part, all);
    }
    addHostMeta(cluster, action, resource, all);
  }
  return all.sorted();
}

/** Parameters on the action's node. A bundle connection's address is that of its container's host. */
function parametersFor(cluster: Cluster, action: Action, resource: Resource): ReadonlyMap<string, string> {
  const parameters = parametersOf(cluster, resource, action.node);
  if (!resource.remoteConnection) return parameters;
  const address = bundleHostName(cluster, resource);
  return address === undefined ? parameters : new Map([...parameters, ["addr", address]]);
}

export function primitiveGraphMeta(resource: Resource, attributes: Attributes): void {
  const instance = resource.meta.get("clone");
  if (instance !== undefined) attributes.set("CRM_meta_clone", instance);
  const guest = resource.meta.get("remote-node");
  if (guest !== undefined) attributes.set("CRM_meta_remote_node", guest);
  for (let part: Resource | undefined = resource; part !== undefined; part = part.parent) {
    if (part.launcher !== undefined) attributes.set("CRM_meta_container", part.launcher.id);
  }
  const address = resource.meta.get("external-ip");
  if (address !== undefined) attributes.set("pcmk_external_ip", address);
}

export function cloneGraphMeta(clone: Resource, attributes: Attributes): void {
  const data = clone.clone;
  if (data === undefined) return;
  attributes.set("CRM_meta_globally_unique", String(clone.unique));
  attributes.set("CRM_meta_notify", String(clone.notify));
  attributes.set("CRM_meta_clone_max", String(data.cloneMax));
  attributes.set("CRM_meta_clone_node_max", String(data.cloneNodeMax));
  if (!clone.promotable) return;
  attributes.set("CRM_meta_promoted_max", String(data.promotedMax));
  attributes.set("CRM_meta_promoted_node_max", String(data.promotedNodeMax));
  attributes.set("CRM_meta_master_max", String(data.promotedMax));
  attributes.set("CRM_meta_master_node_max", String(data.promotedNodeMax));
}

/** Actions on a guest node get the name of its physical host. */
function addHostMeta(cluster: Cluster, action: Action, resource: Resource, all: Attributes): void {
  const launcher = action.node === undefined ? undefined : launcherOf(action.node);
  if (launcher === undefined || !isGuestNode(action.node)) return;
  const notifies = action.task === "notify" || action.task === "notified";
  const task = notifies ? actionMeta(action, "notify_operation") : action.task;
  let host: Node | undefined;
  if (task !== undefined && ["stop", "stopped", "demote", "demoted"].includes(task)) host = currentNode(launcher);
  else if (task !== undefined && ["start", "running", "monitor", "promote", "promoted"].includes(task))
    host = launcher.assigned;
  if (host === undefined) return;
  const target = resource.meta.get("container-attribute-target");
  if (target !== undefined) putMeta(cluster, all, "container-attribute-target", target);
  putMeta(cluster, all, "physical-host", host.name);
}
