// Node attributes: permanent (configuration), transient (status) and built-in.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { isTrue, sameText } from "../values/text.ts";
import { valuesOf } from "./attribute-sets.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "./configuration.ts";
import type { Moment } from "./moment.ts";
import { propertiesOf } from "./properties.ts";
import { remoteNodesIn } from "./remote-nodes.ts";
import { hasParameterRules, type Lineage, readParameters } from "./resources.ts";
import { nodeState } from "./status-section.ts";

function nodesOf({ element }: Configuration): readonly Element[] {
  return childrenNamed(childNamed(element, "nodes"), "node");
}

const nodesByName = cachedPerConfiguration((configuration) =>
  groupBy(nodesOf(configuration), ({ attributes }) => attributes["uname"]?.toLowerCase()),
);

/** Ignores case. */
function nodeNamed(configuration: Configuration, name: string): Element | undefined {
  return nodesByName(configuration).get(name.toLowerCase())?.[0];
}

/** The attributes of the node with this id. Those in its `nodeState` override the permanent ones. */
export function nodeAttributes(configuration: Configuration, id: string, nodeState?: Element): Map<string, string> {
  const { element, input } = configuration;
  const values = valuesOf(childNamed(childNamed(element, "nodes"), "node", id), "instance_attributes", input);
  for (const [name, value] of valuesOf(childNamed(nodeState, "transient_attributes"), "instance_attributes", input)) {
    values.set(name, value);
  }
  return values;
}

/** Whether these attributes of a node put it in standby or in maintenance. */
export function hasMode(attributes: ReadonlyMap<string, string>, mode: "standby" | "maintenance"): boolean {
  return isTrue(attributes.get(mode));
}

export function permanentAttributes(configuration: Configuration, name: string): Map<string, string> {
  const node = nodeNamed(configuration, name);
  return valuesOf(node, "instance_attributes", configuration.input);
}

/** A node's attributes for rule evaluation, including built-in ones such as #uname. */
export function ruleAttributes(cib: Element, moment: Moment, name: string): ReadonlyMap<string, string> {
  const configuration = configurationAt(cib, moment);
  const node = nodeNamed(configuration, name);
  const kind = remoteNodesIn(configuration).get(name)?.kind;
  const { id = name, uname = name } = node?.attributes ?? {};
  const values = nodeAttributes(configuration, id, nodeState(cib, id));
  const { clusterName } = propertiesOf(cib, moment);
  // The site is the permanent attribute site-name, else the name of the cluster, else the transient site-name.
  const site = permanentAttributes(configuration, name).get("site-name") ?? clusterName ?? values.get("site-name");
  const builtIn = {
    "#kind": kind === undefined ? "cluster" : kind === "remote" ? kind : "container",
    "#uname": uname,
    "#id": id,
    "#is_dc": `${sameText(cib.attributes["dc-uuid"], id)}`,
    "#cluster-name": clusterName,
    "#site-name": values.get("#site-name") ?? site,
  };
  for (const [key, value] of Object.entries(builtIn)) if (value !== undefined) values.set(key, value);
  return values;
}

/**
 * The parameters of a resource on each configured node, by name; undefined when they have no rules, and so are the same
 * on all.
 */
export function parametersByNode(
  cib: Element,
  moment: Moment,
  resource: Lineage,
): ReadonlyMap<string, ReadonlyMap<string, string>> | undefined {
  const configuration = configurationAt(cib, moment);
  if (!hasParameterRules(resource, configuration.input.resolve)) return undefined;
  const listed = nodesOf(configuration).map(({ attributes }) => attributes["uname"] ?? attributes["id"] ?? "");
  const names = [...new Set([...listed, ...remoteNodesIn(configuration).keys()])];
  const on = (name: string) => ({ ...configuration.input, nodeAttributes: ruleAttributes(cib, moment, name) });
  return new Map(names.map((name) => [name, readParameters(resource, on(name))]));
}
