// Runs a cluster of real nodes for one measurement.

import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import { setScheduling } from "../../runtime/os/native.ts";
import { Cluster, type ClusterNode, type ClusterOptions, WAIT_MS } from "../lab/cluster.ts";
import { withScope } from "../scope.ts";

/** A node, and a connection to it. */
export interface Member {
  readonly node: ClusterNode;
  readonly client: Connection;
}

/** Higher than the priority of nodes. */
const PRIORITY = 11;

/**
 * Raises this process's priority. Nodes run at real-time priority and can occupy all cores, which would otherwise be
 * measured as latency.
 */
export function raisePriority(): void {
  setScheduling(0, { policy: "real-time", priority: PRIORITY, inherited: false });
}

/** Measures once all nodes are in one view. The coordinator is the first of the members. */
export function withCluster<Result>(
  options: ClusterOptions,
  measure: (cluster: Cluster, members: readonly [Member, ...Member[]]) => Promise<Result>,
): Promise<Result> {
  return withScope(async (scope) => {
    const cluster = await Cluster.create(scope, options);
    await cluster.startAll();
    const coordinator = cluster.watch.reports()[0]?.report.standing?.coordinator;
    // It would request the full state of each node after every change.
    cluster.watch.close();
    const nodes = cluster.nodes.toSorted((a, b) => Number(b.id === coordinator) - Number(a.id === coordinator));
    const [first, ...others] = await Promise.all(
      nodes.map(async (node) => ({ node, client: await connectApi(node.socketPath, { timeoutMs: WAIT_MS }) })),
    );
    if (first === undefined) throw new Error("A cluster needs a node.");
    return await measure(cluster, [first, ...others]);
  });
}
