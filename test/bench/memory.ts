// Measures the memory of an idle node, in a settled three-node cluster with the demo's resources.

import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { DemoCluster, POWER_MARKER } from "../../runtime/cli/demo/cluster.ts";
import { configure, settledCoordinator, settledWeb } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch } from "../../runtime/cli/demo/watch.ts";
import { findProcesses } from "../../runtime/os/processes/find.ts";
import { PROGRAM } from "../process/process-cluster.ts";
import { processTree, proportionalMebibytes } from "./processes.ts";

const WAIT_MS = 30_000;
/** Long enough for the garbage from startup to be collected. */
const QUIET_MS = 20_000;

function isPlugin(pid: number): boolean {
  return /deno|guest/.test(readFileSync(`/proc/${pid}/cmdline`, "latin1").slice(0, 4_000));
}

/** Prints the proportional set size of each node's own process, and of the processes of its plugins. */
export async function benchMemory(): Promise<void> {
  const cluster = await DemoCluster.create({ program: PROGRAM });
  const watch = new ClusterWatch(cluster.nodes);
  try {
    for (const node of cluster.nodes) cluster.start(node);
    const coordinator = await watch.waitFor((reports) => settledCoordinator(reports, 3), WAIT_MS);
    const client = coordinator && watch.client(coordinator.node.name);
    if (coordinator === undefined || client === undefined) throw new Error("The three nodes did not form one view.");
    await configure(cluster, client);
    if (!(await watch.waitFor((reports) => settledWeb(reports, 3), WAIT_MS)))
      throw new Error("Not every resource ran.");
    watch.close();
    await wait(QUIET_MS);
    for (const node of cluster.nodes) {
      const [leader] = await findProcesses({ marker: `${POWER_MARKER}=${node.directory}` });
      const mebibytes = leader === undefined ? Number.NaN : proportionalMebibytes(leader.pid);
      const plugins = leader === undefined ? [] : processTree(leader.pid).filter(isPlugin);
      const theirs = plugins.reduce((sum, pid) => sum + proportionalMebibytes(pid), 0);
      const role = node.name === coordinator.node.name ? "coordinator" : "member";
      process.stdout.write(
        `${node.name} (${role}): ${mebibytes.toFixed(1)} MiB, and its plugins ${theirs.toFixed(1)} MiB\n`,
      );
    }
  } finally {
    watch.close();
    await cluster.dispose();
  }
}
