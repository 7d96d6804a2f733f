// Builds the reasons for scores and actions. Each has a code, data, and a clause that follows "because", in which "it" is the resource concerned.

import { given } from "../../../kernel/objects.ts";
import { ocfResultText } from "../../../model/cib/ocf-codes.ts";
import { oneLine } from "../../../model/one-line.ts";
import { formatRoughDuration, millisecondsToSeconds } from "../../../model/values/duration.ts";
import { formatScore, INFINITY } from "../../../model/values/score.ts";
import { compareNames, sameText } from "../../../model/values/text.ts";
import { failureCount } from "../action/fail-counts.ts";
import type { Reason } from "../result.ts";
import { scoreOf } from "../state/node-table.ts";
import { roleText } from "../state/roles.ts";
import {
  type Cluster,
  type Colocation,
  type FailedOperation,
  type Location,
  type Node,
  type Resource,
  Role,
  type TicketConstraint,
} from "../state/state.ts";
import { collectNodes, isClone, isGroup, outermost } from "../state/tree.ts";
import { idText, metaElement, nodeAttributeElement } from "./option-elements.ts";

const TIMED_OUT = 2;
/** `systole status` shows the full exit reason. */
const MAX_EXIT_REASON_CHARACTERS = 300;
/** Above this, nodes are counted instead of named. */
const MAX_NAMES = 4;

/** Why a node is unavailable; undefined if it is available. */
export function nodeReason(cluster: Cluster, node: Node): Reason | undefined {
  const about = { node: node.name };
  const { name } = node;
  const byAttribute = (code: string, attribute: string, text: string): Reason => {
    const id = nodeAttributeElement(cluster, node, attribute);
    return { code, text: `${text}${idText(id)}`, ...about, ...given({ element: id }) };
  };
  if (node.unclean)
    return { code: "node-unclean", text: `${name} was lost or is broken, and has to be fenced`, ...about };
  if (node.shutdown && node.remoteKind && node.remote !== undefined) {
    const text = `${name} is not reached, as its connection is to be stopped`;
    return { code: "node-offline", text, ...about, resource: node.remote.id };
  }
  if (node.shutdown) return { code: "node-shutdown", text: `${name} is shutting down`, ...about };
  if (!node.online) return { code: "node-offline", text: `${name} is offline`, ...about };
  if (node.pending) return { code: "node-pending", text: `${name} is still joining the cluster`, ...about };
  if (node.failStandby)
    return { code: "node-fail-standby", text: `a failure with on-fail=standby put ${name} in standby`, ...about };
  if (node.standby) return byAttribute("node-standby", "standby", `${name} is in standby`);
  if (node.maintenance) return byAttribute("node-maintenance", "maintenance", `${name} is in maintenance`);
  return undefined;
}

export function locationReason(cluster: Cluster, location: Location, node: Node, score: number): Reason {
  if (location.id === cluster.properties.healthStrategy) return healthReason(cluster, location, node, score);
  const rule = cluster.explain?.partOf(location.id);
  const id = rule?.constraint ?? location.id;
  const ends = rule?.changesInSeconds;
  const about = {
    constraint: id,
    ...(rule === undefined ? {} : { element: location.id }),
    node: node.name,
    score,
    ...given({ expiresInSeconds: ends }),
  };
  const until = ends === undefined ? "" : `, which its dates can change in ${formatRoughDuration(ends)}`;
  const values = (rule?.attributes ?? []).map((name) => {
    const value = node.attributes.get(name);
    return value === undefined ? `${name} is not set there` : `${name} is ${value} there`;
  });
  const by =
    rule === undefined ? "" : ` by rule ${location.id}${values.length === 0 ? "" : `, as ${values.join(" and ")}`}`;
  const banned = score <= -INFINITY;
  const verb = banned ? "forbids" : score < 0 ? "avoids" : score > 0 ? "prefers" : "allows";
  const much = Math.abs(score) >= INFINITY || score === 0 ? "" : ` with ${formatScore(score)}`;
  const must = score >= INFINITY ? " (INFINITY)" : "";
  const role = location.role > Role.Started ? ` as ${roleText(location.role)}` : "";
  return {
    code: banned ? "location-ban" : "location",
    text: `location ${id} ${verb} ${node.name}${role}${much}${must}${by}${until}`,
    ...about,
  };
}

function healthReason(cluster: Cluster, location: Location, node: Node, score: number): Reason {
  const healthAttributes = [...node.attributes].filter(([name]) => name.startsWith("#health"));
  const names = healthAttributes.map(([name, value]) => `${name}=${value}`).sort(compareNames);
  const found = healthAttributes
    .map(([name]) => nodeAttributeElement(cluster, node, name))
    .find((id) => id !== undefined);
  const why = names.length === 0 ? "" : `: ${names.join(", ")}`;
  return {
    code: "node-health",
    text: `the health of ${node.name} counts ${formatScore(score)} (node-health-strategy ${location.id}${why})`,
    node: node.name,
    score,
    ...given({ element: found }),
  };
}

