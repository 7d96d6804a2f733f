// Derives the network thread's settings from the node's configuration.

import { isIPv6 } from "node:net";
import type { ChainPosition, Incarnation } from "../../kernel/membership/view.ts";
import type { ConfiguredNode, NodeConfig } from "../config/config.ts";
import type { ClusterKeys } from "./encryption.ts";
import type { NetworkNode, NetworkStart } from "./worker-protocol.ts";

export function networkStart(
  config: NodeConfig,
  keys: ClusterKeys,
  incarnation: Incarnation,
  featureLevel: number,
  chain: ChainPosition,
): NetworkStart {
  const { cluster, self, nodes, transport, plugins, trustedPlugins, baseDirectory, stateDirectory, watchdog } = config;
  const { heartbeatIntervalMs, detectionTimeoutMs, mainSilenceMs } = config;
  return {
    cluster,
    ...keys,
    self: networkNode(self),
    peers: networkPeers(nodes, self.id),
    timing: { heartbeatIntervalMs, detectionTimeoutMs, mainSilenceMs },
    incarnation,
    featureLevel,
    chain,
    transport,
    plugins,
    trustedPlugins,
    pluginsBase: baseDirectory,
    stateDirectory,
    watchdog,
  };
}

export function networkPeers(nodes: readonly ConfiguredNode[], self: number): readonly NetworkNode[] {
  return nodes.filter((node) => node.id !== self).map(networkNode);
}

function networkNode({ id, name, links }: ConfiguredNode): NetworkNode {
  const addresses = links.map(({ address, port }) => `${isIPv6(address) ? `[${address}]` : address}:${port}`);
  return { number: id, id: name, addresses };
}
