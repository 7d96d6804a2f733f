// Formats the nodes of a status, as text and as XML.

import { type Element, element } from "../../kernel/cib/element.ts";
import { parseScore } from "../../model/values/score.ts";
import type { Cluster, Node } from "../../services/scheduler/state/state.ts";
import { currentNode, isGuestNode, isRemoteMachine, launcherOf } from "../../services/scheduler/state/tree.ts";
import type { Item, List } from "./outline.ts";
import { runningItems } from "./resource-text.ts";
import { resourceElements } from "./resource-xml.ts";
import { showsNode, showsResource, type View } from "./view.ts";

function nodeHealth(cluster: Cluster, node: Node): "red" | "yellow" | "green" {
  const { healthStrategy, colors } = cluster.properties;
  if (healthStrategy === "none") return "green";
  let health: "yellow" | "green" = "green";
  for (const [name, value] of node.attributes) {
    if (!name.startsWith("#health")) continue;
    if (value.toLowerCase() === "red") return "red";
    if (value.toLowerCase() === "yellow") {
      health = "yellow";
      continue;
    }
    const score = parseScore(value, colors);
    if (score === undefined) continue;
    if (score <= colors.red) return "red";
    if (score <= colors.yellow && colors.yellow !== colors.green) health = "yellow";
  }
  return health;
}

function nodeState(node: Node): string {
  if (node.unclean) return `UNCLEAN (${node.online ? "online" : node.pending ? "pending" : "offline"})`;
  if (node.pending) return "pending";
  if (node.failStandby && node.online) return "standby (on-fail)";
  if (node.standby) {
    if (!node.online) return "OFFLINE (standby)";
    return node.running.length === 0 ? "standby" : "standby (with active resources)";
  }
  if (node.maintenance) return node.online ? "maintenance" : "OFFLINE (maintenance)";
  return node.online ? "online" : "OFFLINE";
}

/** Nodes record their feature set since 3.15.1. */
export function featureSetOf(node: Node): string | undefined {
  if (!node.online || node.remoteKind) return undefined;
  return node.attributes.get("#feature-set") ?? "<3.15.1";
}

/** With details: "guest@host (id)". */
export function nodeLabel({ detail }: View, node: Node): string {
  if (!detail) return node.name;
  const container = launcherOf(node);
  const host = container === undefined ? "" : `@${currentNode(container)?.name ?? ""}`;
  return `${node.name}${host}${node.id.toLowerCase() === node.name.toLowerCase() ? "" : ` (${node.id})`}`;
}

export function shownNodes(view: View): Node[] {
  return view.cluster.sortedNodes.filter((node) => showsNode(view, node));
}

const GROUPS = ["Online", "OFFLINE", "RemoteOnline", "RemoteOFFLINE", "GuestOnline"];

const kindOf = (node: Node): string => (isGuestNode(node) ? "Guest" : isRemoteMachine(node) ? "Remote" : "");

/** Nodes that are simply online or offline share a line. */
export function nodeSection(view: View): List[] {
  const nodes = shownNodes(view);
  const isPlain = (node: Node): boolean =>
    !view.byNode &&
    !view.detail &&
    ["online", "OFFLINE"].includes(nodeState(node)) &&
    nodeHealth(view.cluster, node) === "green";
  const plain = nodes.filter(isPlain);
  const groups = GROUPS.flatMap((group) => {
    const members = plain.filter((node) => `${kindOf(node)}${node.online ? "Online" : "OFFLINE"}` === group);
    return members.length === 0 ? [] : [`${group}: [ ${members.map(({ name }) => name).join(" ")} ]`];
  });
  const single = nodes.filter((node) => !isPlain(node)).flatMap((node) => nodeItems(view, node));
  return nodes.length === 0 ? [] : [{ header: "Node List", items: [...single, ...groups] }];
}

function nodeItems(view: View, node: Node): Item[] {
  const health = nodeHealth(view.cluster, node);
  const featureSet = view.detail ? featureSetOf(node) : undefined;
  const text = [
    `${kindOf(node)}Node ${nodeLabel(view, node)}: ${nodeState(node)}`,
    health === "green" ? "" : ` (health is ${health.toUpperCase()})`,
    featureSet === undefined ? "" : `, feature set ${featureSet}`,
  ].join("");
  if (!view.byNode) return [text];
  if (view.brief && !node.running.some((resource) => showsResource(view, resource))) return [];
  return [{ header: text, items: [{ header: "Resources", items: runningItems(view, node) }] }];
}

export function nodesElement(view: View): Element {
  const nodes = shownNodes(view).map((node) => {
    const attributes = {
      name: node.name,
      id: node.id,
      online: `${node.online}`,
      standby: `${node.standby}`,
      standby_onfail: `${node.failStandby}`,
      maintenance: `${node.maintenance}`,
      pending: `${node.pending}`,
      unclean: `${node.unclean}`,
      health: nodeHealth(view.cluster, node),
      feature_set: featureSetOf(node),
      shutdown: `${node.shutdown}`,
      expected_up: `${node.expectedUp}`,
      is_dc: `${node === view.cluster.coordinator}`,
      resources_running: `${node.running.length}`,
      type: node.remoteKind ? "remote" : "member",
      id_as_resource: launcherOf(node)?.id,
    };
    const running = view.byNode ? node.running : [];
    return element(
      "node",
      attributes,
      running.flatMap((resource) => resourceElements(view, resource)),
    );
  });
  return element("nodes", {}, nodes);
}
