// `resource move` and `resource clear`: location constraints with cli-prefer- and cli-ban- ids, compatible with
// Pacemaker's crm_resource.

import { childNamed, childrenNamed, type Element, element, sameElement } from "../../kernel/cib/element.ts";
import { configurationAt } from "../cib/configuration.ts";
import { idOf } from "../cib/elements.ts";
import { lastWritten } from "../cib/moment.ts";
import { hasMode, permanentAttributes } from "../cib/node-attributes.ts";
import { remoteNodes } from "../cib/remote-nodes.ts";
import { configSection } from "../cib/sections.ts";
import { commandLine } from "../command-line.ts";
import { handoverId } from "../records/handover.ts";
import { lockingNodes } from "../records/shutdown-lock.ts";
import { activitiesIn } from "../status/kinds.ts";
import type { ClusterStatus, ResourceStatus } from "../status/schema.ts";
import { clusterStatus } from "../status.ts";
import { formatInstant } from "../values/iso8601.ts";
import { isPromotedRole } from "../values/text.ts";
import {
  deleteConstraint,
  type EditResult,
  findAnyNode,
  findResource,
  plan,
  putConstraint,
  type ResourcePlace,
} from "./plan.ts";

export interface MoveOptions {
  /** The target node. Without it, the resource is banned from its current node. */
  readonly to?: string;
  /** The node to ban, instead of `to`. */
  readonly from?: string;
  /** Move the promoted instance of a promotable clone. */
  readonly promoted?: boolean;
  /** Expiry time in ISO 8601. Without it, the constraint stays until cleared. */
  readonly until?: string;
}

/** The value for `until`: ISO 8601 in UTC, without fractions. */
export function expiryAt(epochMs: number): string {
  return formatInstant(Math.floor(epochMs / 1000)).replace(" ", "T");
}

export function moveConstraints(cib: Element, id: string): readonly Element[] {
  const constraints = configSection(cib, "constraints");
  return childrenNamed(constraints, "rsc_location").filter((location) => {
    const own = location.attributes["id"] ?? "";
    if (own === handoverId(id)) return true;
    return own === `cli-prefer-${id}` || (own.startsWith(`cli-ban-${id}-on-`) && location.attributes["rsc"] === id);
  });
}

/** The node of a move constraint, with or without an expiry rule. */
function nodeOf(location: Element): string | undefined {
  const expression = childNamed(childNamed(location, "rule"), "expression");
  return location.attributes["node"] ?? expression?.attributes["value"];
}

/**
 * The resource and its target node, if the change adds or alters a location constraint that prefers a node for the
 * promoted role.
 */
export function addedPromotion(before: Element, after: Element): { resource: string; node: string } | undefined {
  const old = configSection(before, "constraints");
  for (const location of childrenNamed(configSection(after, "constraints"), "rsc_location")) {
    const { id = "", rsc: resource } = location.attributes;
    const { role = "", score = "" } = (childNamed(location, "rule") ?? location).attributes;
    const node = nodeOf(location);
    const earlier = childNamed(old, "rsc_location", id);
    if (resource === undefined || node === undefined || !isPromotedRole(role) || score.startsWith("-")) continue;
    if (earlier === undefined || !sameElement(earlier, location)) return { resource, node };
  }
  return undefined;
}

/** True for a resource that only a member can run: a fence device, a connection, or the machine of a guest node. */
function needsMember(cib: Element, place: ResourcePlace): boolean {
  const { id } = place.element.attributes;
  const isPartOfNode = [...remoteNodes(cib).values()].some(({ name, host }) => id === name || id === host);
  return place.isFenceDevice || isPartOfNode;
}

/**
 * With `to`, prefers that node and deletes the resource's other move constraints for it, such as an earlier ban.
 * Otherwise, bans a node and deletes an earlier preference for it.
 */
