// Derives the network thread's settings from the node's configuration.

import type { Element } from "../../kernel/cib/element.ts";
import type { ChainPosition, Incarnation } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { transportAddress } from "../../model/node-list.ts";
import { rosterOf } from "../../model/records/roster.ts";
import type { Contact } from "../../services/roster/contract.ts";
import { contactsOf, viewVotes } from "../../services/roster/own-list.ts";
import type { ConfiguredNode, NodeConfig } from "../config/config.ts";
import { readGeneration } from "../config/generation.ts";
import { listOf } from "../config/node-file.ts";
import type { ClusterKeys } from "./encryption.ts";
import type { NetworkNode, NetworkStart } from "./worker-protocol.ts";

type Addressed = Pick<ConfiguredNode, "id" | "name" | "links">;

/**
 * The network thread's start data. `stored` is the stored CIB, whose roster adds addresses: after a restart during a
 * change of address, those in the file may not work.
 */
export function networkStart(
  config: NodeConfig,
  keys: ClusterKeys,
  incarnation: Incarnation,
  featureLevel: number,
  chain: ChainPosition,
  stored?: Element,
): NetworkStart {
  const { cluster, self, nodes, transport, plugins, trustedPlugins, baseDirectory, stateDirectory, watchdog } = config;
  const { heartbeatIntervalMs, detectionTimeoutMs, mainSilenceMs } = config;
  const file = listOf(nodes);
  const known = { roster: stored && rosterOf(stored), era: 0, announced: undefined };
  const contacts = contactsOf({ ...known, self: self.id, file, takesPeers: transport.name === "udp" }, file);
  return {
    cluster,
    ...keys,
    self: { ...networkNode(self, contacts), ...given({ generation: readGeneration(config.file) }) },
    peers: networkPeers(nodes, self.id, contacts),
    timing: { heartbeatIntervalMs, detectionTimeoutMs, mainSilenceMs },
    incarnation,
    featureLevel,
    chain,
    votes: viewVotes(stored, file),
    transport,
    plugins,
    trustedPlugins,
    pluginsBase: baseDirectory,
    stateDirectory,
    watchdog,
  };
}

export function networkPeers(
  nodes: readonly Addressed[],
  self: number,
  contacts: readonly Contact[],
): readonly NetworkNode[] {
  return nodes.filter((node) => node.id !== self).map((node) => networkNode(node, contacts));
}

export function networkNode({ id, name, links }: Addressed, contacts: readonly Contact[]): NetworkNode {
  const { others = [], retired, generation } = contacts.find(({ node }) => node === id) ?? {};
  return {
    number: id,
    id: name,
    addresses: links.map(transportAddress),
    ...(others.length > 0 && { others: others.map((set) => set.map(transportAddress)) }),
    ...given({ retired: retired?.map(transportAddress), generation }),
  };
}
