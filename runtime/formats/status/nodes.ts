// Formats the nodes of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { parseScore } from "../../model/values/score.ts";
import type { Node, Observation } from "../../services/scheduler/mod.ts";
import { isInStandby, isOnline, nodesOf } from "./conditions.ts";
import { type Item, type List, remarks } from "./outline.ts";
import { runningItems } from "./resource-text.ts";
import { resourceElements } from "./resource-xml.ts";
import { runningOn } from "./resources.ts";
import { isUnclean, showsNode, showsResource, type View } from "./view.ts";

type Health = "green" | "yellow" | "red";

/** The color of the node's worst health attribute. */
function nodeHealth({ definitions }: Observation, { attributes }: Node): Health {
  const values = [...attributes].flatMap(([name, value]) => (name.startsWith("#health") ? [value] : []));
  const { colors, healthStrategy } = definitions.properties;
  const reaches = (color: "red" | "yellow", value: string): boolean => {
    if (/^(red|yellow|green)$/i.test(value)) return healthStrategy !== "none" && value.toLowerCase() === color;
    return colors[color] !== 0 && (parseScore(value) ?? 0) <= colors[color];
  };
  return (["red", "yellow"] as const).find((color) => values.some((value) => reaches(color, value))) ?? "green";
}

/** A guest node has its host's maintenance only while it runs. */
const isInMaintenance = (node: Node): boolean => node.maintenance && (node.kind !== "guest" || isOnline(node));

function nodeState(view: View, node: Node): string {
  const { presence, standby } = node;
  if (isUnclean(view, node)) return `UNCLEAN (${isOnline(node) ? "online" : "offline"})`;
  if (presence === "pending") return presence;

  const mode = isInStandby(node) ? "standby" : isInMaintenance(node) ? "maintenance" : undefined;
  if (presence === "offline") return `OFFLINE${remarks(mode)}`;
  if (standby === "on-fail") return "standby (on-fail)";
  const isBusy = mode === "standby" && runningOn(view.cluster, node).length > 0;
  return `${mode ?? "online"}${remarks(isBusy && "with active resources")}`;
}

/** The Pacemaker feature set of an online member. Nodes have recorded it since the feature set 3.15.1. */
export function featureSetOf(node: Node, attributes = node.attributes): string | undefined {
  if (!isOnline(node) || node.kind !== "member") return undefined;
  return attributes.get("#feature-set") ?? "<3.15.1";
}

/** With details: "guest@host (id)". */
export function nodeLabel({ cluster, detail }: View, node: Node): string {
  if (!detail) return node.name;
  const container = cluster.links.get(node)?.host;
  const host = container === undefined ? "" : `@${nodesOf({ instances: [container] })[0]?.name ?? ""}`;
  return `${node.name}${host}${node.id.toLowerCase() === node.name.toLowerCase() ? "" : ` (${node.id})`}`;
}

export function shownNodes(view: View): Node[] {
  return view.cluster.nodes.filter((node) => showsNode(view, node));
}

const GROUPS = ["Online", "OFFLINE", "RemoteOnline", "RemoteOFFLINE", "GuestOnline"];

const KINDS = { member: "", remote: "Remote", guest: "Guest" };

/** Nodes that are simply online or offline share a line. */
export function nodeSection(view: View): List[] {
  const nodes = shownNodes(view);
  const isPlain = (node: Node): boolean =>
    !view.byNode &&
    !view.detail &&
    ["online", "OFFLINE"].includes(nodeState(view, node)) &&
    nodeHealth(view.cluster, node) === "green";
  const plain = nodes.filter(isPlain);
  const groups = GROUPS.flatMap((group) => {
    const members = plain.filter((node) => `${KINDS[node.kind]}${isOnline(node) ? "Online" : "OFFLINE"}` === group);
    return members.length === 0 ? [] : [`${group}: [ ${members.map(({ name }) => name).join(" ")} ]`];
  });
  const single = nodes.filter((node) => !isPlain(node)).flatMap((node) => nodeItems(view, node));
  return nodes.length === 0 ? [] : [{ header: "Node List", items: [...single, ...groups] }];
}

function nodeItems(view: View, node: Node): Item[] {
  const health = nodeHealth(view.cluster, node);
  const featureSet = view.detail ? featureSetOf(node, view.visibleAttributes(node)) : undefined;
  const text = [
    `${KINDS[node.kind]}Node ${nodeLabel(view, node)}: ${nodeState(view, node)}`,
    health === "green" ? "" : ` (health is ${health.toUpperCase()})`,
    featureSet === undefined ? "" : `, feature set ${featureSet}`,
  ].join("");
  if (!view.byNode) return [text];
  if (view.brief && !runningOn(view.cluster, node).some((resource) => showsResource(view, resource))) return [];
  return [{ header: text, items: [{ header: "Resources", items: runningItems(view, node) }] }];
}

export function nodesElement(view: View): Element {
  const nodes = shownNodes(view).map((node) => {
    const running = runningOn(view.cluster, node);
    const attributes = {
      name: node.name,
      id: node.id,
      online: `${isOnline(node)}`,
      standby: `${isInStandby(node) || node.presence === "pending"}`,
      standby_onfail: `${node.standby === "on-fail"}`,
      maintenance: `${isInMaintenance(node)}`,
      pending: `${node.presence === "pending"}`,
      unclean: `${isUnclean(view, node)}`,
      health: nodeHealth(view.cluster, node),
      feature_set: featureSetOf(node, view.visibleAttributes(node)),
      shutdown: `${node.leaving}`,
      expected_up: `${node.expectedUp}`,
      is_dc: `${node.isCoordinator}`,
      resources_running: `${running.length}`,
      type: node.kind === "member" ? "member" : "remote",
      id_as_resource: view.cluster.links.get(node)?.host?.id,
    };
    const children = view.byNode ? running.flatMap((resource) => resourceElements(view, resource)) : [];
    return element("node", attributes, children);
  });
  return element("nodes", {}, nodes);
}
