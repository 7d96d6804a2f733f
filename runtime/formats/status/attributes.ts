// Formats the node attributes of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { leadingInteger } from "../../model/values/score.ts";
import { compareText } from "../../model/values/text.ts";
import type { Node, Observation } from "../../services/scheduler/mod.ts";
import { parametersOf } from "../../services/scheduler/read.ts";
import { isOnline } from "./conditions.ts";
import { nodeLabel, shownNodes } from "./nodes.ts";
import { type List, listOf } from "./outline.ts";
import { parentOf } from "./resource-xml.ts";
import { runningOn } from "./resources.ts";
import type { View } from "./view.ts";

/** `expected` is the value that a ping resource would set if all its hosts responded. */
export interface ShownAttribute {
  readonly name: string;
  readonly value: string;
  readonly expected?: number;
}

/** Attributes that are shown elsewhere, or are of no interest. */
const HIDDEN = ["fail-count", "last-failure", "systole-retry-", "shutdown", "terminate", "standby", "#"];

/** The attributes to show for a node; none if it is offline. */
export function attributesOf(cluster: Observation, node: Node, values = node.attributes): ShownAttribute[] {
  if (!isOnline(node)) return [];
  const expected = pingTargets(cluster, node);
  const names = [...values.keys()].filter((name) => !HIDDEN.some((prefix) => name.startsWith(prefix)));
  return names
    .sort(compareText)
    .map((name) => ({ name, value: values.get(name) ?? "", ...given({ expected: expected.get(name) }) }));
}

/** The highest value that each ping resource on the node can set, by the name of its attribute. */
function pingTargets(cluster: Observation, node: Node): Map<string, number> {
  const targets = runningOn(cluster, node).flatMap(({ definition }) => {
    if (definition.kind !== "primitive" || !/^pingd?$/i.test(definition.agent.type)) return [];
    const parameters = parametersOf(cluster.definitions, definition, node);
    const hosts = parameters.get("host_list")?.split(" ") ?? [];
    const multiplier = leadingInteger(parameters.get("multiplier") ?? "") ?? 1;
    return [[parameters.get("name") ?? "pingd", hosts.length * multiplier] as const];
  });
  return new Map(targets.reverse());
}

function attributeText({ name, value, expected }: ShownAttribute): string {
  const text = `${name.padEnd(32)}\t: ${value.padEnd(10)}`;
  if (expected === undefined) return text;
  const reached = leadingInteger(value) ?? 0;
  if (reached <= 0) return `${text}\t: Connectivity is lost`;
  return reached < expected ? `${text}\t: Connectivity is degraded (Expected=${expected})` : text;
}

const shownAttributes = (view: View, node: Node) => attributesOf(view.cluster, node, view.visibleAttributes(node));

export function attributeSection(view: View): List[] {
  const nodes = shownNodes(view).flatMap((node) =>
    listOf(`Node: ${nodeLabel(view, node)}`, shownAttributes(view, node).map(attributeText)),
  );
  return listOf("Node Attributes", nodes);
}

export function attributeElements(view: View): Element[] {
  const attributeElement = ({ name, value, expected }: ShownAttribute): Element =>
    element("attribute", { name, value, expected: expected?.toString() });
  const nodes = shownNodes(view).flatMap((node) =>
    parentOf("node", { name: node.name }, shownAttributes(view, node).map(attributeElement)),
  );
  return parentOf("node_attributes", {}, nodes);
}
