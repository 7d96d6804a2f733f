// Formats the resource tree as text, as crm_mon, crm_resource and crm_simulate do.

import { compareNames, compareText, isTrue } from "../../model/values/text.ts";
import { has } from "../../services/scheduler/state/node-table.ts";
import { parseRole, roleText } from "../../services/scheduler/state/roles.ts";
import { type Node, type Resource, Role, Variant } from "../../services/scheduler/state/state.ts";
import { anyIn, currentNode, isPrimitive, onlyNode, wasProbed } from "../../services/scheduler/state/tree.ts";
import { exitText } from "../simulate/result-text.ts";
import { type Item, type List, listOf, remarks } from "./outline.ts";
import {
  agentOf,
  cloneTargetRole,
  containerOf,
  failedProbe,
  isDisabled,
  pendingText,
  shownRole,
  stateText,
} from "./resource-state.ts";
import { resultName } from "./results.ts";
import {
  isActive,
  isNamed,
  listedResources,
  shownId,
  shownInstances,
  shownMembers,
  shownReplicas,
  showsNode,
  showsResource,
  type View,
} from "./view.ts";

/** The section with all resources; none if the nodes' sections show them all. */
export function resourceSection(view: View): List[] {
  const { byNode, inactive } = view;
  if (byNode && !inactive) return [];
  const isCounted = view.brief && !byNode;
  const items = [
    ...(isCounted ? briefItems(view, view.cluster.resources) : []),
    ...listedResources(view).flatMap((one) => (isCounted && isPrimitive(one) ? [] : resourceItems(view, one))),
  ];
  const [header, none] = byNode
    ? ["Inactive Resources", "No inactive resources"]
    : inactive
      ? ["Full List of Resources", "No resources"]
      : ["Active Resources", "No active resources"];
  return [{ header, items: items.length === 0 ? [none] : items }];
}

/** One resource with its parts. */
export function resourceItems(view: View, resource: Resource): Item[] {
  if (!showsResource(view, resource)) return [];
  switch (resource.variant) {
    case Variant.Group:
      return groupItems(view, resource);
    case Variant.Clone:
      return cloneItems(view, resource);
    case Variant.Bundle:
      return bundleItems(view, resource);
    default:
      return isShown(view, resource) ? [primitiveText(view, resource)] : [];
  }
}

/** The resources of a node, without its name. */
export function runningItems(view: View, node: Node): Item[] {
  const bare = { ...view, withNode: false };
  return view.brief ? briefItems(bare, node.running) : node.running.flatMap((one) => resourceItems(bare, one));
}

function isShown(view: View, resource: Resource): boolean {
  return view.detail || !isTrue(resource.meta.get("internal_rsc"));
}

function probeText(view: View, resource: Resource, nodeName: string | undefined): string | undefined {
  const result = failedProbe(resource, nodeName);
  return result === undefined ? undefined : (view.release === "3.0" ? exitText : resultName)(result);
}

interface Place {
  readonly node: Node | undefined;
  readonly name?: string;
}

export function primitiveText(
  view: View,
  resource: Resource,
  place: Place = { node: currentNode(resource) ?? resource.pendingNode },
): string {
  const { name = shownId(resource) } = place;
  const several = resource.activeNodes.length > 1;
  const node = several || !view.withNode ? undefined : (place.node ?? resource.lockNode);
  const role = shownRole(resource);
  const parts = resource.removed ? ["ORPHANED"] : [];
  if (resource.failed) parts.push("FAILED", ...(role > Role.Unpromoted ? [roleText(role)] : []));
  else parts.push(stateText(view, resource));
  if (node !== undefined) parts.push(node.name);
  const probe = role === Role.Stopped ? probeText(view, resource, node?.name) : undefined;
  const description = several || !view.withNode ? resource.config.attributes["description"] : undefined;
  return [
    `${name}\t(${agentOf(resource)}):\t ${parts.join(" ")}`,
    probe === undefined ? "" : ` (${probe}) `,
    primitiveRemarks(view, resource, node),
    description === undefined ? "" : view.release === "3.0" ? ` (${description})` : ` ${description}`,
    several && view.withNode ? ` [ ${resource.activeNodes.map((other) => other.name).join(" ")} ]` : "",
  ].join("");
}

function primitiveRemarks(view: View, resource: Resource, node: Node | undefined): string {
  const target = resource.meta.get("target-role");
  return remarks(
    node !== undefined && !node.online && node.unclean && "UNCLEAN",
    node !== undefined && node === resource.lockNode && "LOCKED",
    view.pending && pendingText(resource),
    isDisabled(resource) && (parseRole(target) === Role.Stopped ? "disabled" : `target-role:${target}`),
    resource.blocked ? "blocked" : managementText(view, resource),
    resource.ignoreFailure && "failure ignored",
  );
}

function managementText({ release }: View, resource: Resource): string | undefined {
  if (resource.maintenance && release === "3.0") return "maintenance";
  return resource.managed ? undefined : "unmanaged";
}

function headerRemarks(view: View, resource: Resource): (string | false | undefined)[] {
  const both = [isDisabled(resource) && "disabled", managementText(view, resource)];
  return view.release === "3.0" ? both : both.reverse();
}

/** Counts the primitives by agent and node. */
function briefItems(view: View, resources: readonly Resource[]): string[] {
  const shown = resources.filter((resource) => isPrimitive(resource) && isNamedOrChild(view, resource));
  return [...new Set(shown.map(agentOf))].sort(compareText).flatMap((agent) => {
    const alike = shown.filter((resource) => agentOf(resource) === agent);
    const places = alike.flatMap(({ activeNodes, managed }) =>
      activeNodes.filter((node) => node.unclean || node.online || !managed).map(({ name }) => name),
    );
    const line = (count: number): string => `${count}${view.inactive ? `/${alike.length}` : ""}\t(${agent}):\tActive`;
    if (places.length === 0) return view.inactive ? [line(0)] : [];
    return [...new Set(places)]
      .sort(compareNames)
      .map((name) => `${line(places.filter((place) => place === name).length)} ${view.withNode ? name : ""}`);
  });
}