export function moveEdits(cib: Element, id: string, options: MoveOptions): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const resource = place.element.attributes["id"] ?? id;
  if (options.to !== undefined && options.from !== undefined) {
    return { refused: "A move goes to one node or away from one, not both. Give one of the two." };
  }

  const own = moveConstraints(cib, resource);
  if (options.to !== undefined) {
    const node = findAnyNode(cib, options.to);
    if ("refused" in node) return node;
    if (needsMember(cib, place) && remoteNodes(cib).has(node.name))
      return { refused: `"${resource}" runs only on members, and ${node.name} is a remote node. Name a member.` };

    const created = moveConstraint(resource, node.name, "INFINITY", options);
    const obsolete = own.filter((location) => idOf(location) !== idOf(created) && nodeOf(location) === node.name);

    const status = clusterStatus(cib);
    const wait = unavailabilityNote(cib, status, node.name);
    const locks = lockingNodes(cib, place.element).filter((name) => name !== node.name);
    const conditions = [
      ...(wait === undefined ? [] : [`${node.name} is online again`]),
      ...locks.map(
        (name) => `its shutdown lock ends ("${commandLine("resource", "cleanup", resource, "--node", name)}")`,
      ),
    ];
    const when = conditions.length === 0 ? "" : ` as soon as ${conditions.join(" and ")}`;

    return plan(
      [...obsolete.map(deleteConstraint), putConstraint(created)],
      `"${resource}" will ${options.promoted ? "be promoted" : "run"} on ${node.name}${untilText(options)}${when}.`,
      [...(wait === undefined ? cloneNotes(status, place, node.name) : [wait]), stayNote(resource, options)],
    );
  }

  const from =
    options.from === undefined ? onlyNodeOf(cib, resource, options.promoted === true) : findAnyNode(cib, options.from);
  if ("refused" in from) return from;

  const created = moveConstraint(resource, from.name, "-INFINITY", options);
  const preferred = own.filter(
    (location) => idOf(location) === `cli-prefer-${resource}` && nodeOf(location) === from.name,
  );
  return plan(
    [...preferred.map(deleteConstraint), putConstraint(created)],
    `"${resource}" will not ${options.promoted ? "be promoted" : "run"} on ${from.name}${untilText(options)}.`,
    [stayNote(resource, options)],
  );
}

/** A note if a clone has an instance on the target already: the move then takes no instance off its other nodes. */
function cloneNotes({ resources }: ClusterStatus, place: ResourcePlace, node: string): string[] {
  const { id = "" } = place.element.attributes;
  const top = findStatus(resources, (place.parents[0] ?? place.element).attributes["id"] ?? "");
  if (top?.kind !== "clone" || !activeNodes(findStatus([top], id), false).includes(node)) return [];
  return [
    `The clone has an instance on ${node} already, so this only makes it prefer ${node}. To take an instance off a node: "systole resource ban ${id} NODE".`,
  ];
}

/** Explains why a node cannot take resources now, and how to change that; undefined if it can. */
function unavailabilityNote(cib: Element, { nodes }: ClusterStatus, name: string): string | undefined {
  const node = nodes.find((one) => one.name === name);
  if (node === undefined) return undefined;
  const effect = "so nothing moves there now";
  const transient = !hasPermanentStandby(cib, name);
  const leave = transient ? `systole attribute delete ${name} standby --transient` : `systole online ${name}`;
  const standby = node.standby ? ` It is in standby too: "${leave}" ends that.` : "";
  if (node.kind !== "member" && (node.state === "offline" || node.state === "unclean")) {
    return `${name} is ${node.state}, ${effect}: "systole status" says why it is not connected.${standby}`;
  }
  if (node.state === "offline" || node.leftRunning !== undefined) {
    return `${name} is offline, ${effect}: start its node there with "systole node CONFIG", or its service.${standby}`;
  }
  if (node.state === "unclean") {
    return `${name} is unclean, ${effect}: "systole status" shows the progress of its fencing. Afterwards start its node there with "systole node CONFIG", or its service.${standby}`;
  }
  return node.standby ? `${name} is in standby, ${effect}: "${leave}" ends that.` : undefined;
}

