// Changes addresses in a configuration file without the cluster: for a node that is not a member, and so cannot follow
// the roster.

import { createSocket } from "node:dgram";
import { isIP, SocketAddress } from "node:net";
import { entryOf, type Links } from "../../model/node-list.ts";
import { counted } from "../../model/values/wording.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { SystoleError } from "../../os/errors.ts";
import { loadConfig, type NodeConfig, parseConfig, readConfigText } from "./config.ts";
import { listOf, withNodesAndMetrics } from "./node-file.ts";

export interface AddressRequest {
  readonly name: string;
  /** The new address of each link. A link without a port keeps its present port. */
  readonly links: readonly { readonly address: string; readonly port?: number }[];
}

function refused(text: string): SystoleError {
  return new SystoleError("members-refused", `${text} Nothing was changed.`);
}

export function refuseOtherBackend({ transport: { name } }: NodeConfig): void {
  if (name === "udp") return;
  const how = `Change it there, then in "nodes" of the configuration files, and restart the nodes one after the other`;
  throw refused(`The cluster uses the transport ${name}, which has its own list of addresses. ${how}.`);
}

/**
 * Validates the requested links, and fills in their ports. An IPv6 address is rewritten to the form in which the system
 * reports a datagram's source, because a sender is recognised by that text.
 */
export function completeLinks({ name, links }: AddressRequest, present: Readonly<Links>): Links {
  if (links.length !== present.length) {
    const advice = present.length === 1 ? "Give one address" : "Give one address for each, also for those that stay";
    throw refused(
      `${name} has ${counted(present.length, "link")}. ${advice}. To add a network, see docs/operate/members.md#add-a-network.`,
    );
  }

  return links.map(({ address, port }, link) => {
    if (isIP(address) === 0) throw refused(`"${address}" is not an IP address.`);
    const isRespelled = isIP(address) === 6 && !address.includes("%");
    const spelled = isRespelled ? new SocketAddress({ address, family: "ipv6" }).address : address;
    return { address: spelled, port: port ?? present[link]?.port ?? 0 };
  });
}

/** @throws SystoleError `members-refused`, and what `loadConfig` throws. */
export function writeAddresses(file: string, requests: readonly AddressRequest[]): void {
  const text = readConfigText(file);
  const config = parseConfig(text, file);
  refuseOtherBackend(config);
  const unknown = requests.find(({ name }) => !config.nodes.some((node) => node.name === name));
  if (unknown !== undefined) throw refused(`There is no node ${unknown.name} in ${file}.`);

  const nodes = listOf(config.nodes).map((node) => {
    const request = requests.find(({ name }) => name === node.name);
    return request === undefined ? node : { ...node, links: completeLinks(request, node.links) };
  });
  const written = withNodesAndMetrics(text, file, nodes);
  parseConfig(written, file);
  writeFileAtomic(file, written, { preserve: true, durable: true });
}

/**
 * Rereads the file, and updates the addresses in `config` in place. Other edits of the file wait for the next start.
 */
export function reloadAddresses(config: NodeConfig): void {
  const { nodes, metrics } = loadConfig(config.file);
  const list = listOf(nodes);
  for (const [index, node] of config.nodes.entries()) {
    const { name, links } = entryOf(list, node.id) ?? node;
    if (name === node.name && links.length === node.links.length) config.nodes[index] = { ...node, links };
  }

  config.self = config.nodes.find(({ id }) => id === config.self.id) ?? config.self;
  if (metrics !== undefined) config.metrics = metrics;
}

/** Whether this machine can bind the address. */
export function hasAddress(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket(isIP(address) === 6 ? "udp6" : "udp4");
    socket.once("error", () => socket.close(() => resolve(false)));
    socket.bind(0, address, () => socket.close(() => resolve(true)));
  });
}