export function failuresReason(cluster: Cluster, resource: Resource, node: Node): Reason {
  const { count, lastFailure } = failureCount(cluster, resource, node, { effective: true, launched: true });
  const threshold = resource.banAfterFailures;
  const expirySeconds = millisecondsToSeconds(resource.failureExpirationMs);
  const expires = expirySeconds > 0 && lastFailure > 0 ? lastFailure + expirySeconds + 1 - cluster.now : undefined;
  const details = [
    ...(count >= INFINITY ? [] : [`migration-threshold ${formatScore(threshold)}`]),
    ...(expires === undefined ? [] : [`expires in ${formatRoughDuration(expires)}`]),
    ...[lastError(cluster, resource, node)].flatMap((error) => (error === undefined ? [] : [`last error: ${error}`])),
  ];
  const often = count >= INFINITY ? "" : ` ${formatScore(count)} ${count === 1 ? "time" : "times"}`;
  return {
    code: "failures",
    text: `${resource.id} has failed on ${node.name}${often}${details.length === 0 ? "" : ` (${details.join(", ")})`}`,
    resource: resource.id,
    node: node.name,
    count,
    threshold,
    ...given({ expiresInSeconds: expires }),
  };
}

export function stickinessReason(resource: Resource, node: Node): Reason {
  const score = resource.stickiness;
  return {
    code: "stickiness",
    text: `it is on ${node.name} already (resource-stickiness ${formatScore(score)})`,
    node: node.name,
    score,
  };
}

export function ticketReason({ ticket, id, role }: TicketConstraint): Reason {
  const what = ticket.granted ? "is in standby" : "is not granted to this site";
  const constraint = id === undefined ? "" : `, and ticket constraint ${id} makes it need that`;
  const as = role > Role.Started ? ` as ${roleText(role).toLowerCase()}` : "";
  return {
    code: "ticket",
    text: `ticket ${ticket.id} ${what}${constraint}${constraint === "" ? "" : as}`,
    ticket: ticket.id,
    ...given({ constraint: id }),
  };
}

/** The assigned nodes of a resource, or of its instances in a role. For a bundle, those of its containers. */
export function assignedNodes(resource: Resource, role: Role): Node[] {
  const places: Node[] = [];
  const any = role <= Role.Started;
  if (resource.bundle !== undefined) {
    for (const { container, child } of resource.bundle.replicas) {
      if (any || child?.nextRole === role) collectNodes(container, "assigned", places);
    }
    return places;
  }
  for (const part of isClone(resource) ? resource.children : [resource]) {
    if (any || part.methods.state(part, false) === role) collectNodes(part, "assigned", places);
  }
  return places;
}

/** Like `assignedNodes`, for the current nodes. */
function currentNodes(resource: Resource, role: Role): Node[] {
  if (resource.bundle !== undefined) {
    return resource.bundle.replicas.flatMap(({ container, child }) =>
      role <= Role.Started || child?.role === role ? container.activeNodes : [],
    );
  }
  if (resource.children.length > 0) return resource.children.flatMap((part) => currentNodes(part, role));
  return role <= Role.Started || resource.role === role ? resource.activeNodes : [];
}

/** "is on n1", "is to be on n2", "is stopped". */
function formatPlacement(resource: Resource, role: Role = Role.Unknown): string {
  const places = assignedNodes(resource, role);
  const now = currentNodes(resource, role);
  const names = [...new Set(places)].map(({ name }) => name).sort(compareNames);
  const [first] = names;
  if (first === undefined) {
    if (role > Role.Started) return "is nowhere";
    return now.length === 0 ? "is stopped" : "is to be stopped";
  }
  const is = places.every((place) => now.includes(place)) ? "is" : "is to be";
  return names.length <= MAX_NAMES ? `${is} on ${names.join(" and ")}` : `${is} on ${names.length} nodes`;
}

function partnerText(resource: Resource, role: Role): string {
  if (role <= Role.Started) return resource.id;
  return `the ${roleText(role).toLowerCase()} instance of ${resource.id}`;
}

/** The ids of a colocation's constraint, and of its resource set if it comes from one. */
function colocationIds(cluster: Cluster, { id, explicit }: Colocation): { constraint?: string; element?: string } {
  if (!explicit) return {};
  const whole = cluster.explain?.partOf(id)?.constraint;
  return whole === undefined ? { constraint: id } : { constraint: whole, element: id };
}

