// Formats the node attributes of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { compareText, sameText } from "../../model/values/text.ts";
import { parametersOf } from "../../services/scheduler/state/attributes.ts";
import type { Cluster, Node, Resource } from "../../services/scheduler/state/state.ts";
import { nodeLabel, shownNodes } from "./nodes.ts";
import { type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import type { View } from "./view.ts";

/** `expected` is the value that a ping resource would set if all its hosts responded. */
export interface ShownAttribute {
  readonly name: string;
  readonly value: string;
  readonly expected?: number;
}

/** Attributes that are shown elsewhere, or are of no interest. */
const HIDDEN = ["fail-count", "last-failure", "shutdown", "terminate", "standby", "#"];

/** None for an offline node. */
export function attributesOf(cluster: Cluster, node: Node): ShownAttribute[] {
  if (!node.online) return [];
  const names = [...node.attributes.keys()].filter((name) => !HIDDEN.some((prefix) => name.startsWith(prefix)));
  return names.sort(compareText).map((name) => {
    const expected = expectedScore(cluster, node, node.running, name);
    return { name, value: node.attributes.get(name) ?? "", ...given({ expected }) };
  });
}

/** The attribute's value if all hosts of its ping resource respond. */
function expectedScore(
  cluster: Cluster,
  node: Node,
  resources: readonly Resource[],
  attribute: string,
): number | undefined {
  for (const resource of resources) {
    const inner = expectedScore(cluster, node, resource.children, attribute);
    if (inner !== undefined) return inner;
    if (!["ping", "pingd"].includes(resource.meta.get("type")?.toLowerCase() ?? "")) continue;
    const parameters = parametersOf(cluster, resource, node);
    if (!sameText(parameters.get("name") ?? "pingd", attribute)) continue;
    const hosts = parameters.get("host_list") ?? "";
    const multiplier = leadingInteger(parameters.get("multiplier") ?? "1") ?? 1;
    return (hosts === "" ? 0 : hosts.split(" ").length) * multiplier;
  }
  return undefined;
}

export function attributeText({ name, value, expected }: ShownAttribute): string {
  const text = `${name.padEnd(32)}\t: ${value.padEnd(10)}`;
  if (expected === undefined) return text;
  const reached = leadingInteger(value) ?? 0;
  if (reached <= 0) return `${text}\t: Connectivity is lost`;
  return reached < expected ? `${text}\t: Connectivity is degraded (Expected=${expected})` : text;
}

export function attributeSection(view: View): List[] {
  const nodes = shownNodes(view).flatMap((node) =>
    listOf(`Node: ${nodeLabel(view, node)}`, attributesOf(view.cluster, node).map(attributeText)),
  );
  return listOf("Node Attributes", nodes);
}

export function attributeElements(view: View): Element[] {
  const attributeElement = ({ name, value, expected }: ShownAttribute): Element =>
    element("attribute", { name, value, expected: expected?.toString() });
  const nodes = shownNodes(view).flatMap((node) =>
    parentOf("node", { name: node.name }, attributesOf(view.cluster, node).map(attributeElement)),
  );
  return parentOf("node_attributes", {}, nodes);
}