function hasPermanentStandby(cib: Element, name: string): boolean {
  return hasMode(permanentAttributes(configurationAt(cib, lastWritten(cib)), name), "standby");
}

function untilText(options: MoveOptions): string {
  return options.until === undefined ? "" : ` until ${options.until}`;
}

function stayNote(resource: string, options: MoveOptions): string {
  return options.until === undefined
    ? `This stays in force until "systole resource clear ${resource}".`
    : `"systole resource clear ${resource}" ends it sooner.`;
}

export function moveConstraint(resource: string, node: string, score: string, options: MoveOptions): Element {
  const kind = score === "INFINITY" ? "cli-prefer" : "cli-ban";
  const role = options.promoted === true ? "Promoted" : "Started";
  const id = score === "INFINITY" ? `${kind}-${resource}` : `${kind}-${resource}-on-${node}`;
  if (options.until === undefined) return element("rsc_location", { id, rsc: resource, role, node, score });
  const rule = element("rule", { id: `${id}-rule`, score, "boolean-op": "and", role }, [
    element("expression", {
      id: `${id}-expression`,
      attribute: "#uname",
      operation: "eq",
      value: node,
      type: "string",
    }),
    element("date_expression", { id: `${id}-end`, operation: "lt", end: options.until }),
  ]);
  return element("rsc_location", { id, rsc: resource }, [rule]);
}

/** The single node on which the resource is active. Refused unless there is exactly one. */
export function onlyNodeOf(cib: Element, id: string, promoted: boolean): { name: string } | { refused: string } {
  const nodes = new Set(activeHosts(clusterStatus(cib), id, promoted));
  const [name] = nodes;
  if (name !== undefined && nodes.size === 1) return { name };
  const where = nodes.size === 0 ? "it runs nowhere" : `it runs on ${[...nodes].sort().join(", ")}`;
  return {
    refused: `Cannot tell which node "${id}" should leave: ${where}. Name the target node, or the node to leave with --from.`,
  };
}

export function findStatus(resources: readonly ResourceStatus[], id: string): ResourceStatus | undefined {
  for (const resource of resources) {
    const found = resource.id === id ? resource : findStatus(resource.members, id);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The node of the container if `node` is a replica of a bundle, and otherwise `node`. */
export function hostOf({ nodes }: ClusterStatus, node: string): string {
  const connection = nodes.find(({ name }) => name === node)?.connection;
  return connection?.bundle === undefined ? node : (connection.hostNode ?? node);
}

/**
 * The nodes on which a resource is active, or `promoted`. A resource inside a bundle counts for the nodes of its
 * containers.
 */
export function activeHosts(status: ClusterStatus, id: string, promoted: boolean): string[] {
  return activeNodes(findStatus(status.resources, id), promoted).map((node) => hostOf(status, node));
}

function activeNodes(resource: ResourceStatus | undefined, promoted: boolean): string[] {
  const activities = resource === undefined ? [] : activitiesIn(resource);
  return activities.filter(({ role }) => (promoted ? role === "Promoted" : role !== "Stopped")).map(({ node }) => node);
}

/** Deletes a resource's move constraints, optionally for one node only. */
export function clearEdits(cib: Element, id: string, node?: string): EditResult {
  const own = moveConstraints(cib, id).filter((location) => node === undefined || nodeOf(location) === node);
  if (own.length === 0) {
    const place = findResource(cib, id);
    if ("refused" in place) return place;
    return plan([], `No move of "${id}" is in force, so there is nothing to clear.`);
  }
  const ids = own.map((location) => `${location.attributes["id"]}`).join(", ");
  return plan(
    own.map(deleteConstraint),
    `"${id}" may run wherever the rest of the configuration allows (deleted: ${ids}).`,
  );
}

/** The node of the promoted role, or else of the resource. Undefined unless there is exactly one. */
export function soleHost(status: ClusterStatus, id: string): string | undefined {
  const primaries = activeHosts(status, id, true);
  const [node, ...others] = new Set(primaries.length > 0 ? primaries : activeHosts(status, id, false));
  return others.length === 0 ? node : undefined;
}
