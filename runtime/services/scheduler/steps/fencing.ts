// Fences: which nodes need one, and whether it can be carried out.

import { awaitsKey } from "../../../model/records/remote-access.ts";
import { isUnused } from "../../remote/node-state.ts";
import type { Cluster } from "../compile/cluster.ts";
import { factOn, hasFailed, isActiveOn, lacksQuorum, stillResponds } from "../observe/queries.ts";
import type { Fact, Instance, Node } from "../observe/state.ts";
import type { Goals } from "./goal.ts";
import type { NodeStep, Premise } from "./step.ts";

/** The fence of each node that needs one, even if it is blocked. */
export type Fences = ReadonlyMap<Node, NodeStep>;

const UNTOUCHED: ReadonlySet<Instance["frozen"]> = new Set(["maintenance", "node-maintenance", "unmanaged"]);

export function fencesOf(cluster: Cluster, goals: Goals): Fences {
  const fences = new Map<Node, NodeStep>();

  // Members come first and guests last, because a guest shares the fate of its host's node, which may be a remote one.
  for (const kind of ["member", "remote", "guest"]) {
    for (const node of cluster.nodes) {
      const why = node.kind === kind ? fenceCause(cluster, node, goals, fences) : undefined;
      if (why === undefined) continue;

      const step: NodeStep = { kind: "node", operation: "fence", node, why };
      if (isOnlyForKey(cluster, step, goals, fences)) fences.set(node, { blocked: { kind: "keyless", node }, ...step });
      else if (kind === "guest")
        fences.set(node, { implied: "host", blocked: hostObstacle(cluster, node, fences), ...step });
      else fences.set(node, { blocked: obstacle(cluster, node), ...step });
    }
  }
  return fences;
}

/**
 * Whether the fence has no other cause than that the cluster lacks the node's key. Such a fence is blocked. That does
 * not apply to a guest whose machine stops anyway, which fences it.
 */
function isOnlyForKey(cluster: Cluster, { node, why }: NodeStep, goals: Goals, fences: Fences): boolean {
  const { lacksKey, host } = cluster.links.get(node) ?? {};
  const cause = why.kind === "distrust" ? why.distrust.kind : why.kind;
  if (!lacksKey || !["connection-unplaced", "connection-lost", "still-active"].includes(cause)) return false;

  return host === undefined || host.active.some((fact) => fact.node === goals(host).node && !fences.has(fact.node));
}

/**
 * Why the node needs a fence. Undefined if it needs none. Besides the nodes that were observed as unclean
 * (`distrusted`), these need one: a guest whose machine was on a node that is gone, and a remote node that may run
 * resources but whose connection can run nowhere.
 */
function fenceCause(cluster: Cluster, node: Node, goals: Goals, fences: Fences): Premise | undefined {
  const distrust = cluster.distrusted.get(node);
  if (distrust !== undefined) return { kind: "distrust", node, distrust };

  const link = cluster.links.get(node);
  if (link === undefined) return undefined;

  const { host, connection } = link;
  if (host !== undefined) {
    const isGone = ({ node: carrier }: Fact) => fences.has(carrier) && !stillResponds(cluster.distrusted, carrier);
    const isLost = host.frozen === undefined && host.active.some(isGone);
    return isLost ? { kind: "distrust", node, distrust: { kind: "host-failed", instance: host } } : undefined;
  }

  const needsFence = goals(connection).node === undefined && isAbandoned(cluster, node, connection, fences);
  return needsFence ? { kind: "connection-unplaced", node, instance: connection } : undefined;
}

/** Whether a remote node that gets no connection may be left with resources, which nothing could stop or probe. */
function isAbandoned(cluster: Cluster, node: Node, connection: Instance, fences: Fences): boolean {
  const { fencingEnabled, startupFencing } = cluster.definitions.properties;
  if (!fencingEnabled) return false;

  // A fence erases the node's history, so what is recorded as active has run since the last one.
  // A node that has no key, or has not been connected with its first, cannot have been told to run anything.
  const isNew = awaitsKey(cluster.definitions.configuration, node.name) || (node.state && isUnused(node.state));
  const isClean = node.fenced || isNew;
  const residents = cluster.instances.filter((instance) => isActiveOn(instance, node));
  if (isClean && residents.length === 0) return false;

  // Nothing is known of a node without a state, so startup-fencing decides.
  if (node.state === undefined && (startupFencing || cluster.links.get(node)?.isLost)) return startupFencing;
  if (connection.frozen !== undefined) return false;
  // Nothing is to be stopped or recovered on a disconnected node in maintenance.
  if (node.maintenance && connection.active.length === 0) return false;
  if (connection.active.some((fact) => fact.failed !== undefined)) return true;

  // A connection that works is stopped last.
  if (connection.active.some((fact) => !fences.has(fact.node))) return false;

  const isUnknown = connection.active.length > 0 && !cluster.instances.some((instance) => factOn(instance, node));
  // A node that is disconnected on purpose keeps what the cluster must not touch.
  const isLeftAlone = ({ frozen }: Instance) => node.leaving && UNTOUCHED.has(frozen);
  return isUnknown || !residents.every(isLeftAlone);
}

/** Why a member or remote node cannot be fenced. Undefined if it can. */
function obstacle(cluster: Cluster, node: Node): Premise | undefined {
  const { fencingEnabled, fenceRemoteWithoutQuorum } = cluster.definitions.properties;
  if (!fencingEnabled) return { kind: "fencing-disabled" };
  if (!cluster.canFence) return { kind: "no-fence-device" };
  if (!cluster.instances.some(({ primitive }) => primitive.settings.managed)) return { kind: "nothing-managed" };
  if (!lacksQuorum(cluster)) return undefined;

  // A partition without quorum may fence only its own nodes.
  const connection = cluster.links.get(node)?.connection;
  const isOwn =
    connection === undefined
      ? node.presence === "online"
      : fenceRemoteWithoutQuorum || connection.active.some((fact) => fact.node.presence === "online");
  return isOwn ? undefined : { kind: "no-quorum" };
}

/** Why a guest cannot be fenced by the stop of its machine or container. Undefined if it can. */
function hostObstacle(cluster: Cluster, guest: Node, fences: Fences): Premise | undefined {
  const { host, connection } = cluster.links.get(guest) ?? {};
  if (host === undefined || connection === undefined) return undefined;

  for (const { node } of host.active) {
    const premise = unreachable(node, fences);
    if (premise !== undefined) return premise;
  }

  // The failure of a connection that must not be touched would outlast each restart of the host.
  const isHealthy = host.active.some(({ node, failed }) => failed === undefined && !fences.has(node));
  if (isHealthy && connection.frozen && hasFailed(connection)) return { kind: "frozen", instance: connection };
  return host.frozen === undefined || host.active.length === 0 ? undefined : { kind: "frozen", instance: host };
}

/** Why nothing can be stopped on the node, neither by its executor nor by a fence. */
export function unreachable(node: Node, fences: Fences): Premise | undefined {
  const fence = fences.get(node);
  if (fence !== undefined) return fence.blocked && { kind: "unfenceable", node, premise: fence.blocked };
  return node.kind === "member" && node.presence !== "online" ? { kind: "unreachable", node } : undefined;
}