/** A colocation's effect on the dependent. */
export function colocationReason(cluster: Cluster, colocation: Colocation): Reason {
  const { primary, dependent, score } = colocation;
  const ids = colocationIds(cluster, colocation);
  const id = ids.constraint;
  const about = { resource: primary.id, score, ...ids };
  const together = score >= 0;
  const strict = Math.abs(score) >= INFINITY;
  if (!colocation.explicit) {
    const group = dependent.parent;
    const text = isGroup(group)
      ? `it is after ${primary.id} in the group ${group.id}, which ${formatPlacement(primary)}`
      : dependent.launcher === primary || outermost(dependent) === outermost(primary)
        ? `it belongs to ${primary.id}, which ${formatPlacement(primary)}`
        : `it has to be with ${primary.id}, which ${formatPlacement(primary)}`;
    return { code: "member", text, ...about };
  }
  const partner = partnerText(primary, colocation.primaryRole);
  const place = formatPlacement(primary, colocation.primaryRole);
  const where = colocation.attribute === "#uname" ? place : `${place}, by ${colocation.attribute}`;
  const verb = together ? (strict ? "must be with" : "prefers to be with") : strict ? "must not be with" : "avoids";
  return {
    code: together ? "colocation" : "anti-colocation",
    text: `it ${verb} ${partner}, which ${where} (colocation ${id}, ${formatScore(score)})`,
    ...about,
  };
}

/** For an interleaved clone: this instance is paired with the primary's instance on another node. */
export function interleaveReason(cluster: Cluster, colocation: Colocation, instance: Resource): Reason | undefined {
  const { primary, score } = colocation;
  const places = assignedNodes(primary, colocation.primaryRole);
  const own = places.find((place) => scoreOf(instance.allowed, place) > -INFINITY);
  if (own === undefined) return undefined;
  const ids = colocationIds(cluster, colocation);
  return {
    code: "colocation",
    text: `it goes with the instance of ${primary.id} on ${own.name} (colocation ${ids.constraint}, interleaved)`,
    resource: primary.id,
    score,
    ...ids,
  };
}

/** A colocation's effect on the primary. */
export function dependentReason(cluster: Cluster, colocation: Colocation, node: Node, better: boolean): Reason {
  const { dependent, score } = colocation;
  const ids = colocationIds(cluster, colocation);
  const id = ids.constraint;
  const about = { resource: dependent.id, node: node.name, score, ...ids };
  const verb = score >= 0 ? "is to be with it" : "is to keep away from it";
  const preference = better === score >= 0 ? `prefers ${node.name}` : `avoids ${node.name}`;
  const origin = colocation.explicit ? ` (colocation ${id}, ${formatScore(score)})` : "";
  return { code: "dependent", text: `${dependent.id}, which ${verb}, ${preference}${origin}`, ...about };
}

/** For a node that has reached clone-node-max. */
export function nodeMaxReason(clone: string, perNode: number, node: Node): Reason {
  const count = perNode === 1 ? "an instance" : `${perNode} instances`;
  const text = `${node.name} has ${count} of ${clone} already (at most ${perNode} on a node)`;
  return { code: "clone-node-max", text, resource: clone, node: node.name };
}

/** Set if the resource or an ancestor has target-role=Stopped. */
export function targetRoleReason(cluster: Cluster, resource: Resource): Reason | undefined {
  for (let part: Resource | undefined = resource; part !== undefined; part = part.parent) {
    if (!sameText(part.meta.get("target-role"), "Stopped")) continue;
    let owner = part;
    while (owner.parent !== undefined && sameText(owner.parent.meta.get("target-role"), "Stopped")) {
      owner = owner.parent;
    }
    const id = metaElement(cluster, owner, "target-role");
    const text = `target-role of ${owner.configId} is Stopped${idText(id)}`;
    return { code: "target-role", text, resource: owner.configId, ...given({ element: id }) };
  }
  return undefined;
}

function lastFailed(cluster: Cluster, resource: Resource, node?: Node): FailedOperation | undefined {
  return cluster.failed.findLast(
    (failed) => failed.resource === resource && (node === undefined || failed.node === node),
  );
}

function formatError({ operation }: FailedOperation): string {
  const { result, status, element } = operation;
  const kind = status === TIMED_OUT ? "timed out" : ocfResultText(result ?? -1);
  const exitReason = oneLine(element.attributes["exit-reason"] ?? "", MAX_EXIT_REASON_CHARACTERS).replace(/\.$/, "");
  return exitReason === "" ? kind : `${exitReason} (${kind})`;
}

function lastError(cluster: Cluster, resource: Resource, node: Node): string | undefined {
  const failed = lastFailed(cluster, resource, node);
  return failed === undefined ? undefined : formatError(failed);
}

/** Describes a resource's last failed operation, optionally on one node. */
export function failureReason(cluster: Cluster, resource: Resource, node?: Node): Reason | undefined {
  const found = lastFailed(cluster, resource, node);
  if (found === undefined) return undefined;
  const { task, intervalMs, id } = found.operation;
  const every = intervalMs > 0 ? ` (every ${formatRoughDuration(intervalMs / 1000)})` : "";
  const what = task === "monitor" && intervalMs === 0 ? "probe" : `${task}${every}`;
  return {
    code: "failed",
    text: `its ${what} failed on ${found.node.name}: ${formatError(found)}`,
    node: found.node.name,
    element: id,
  };
}
