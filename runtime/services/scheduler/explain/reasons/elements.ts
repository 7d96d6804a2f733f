// Finds the nvpair behind a meta attribute, cluster property or node attribute.

import { childNamed, childrenNamed, type Element } from "../../../../kernel/cib/element.ts";
import { propertyNames } from "../../../../model/cib/properties.ts";
import { transientSets } from "../../../../model/cib/status-section.ts";
import { sameText } from "../../../../model/values/text.ts";
import type { Cluster } from "../../compile/cluster.ts";
import type { Instance, Node } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";
import { phraseOf, worded } from "./phrase.ts";

/** The id of the pair with that name, preferring one with the effective value. */
function pairIn(cluster: Cluster, sets: readonly Element[], name: string, value?: string): string | undefined {
  const resolved = (part: Element) => cluster.definitions.ruleInput.resolve?.(part) ?? part;
  const pairs = sets
    .flatMap((set) => resolved(set).children.map(resolved))
    .filter((pair) => pair.name === "nvpair" && sameText(pair.attributes["name"], name));
  return (pairs.find(({ attributes }) => attributes["value"] === value) ?? pairs[0])?.attributes["id"];
}

export interface MetaOrigin {
  /** The resource that has the attribute; for a default, the top-level one. */
  readonly owner: string;
  readonly element: string | undefined;
}

/** Where a meta attribute is set. It searches the primitive, its ancestors, then the defaults. */
export function metaOrigin(cluster: Cluster, { primitive, service }: Instance, name: string): MetaOrigin {
  const pairOf = (part: Element | undefined) =>
    pairIn(cluster, childrenNamed(part, "meta_attributes"), name, primitive.meta.get(name));

  for (const part of [primitive.element, ...primitive.ancestors]) {
    const element = pairOf(part);
    if (element !== undefined) return { owner: part.attributes["id"] ?? service.id, element };
  }
  return { owner: service.id, element: pairOf(childNamed(cluster.definitions.configuration, "rsc_defaults")) };
}

export function propertyElement(cluster: Cluster, name: string): string | undefined {
  const { configuration, properties } = cluster.definitions;
  const sets = childrenNamed(childNamed(configuration, "crm_config"), "cluster_property_set");
  return propertyNames(name)
    .map((alias) => pairIn(cluster, sets, alias, properties.values.get(alias)))
    .find((id) => id !== undefined);
}

/** The id of the nvpair that sets a node attribute. It searches permanent attributes, then transient ones. */
export function nodeAttributeElement(cluster: Cluster, node: Node, name: string): string | undefined {
  const entry = childNamed(childNamed(cluster.definitions.configuration, "nodes"), "node", node.id);
  const sets = [...childrenNamed(entry, "instance_attributes"), ...transientSets(node.state)];
  return pairIn(cluster, sets, name, node.attributes.get(name));
}

/** Adds the responsible element, whose id ends the text. */
export function withElement(reason: Reason, element: string | undefined): Reason {
  if (element === undefined) return reason;
  return worded({ ...reason, element }, [...phraseOf(reason), { element, text: ` (${element})` }]);
}
