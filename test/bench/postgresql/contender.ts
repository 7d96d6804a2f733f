// Interface of a PostgreSQL manager under benchmark, on three machines.

import type { Cluster, ClusterNode } from "../../lab/cluster.ts";

export interface Contender {
  readonly cluster: Cluster;
  /** The client writes to each of these addresses at the same time. */
  readonly addresses: readonly string[];
  /** The primary, if all three servers replicate and the manager is ready for a failover. */
  primaryIfWhole(): Promise<ClusterNode | undefined>;
  /** Cuts the machine's power, and restores it after `meanwhile`. */
  whileOff(node: ClusterNode, meanwhile: () => Promise<unknown>): Promise<void>;
  switchOver(from: ClusterNode): Promise<void>;
}
