// Finds the nvpair behind a meta attribute, cluster property or node attribute.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { propertyNames } from "../../../model/cib/properties.ts";
import { configSection } from "../../../model/cib/sections.ts";
import { sameText } from "../../../model/values/text.ts";
import type { Cluster, Node, Resource } from "../state/state.ts";
import { layers } from "./action-notes.ts";

/** The id of the pair with that name, preferring one with the effective value. */
function pairIn(
  cluster: Cluster,
  owner: Element | undefined,
  set: string,
  name: string,
  value?: string,
): string | undefined {
  const pairs = childrenNamed(owner, set)
    .flatMap((found) => (cluster.resolve(found) ?? found).children)
    .map((child) => cluster.resolve(child) ?? child)
    .filter((pair) => pair.name === "nvpair" && sameText(pair.attributes["name"], name));
  return (pairs.find(({ attributes }) => attributes["value"] === value) ?? pairs[0])?.attributes["id"];
}

/** Searches the resource, its ancestors, then the defaults. */
export function metaElement(cluster: Cluster, resource: Resource, name: string): string | undefined {
  for (const part of layers(resource)) {
    // A bundle's clone is implicit, and has no element.
    if (part.parent?.bundle !== undefined && part.clone !== undefined) continue;
    const own = pairIn(cluster, part.config, "meta_attributes", name, resource.meta.get(name));
    if (own !== undefined) return own;
  }
  return pairIn(cluster, cluster.resourceDefaults, "meta_attributes", name, resource.meta.get(name));
}

export function propertyElement(cluster: Cluster, name: string): string | undefined {
  const section = configSection(cluster.cib, "crm_config");
  for (const alias of propertyNames(name)) {
    const found = pairIn(cluster, section, "cluster_property_set", alias, cluster.properties.values.get(alias));
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Searches permanent attributes, then transient ones. */
export function nodeAttributeElement(cluster: Cluster, node: Node, name: string): string | undefined {
  const nodes = configSection(cluster.cib, "nodes");
  const own = childrenNamed(nodes, "node").find(({ attributes }) => attributes["id"] === node.id);
  const value = node.attributes.get(name);
  const lasting = pairIn(cluster, own, "instance_attributes", name, value);
  if (lasting !== undefined) return lasting;
  const states = childrenNamed(childNamed(cluster.cib, "status"), "node_state");
  const state = states.find(({ attributes }) => attributes["id"] === node.id);
  for (const transient of childrenNamed(state, "transient_attributes")) {
    const found = pairIn(cluster, transient, "instance_attributes", name, value);
    if (found !== undefined) return found;
  }
  return undefined;
}

export function idText(id: string | undefined): string {
  return id === undefined ? "" : ` (${id})`;
}
