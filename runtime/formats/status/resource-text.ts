// Formats the resource tree as text, as crm_mon, crm_resource and crm_simulate do.

import { compareNames, compareText } from "../../model/values/text.ts";
import { counted } from "../../model/values/wording.ts";
import type { Node } from "../../services/scheduler/mod.ts";
import { cloneItems } from "./clone-text.ts";
import { agentText, isActive, nodesOf } from "./conditions.ts";
import { type Item, type List, listOf, remarks } from "./outline.ts";
import { headerRemarks, managementText, primitiveText } from "./primitive-text.ts";
import { isUnique, type Resource, runningOn, shownId, treeOf } from "./resources.ts";
import {
  containerOf,
  isNamed,
  listedResources,
  type ShownReplica,
  shownMembers,
  shownReplicas,
  showsResource,
  type View,
} from "./view.ts";

/** The section with all resources; none if the nodes' sections show them all. */
export function resourceSection(view: View): List[] {
  const { byNode, inactive } = view;
  if (byNode && !inactive) return [];

  const isCounted = view.brief && !byNode;
  const listed = listedResources(view).filter(({ instance }) => !isCounted || instance === undefined);
  const items = [
    ...(isCounted ? briefItems(view, treeOf(view.cluster).roots) : []),
    ...listed.flatMap((resource) => resourceItems(view, resource)),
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
  const { definition } = resource;
  switch (definition.kind) {
    case "group":
      return groupItems(view, resource);
    case "clone":
      return cloneItems(view, resource, (copy) => resourceItems({ ...view, resources: undefined }, copy));
    case "bundle":
      return bundleItems(view, resource);
    case "primitive":
      return view.detail || definition.implicit !== "connection" ? [primitiveText(view, resource)] : [];
  }
}

/** The resources of a node, without its name. */
export function runningItems(view: View, node: Node): Item[] {
  const bare = { ...view, withNode: false };
  const running = runningOn(view.cluster, node);
  return view.brief ? briefItems(bare, running) : running.flatMap((resource) => resourceItems(bare, resource));
}

/** Counts the primitives by agent and node. */
function briefItems(view: View, resources: readonly Resource[]): string[] {
  const { cluster } = view;
  const shown = resources.flatMap((resource) => {
    const { definition } = resource;
    const isWanted = isNamed(view, resource) || isNamed(view, treeOf(cluster).parents.get(resource) ?? resource);
    return definition.kind === "primitive" && isWanted ? [{ resource, agent: agentText(definition) }] : [];
  });

  return [...new Set(shown.map(({ agent }) => agent))].sort(compareText).flatMap((agent) => {
    const alike = shown.filter((entry) => entry.agent === agent).map(({ resource }) => resource);
    const active = alike.filter((resource) => isActive(cluster, resource, "partly"));
    const places = active.flatMap(nodesOf).map(({ name }) => name);
    const line = (count: number): string => `${count}${view.inactive ? `/${alike.length}` : ""}\t(${agent}):\tActive`;
    if (places.length === 0) return view.inactive ? [line(0)] : [];
    return [...new Set(places)]
      .sort(compareNames)
      .map((name) => `${line(places.filter((place) => place === name).length)} ${view.withNode ? name : ""}`);
  });
}

function groupItems(view: View, group: Resource): Item[] {
  const { cluster } = view;
  const isPartial = isActive(cluster, group, "partly") && !view.inactive;
  const count = isPartial ? group.children.filter((member) => !isActive(cluster, member, "fully")).length : 0;
  const hidden = count > 0 && `${counted(count, "member")} inactive`;
  const header = `Resource Group: ${group.id}${remarks(hidden, ...headerRemarks(view, group))}`;
  if (view.brief) return listOf(header, briefItems({ ...view, inactive: true }, group.children));

  const members = shownMembers(view, group);
  return members.length === 0 ? [] : [{ header, items: members.flatMap((member) => resourceItems(view, member)) }];
}

function bundleItems(view: View, bundle: Resource): Item[] {
  const isSet = (bundle.service.pool?.size ?? 0) > 1;
  const items = shownReplicas(view, bundle).flatMap((replica): Item[] => {
    if (!view.detail && isNamed(view, bundle)) return [replicaText(view, replica)];
    const lines = replica.parts.map((part) => primitiveText(view, part));
    return [...(isSet ? [`Replica[${replica.index}]`] : []), { header: undefined, items: lines }];
  });

  const image = containerOf(bundle)?.attributes["image"] ?? "";
  const state = `${remarks(isUnique(bundle) && "unique")}${remarks(managementText(view, bundle))}`;
  return listOf(`Container bundle${isSet ? " set" : ""}: ${bundle.id} [${image}]${state}`, items);
}

/** The state of the content, under the name of its guest node and on the node of its container. */
function replicaText(view: View, { address, content, container, connection }: ShownReplica): string {
  const ip = address?.instance?.primitive.parameters.get("ip");
  const name = `${shownId(connection ?? container)}${remarks(ip)}`;
  return primitiveText(view, content ?? container, { name, node: nodesOf(container)[0] });
}
