// Reads the nodes that are not members: remote nodes, guest nodes and the replicas of bundles. Resources define them,
// so they need no entry in <nodes>.

import { childNamed, type Element } from "../../kernel/cib/element.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { REMOTE_AGENT } from "../agent-names.ts";
import { isTrue } from "../values/text.ts";
import { valuesOf } from "./attribute-sets.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "./configuration.ts";
import { lastWritten } from "./moment.ts";
import { engineOf, replicaHosts } from "./replicas.ts";
import { agentOf, type ConfiguredResource, primitivesOf, readParameters, readResource } from "./resources.ts";
import { configuredNodes } from "./sections.ts";
import { nodeState } from "./status-section.ts";

export const DEFAULT_REMOTE_PORT = 3121;

export interface RemoteNode {
  /** Also its id, and the id of its connection resource. */
  readonly name: string;
  readonly kind: "remote" | "guest" | "bundle";
  /** Undefined for a replica without an address of its own: it is reached at the node that runs its container. */
  readonly server: string | undefined;
  readonly port: number;
  /** The resource that runs a guest's machine or a replica's container. Stopping it fences the node. */
  readonly host?: string;
  /** The bundle of a replica. */
  readonly bundle?: string;
}

/** The configured remote, guest and bundle nodes by name, in configuration order. */
export const remoteNodesIn = cachedPerConfiguration((configuration): ReadonlyMap<string, RemoteNode> => {
  const resources = childNamed(configuration.element, "resources");
  const candidates = resources === undefined ? [] : candidatesIn(resources);

  const nodes = new Map<string, RemoteNode>();
  for (const node of flatMap(candidates, (one) => nodesOf(configuration, readResource(configuration, one)))) {
    if (node.name !== "" && !nodes.has(node.name)) nodes.set(node.name, node);
  }
  return nodes;
});

/** `remoteNodesIn` for callers without a clock. */
export const remoteNodes = memoize((cib: Element) => remoteNodesIn(configurationAt(cib, lastWritten(cib))));

/** Whether a remote node is connected, as the coordinator has recorded it. */
export function isConnected(cib: Element, name: string): boolean {
  return isTrue(nodeState(cib, name)?.attributes["in_ccm"]);
}

/**
 * True if the node has been connected, fenced or known to run nothing since the status section was last lost.
 * Otherwise, anything may run there.
 */
export function isSeen(cib: Element, name: string): boolean {
  return nodeState(cib, name)?.attributes["node_fenced"] !== undefined;
}

/** An attribute of <node_state>: no member has reached this remote node within its detection timeout. */
export const LOST = "systole-lost";

/** The last sign of life of a lost node, in milliseconds since the epoch. It stays until the node is connected. */
export const LAST_HEARD = "systole-heard";

/**
 * An attribute of <node_state>: "SERVER PORT", at which the daemon was last reached. It stays while the node may run
 * services.
 */
export const ADDRESS = "systole-address";

/**
 * Whether a remote node is marked as lost. The mark is ignored once the node is connected or fenced, because a status
 * that 0.2.0 wrote can still have it.
 */
export function isLost(state: Element | undefined): boolean {
  const { [LOST]: lost, in_ccm: connected, node_fenced: fenced } = state?.attributes ?? {};
  return isTrue(lost) && !isTrue(connected) && !(Number(fenced) > 0);
}

export function formatAddress({ server, port }: Pick<RemoteNode, "server" | "port">): string {
  return `${server} ${port}`;
}

const addressOf = memoize((node: RemoteNode) => formatAddress(node));

export function recordedAddress(cib: Element, name: string): { server: string; port: number } | undefined {
  const [, server, port] = /^(.+) (\d+)$/.exec(nodeState(cib, name)?.attributes[ADDRESS] ?? "") ?? [];
  return server === undefined ? undefined : { server, port: Number(port) };
}

/** The former address, which stays in use until the daemon answers at the configured one. */
export function keptAddress(cib: Element, name: string): ReturnType<typeof recordedAddress> {
  const recorded = nodeState(cib, name)?.attributes[ADDRESS];
  const node = recorded === undefined ? undefined : remoteNodes(cib).get(name);
  const isCurrent = node === undefined || recorded === addressOf(node);
  return isCurrent ? undefined : recordedAddress(cib, name);
}

/**
 * The entries of <nodes> that are members. A remote or guest node has an entry too, once it has a permanent attribute.
 */
export function memberEntries(cib: Element): Element[] {
  return configuredNodes(cib).filter(isMemberEntry);
}

export function isMemberEntry({ attributes: { type } }: Element): boolean {
  return type !== "remote" && type !== "ping";
}

/**
 * The top-level resources that may define a node. This filter avoids reading thousands of resources after each change
 * of the configuration.
 */
const candidatesIn = memoize(({ children }: Element): readonly Element[] => {
  const hasTemplate = children.some((child) => child.name === "template" && mayDefineNode(child));
  return children.filter((child) => child.name !== "template" && (hasTemplate || mayDefineNode(child)));
});

const mayDefineNode = memoize(mentionsNode);

function mentionsNode({ name, attributes, children }: Element): boolean {
  return (
    name === "bundle" ||
    attributes["type"] === "remote" ||
    attributes["name"] === "remote-node" ||
    attributes["id-ref"] !== undefined ||
    children.some(mentionsNode)
  );
}

function nodesOf(configuration: Configuration, resource: ConfiguredResource): RemoteNode[] {
  const { name } = resource.config;
  if (name === "bundle") return replicaNodes(resource);

  // The instances of a clone would share one name.
  if (name !== "primitive" && name !== "group") return [];
  return flatMap(primitivesOf(resource), (primitive) =>
    agentOf(primitive) === REMOTE_AGENT ? [connectedNode(configuration, primitive)] : guestOf(configuration, primitive),
  );
}

function connectedNode({ input }: Configuration, connection: ConfiguredResource): RemoteNode {
  const { id: name, meta } = connection;
  const parameters = readParameters(connection, input);
  const server = parameters.get("server") ?? parameters.get("addr") ?? name;
  const endpoint = { name, server, port: portOf(parameters.get("port")) };

  const host = meta.get("container");
  return host === undefined || host === name ? { ...endpoint, kind: "remote" } : { ...endpoint, kind: "guest", host };
}

function guestOf({ input }: Configuration, machine: ConfiguredResource): RemoteNode[] {
  // Only the machine's own attributes count: inherited ones would give several machines one name.
  const meta = valuesOf(machine.config, "meta_attributes", input);
  const name = meta.get("remote-node");
  if (name === undefined) return [];

  const server = meta.get("remote-addr") ?? name;
  return [{ name, kind: "guest", server, port: portOf(meta.get("remote-port")), host: machine.id }];
}

function replicaNodes({ id: bundle, config, children }: ConfiguredResource): RemoteNode[] {
  const engine = engineOf(config);
  const network = childNamed(config, "network")?.attributes ?? {};
  const isReachable = (network["ip-range-start"] ?? network["control-port"]) !== undefined;
  if (engine?.attributes["image"] === undefined || children.length === 0 || !isReachable) return [];

  const port = portOf(network["control-port"]);
  return replicaHosts(config, engine).map(({ name, ip, container }) => ({
    name,
    kind: "bundle",
    server: ip,
    port,
    host: container,
    bundle,
  }));
}

function portOf(text: string | undefined): number {
  const port = Number(text);
  return Number.isInteger(port) && port > 0 && port < 65_536 ? port : DEFAULT_REMOTE_PORT;
}
