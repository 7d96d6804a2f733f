// Derives the conditions that Pacemaker's status shows, such as unclean or failed, from the scheduler's observation of
// the cluster. There, a `Fact` is what is known of one instance on one node, a `frozen` instance is one that the
// cluster leaves as it is, and a `distrusted` node needs a fence.

import { isInMembership } from "../../model/cib/sections.ts";
import { sameText } from "../../model/values/text.ts";
import type { Fact, Instance, Node, Observation, Primitive, Role } from "../../services/scheduler/mod.ts";
import { hasStandbyAttribute, roleOf } from "../../services/scheduler/read.ts";
import { isLimited, isStranded, type Resource, runningOn } from "./resources.ts";

export function findNode({ nodes }: Observation, name: string | undefined): Node | undefined {
  return nodes.find((node) => sameText(node.name, name));
}

/** Includes a node that is still joining, once it is in the membership. */
export function isOnline({ presence, state }: Node): boolean {
  return presence === "pending" ? isInMembership(state?.attributes["in_ccm"]) : presence === "online";
}

export const isInStandby = (node: Node): boolean => node.standby !== undefined || hasStandbyAttribute(node);

/** True if the node needs a fence, or is a remote node that will need one unless its connection starts. */
export function isUncertain(cluster: Observation, node: Node): boolean {
  const connection = cluster.links.get(node)?.connection;
  if (cluster.distrusted.has(node)) return !isBrokenGuest(cluster, node) || connection?.removed === true;
  if (node.kind !== "remote" || isOnline(node) || connection === undefined) return false;

  const { fencingEnabled, startupFencing } = cluster.definitions.properties;
  if (node.state === undefined) return startupFencing;
  const hasManaged = cluster.instances.some(
    ({ active, frozen }) => frozen === undefined && active.some((fact) => fact.node === node),
  );
  return fencingEnabled && hasManaged;
}

/**
 * True for a guest node that must be fenced because a resource has failed. A restart of its host fences it, so the
 * status shows the host and the guest's resources as failed, instead of the node as unclean.
 */
export function isBrokenGuest({ distrusted }: Observation, node: Node): boolean {
  const distrust = distrusted.get(node);
  return node.kind === "guest" && distrust !== undefined && "instance" in distrust && distrust.kind !== "ticket-lost";
}

export function agentText({ agent }: Primitive): string {
  return [agent.class, agent.provider, agent.type].filter((part) => part !== undefined).join(":");
}

/** The nodes on which the resource is active. After a failed migrate_from, the target comes before the source. */
export function nodesOf({ instances }: Pick<Resource, "instances">): Node[] {
  const rank = ({ failures }: Fact): number => Number(!failures.some(({ operation }) => operation === "migrate_from"));
  const active = instances.flatMap(({ facts }) =>
    facts.filter(({ role }) => role !== "Stopped").sort((a, b) => rank(a) - rank(b)),
  );
  return [...new Set(active.map(({ node }) => node))];
}

/**
 * Whether some (`partly`) or all (`fully`) instances are active. An instance on a node that is known to be down counts
 * only if it is frozen.
 */
export function isActive(cluster: Observation, { instances }: Resource, extent: "partly" | "fully"): boolean {
  const isUp = (node: Node): boolean => isOnline(node) || isUncertain(cluster, node);
  const runs = ({ active, frozen }: Instance): boolean => active.some(({ node }) => isUp(node) || frozen !== undefined);
  return extent === "partly" ? instances.some(runs) : instances.length > 0 && instances.every(runs);
}

const ROLES: readonly Role[] = ["Stopped", "Started", "Unpromoted", "Promoted"];

export function highestRole({ instances }: Resource): Role {
  return ROLES.findLast((role) => instances.some((instance) => roleOf(instance) === role)) ?? "Stopped";
}

function awaitsRecovery({ facts }: Instance): boolean {
  return facts.some(({ failed }) => failed !== undefined);
}

/** A connection that has broken is not tried again before its reconnect_interval is over. */
function awaitsReconnect({ primitive, facts }: Instance): boolean {
  return primitive.reconnectMs > 0 && facts.some(({ excludes }) => excludes?.scope === "cluster");
}

export function hasFailed(cluster: Observation, instance: Instance): boolean {
  if (awaitsRecovery(instance) || awaitsReconnect(instance) || isStranded(cluster, instance)) return true;
  if (instance.active.some(({ node }) => !isOnline(node) && isBrokenGuest(cluster, node))) return true;
  return [...cluster.distrusted.keys()].some((node) => {
    const link = cluster.links.get(node);
    if (link?.host !== instance || !isBrokenGuest(cluster, node)) return false;
    return awaitsRecovery(link.connection) || runningOn(cluster, node).length > 0;
  });
}

/** A failed stop counts as ignored if the restart of the resource's host makes up for it. */
export function hasIgnoredFailure({ facts }: Instance): boolean {
  return facts.some(
    ({ ignored, failed }) =>
      ignored !== undefined || (failed?.recovery === "restart-host" && failed.failure.operation === "stop"),
  );
}

export function isRemoved({ service, definition, instances }: Resource): boolean {
  return service.orphan || (definition !== service.definition && instances.every(({ removed }) => removed));
}

export function isDisabled({ definition, service }: Resource): boolean {
  return isLimited(definition, service);
}

/** An instance that is frozen by a lost ticket still counts as managed, because that effect is shown separately. */
export function isManaged({ instance, definition }: Resource): boolean {
  if (instance === undefined) return definition.settings.managed;
  return instance.frozen === undefined || instance.frozen === "ticket";
}

export function isInMaintenance({ instance, definition }: Resource): boolean {
  return definition.settings.maintenance || instance?.frozen === "node-maintenance";
}

/** A clone without a target-role shows that of its content. */
export function targetRoleOf({ definition }: Resource): string | undefined {
  const content = definition.kind === "clone" ? definition.content : undefined;
  return definition.meta.get("target-role") ?? content?.meta.get("target-role");
}

export function lockNodeOf({ instance }: Resource): Node | undefined {
  if (instance === undefined || instance.active.length > 0) return undefined;
  return instance.facts.find(({ lockedAtEpochSeconds }) => lockedAtEpochSeconds !== undefined)?.node;
}

const TRANSITIONS: ReadonlyMap<string | undefined, string> = new Map([
  ["start", "Starting"],
  ["stop", "Stopping"],
  ["promote", "Promoting"],
  ["demote", "Demoting"],
  ["migrate_to", "Migrating"],
  ["migrate_from", "Migrating"],
]);

/** The instance's fact on the node where an operation other than a probe is in flight. */
export function pendingFact({ facts }: Instance): Fact | undefined {
  return facts.find(({ pending, probing }) => pending !== undefined && !probing);
}

/** The instance's role, or with `pending` the change of role that is in progress. */
export function stateText(instance: Instance, pending: boolean): string {
  return (pending ? TRANSITIONS.get(pendingFact(instance)?.pending) : undefined) ?? roleOf(instance);
}

/** An operation in flight that changes no role. */
export function pendingText(instance: Instance): string | undefined {
  return pendingFact(instance)?.pending === "monitor" ? "Monitoring" : undefined;
}

/** The result of a probe that found the agent unusable, on the node or anywhere. */
export function unusableResult(instances: readonly Instance[], node: Node | undefined): number | undefined {
  const facts = instances.flatMap((instance) => instance.facts).filter((fact) => fact.node === (node ?? fact.node));
  return facts.find((fact) => fact.unusable !== undefined)?.unusable?.result;
}