function isNamedOrChild(view: View, resource: Resource): boolean {
  return isNamed(view, resource) || (resource.parent !== undefined && isNamed(view, resource.parent));
}

function groupItems(view: View, group: Resource): Item[] {
  const isPartial = isActive(group, "partly") && !view.inactive;
  const count = isPartial ? group.children.filter((member) => !isActive(member, "fully")).length : 0;
  const hidden = count > 0 && `${count} member${count === 1 ? "" : "s"} inactive`;
  const header = `Resource Group: ${group.id}${remarks(hidden, ...headerRemarks(view, group))}`;
  if (view.brief) return listOf(header, briefItems({ ...view, inactive: true }, group.children));
  const members = shownMembers(view, group);
  return members.length === 0 ? [] : [{ header, items: members.flatMap((member) => resourceItems(view, member)) }];
}

/** How an instance is shown: on lines of its own, or only by its node or name. */
function instanceForm(view: View, clone: Resource, child: Resource): "full" | "stopped" | "hidden" | Node {
  const isPartly = isActive(child, "partly");
  if (view.detail) return "full";
  if (clone.unique) return isPartly || !clone.removed ? "full" : "hidden";
  if (view.pending && child.pendingAction !== undefined) return "full";
  if (!isPartly) return child.removed ? "hidden" : "stopped";
  if (anyIn(child, (part) => part.removed || part.failed || !part.managed)) return "full";
  const node = isActive(child, "fully") ? onlyNode(child, "current") : undefined;
  return node === undefined || (!node.online && node.unclean) ? "full" : node;
}

const namesText = (names: readonly string[]): string => `[ ${names.toSorted(compareNames).join(" ")} ]`;

function cloneItems(view: View, clone: Resource): Item[] {
  const items: Item[] = [];
  const [promoted, started]: [string[], string[]] = [[], []];
  let stopped = new Map<string, string>();
  let hasFull = false;
  for (const child of shownInstances(view, clone)) {
    const form = instanceForm(view, clone, child);
    hasFull ||= form === "full";
    if (form === "full") items.push(...resourceItems({ ...view, resources: undefined }, child));
    else if (form === "stopped") stopped.set(child.id, "Stopped");
    else if (form !== "hidden")
      (child.methods.state(child, true) > Role.Unpromoted ? promoted : started).push(form.name);
  }
  const role = parseRole(cloneTargetRole(clone));
  const label = clone.promotable ? `Unpromoted${role === Role.Unpromoted ? " (target-role)" : ""}` : "Started";
  if (promoted.length > 0) items.push(`Promoted: ${namesText(promoted)}`);
  if (started.length > 0) items.push(`${label}: ${namesText(started)}`);
  const withStopped = view.inactive && !view.detail;
  if (withStopped) {
    const isShort = (clone.clone?.cloneMax ?? 0) > promoted.length + started.length;
    if (!clone.unique && isShort) stopped = stoppedNodes(view, clone, role);
    for (const state of [...new Set(stopped.values())].sort(compareText)) {
      items.push(`${state}: ${namesText([...stopped.keys()].filter((name) => stopped.get(name) === state))}`);
    }
  }
  const kind = remarks(clone.promotable && "promotable", clone.unique && "unique", ...headerRemarks(view, clone));
  const header = `Clone Set: ${clone.id} [${clone.clone?.template.attributes["id"] ?? ""}]${kind}`;
  return withStopped || hasFull ? [{ header, items }] : listOf(header, items);
}

/** The nodes without an instance, each with its status text. */
function stoppedNodes(view: View, clone: Resource, role: Role): Map<string, string> {
  const { sortedNodes } = view.cluster;
  const allowed = sortedNodes.filter((node) => has(clone.allowed, node));
  const stopped = new Map<string, string>();
  for (const node of allowed.length > 0 ? allowed : sortedNodes.filter((one) => wasProbed(clone, one))) {
    if (clone.activeNodes.includes(node) || !showsNode(view, node)) continue;
    const reason = probeText(view, clone, node.name) ?? (role === Role.Stopped && "disabled");
    stopped.set(node.name, `Stopped${remarks(reason)}`);
  }
  return stopped;
}

function bundleItems(view: View, bundle: Resource): Item[] {
  const { replicas = [], replicaCount = 0 } = bundle.bundle ?? {};
  const items = shownReplicas(view, bundle).flatMap(({ offset, parts }): Item[] => {
    const replica = replicas[offset];
    if (replica === undefined) return [];
    if (view.detail || !isNamed(view, bundle)) {
      const lines = parts.map((part) => primitiveText(view, part));
      return [...(replicas.length > 1 ? [`Replica[${offset}]`] : []), { header: undefined, items: lines }];
    }
    const { child, container, remote, address } = replica;
    const name = `${shownId(remote ?? container)}${remarks(address)}`;
    return [primitiveText(view, child ?? container, { name, node: currentNode(container) })];
  });
  const image = containerOf(bundle)?.attributes["image"] ?? "";
  const state = `${remarks(bundle.unique && "unique")}${remarks(managementText(view, bundle))}`;
  return listOf(`Container bundle${replicaCount > 1 ? " set" : ""}: ${bundle.id} [${image}]${state}`, items);
}
