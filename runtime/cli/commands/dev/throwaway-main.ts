// The helper process that runs the throwaway cluster of `systole dev`: one node in a temporary directory. When its
// channel to the command closes, however the command has ended, it stops the resources and the node, and removes the
// directory. Its exit code says whether that went cleanly.

import { setUnfenced } from "../../../client/cluster/unfenced.ts";
import { connectApi } from "../../../client/connection.ts";
import { createSession } from "../../../client/session.ts";
import { errorText } from "../../../os/errors.ts";
import { poll } from "../../../os/poll.ts";
import { releaseFile } from "../../../plugin-host/release.ts";
import { DemoCluster, type DemoNode } from "../../demo/cluster.ts";
import type { Startup } from "./throwaway.ts";

/** A node starts within seconds; this allows for an overloaded machine. */
const START_TIMEOUT_MS = 120_000;
/** Longer than the usual timeout of a stop. A node whose stop has failed never exits by itself. */
const STOP_TIMEOUT_MS = 60_000;
const POLL_MS = 100;

const ending = new AbortController();
for (const event of ["disconnect", "SIGTERM", "SIGINT"]) process.on(event, () => ending.abort());
if (!process.connected) ending.abort();

function report(startup: Startup): void {
  // The command may be gone.
  process.send?.(startup, () => undefined);
}

/**
 * With fencing enabled, a cluster without a fence device starts nothing. A single node has no other node to fence. The
 * forced unfenced mode also admits `exclusive` agents, which `stonith-enabled=false` alone does not.
 */
async function disableFencing({ socketPath }: DemoNode): Promise<void> {
  const connection = await connectApi(socketPath);
  try {
    await setUnfenced(createSession(connection, "systole dev"), true, { force: true }).apply();
  } finally {
    connection.close();
  }
}

async function start(cluster: DemoCluster, node: DemoNode): Promise<Startup> {
  cluster.start(node, () => ending.abort());
  let problem: string | undefined;
  const isReady = async (): Promise<boolean> => {
    problem = await disableFencing(node).then(() => undefined, errorText);
    return problem === undefined;
  };

  await poll(isReady, { intervalMs: POLL_MS, timeoutMs: START_TIMEOUT_MS, signal: ending.signal });
  if (problem === undefined) return { socket: node.socketPath };
  return { problem: cluster.isRunning(node) ? problem : `Its node has exited:\n${cluster.lastLog(node)}` };
}

async function keep(): Promise<void> {
  const program = releaseFile("dist/systole.mjs", "systole.mjs");
  const cluster = await DemoCluster.create({ program, name: "dev", nodeCount: 1 });
  try {
    for (const node of cluster.nodes) {
      const startup = await start(cluster, node);
      report(startup);
      if (!ending.signal.aborted) await new Promise((resolve) => ending.signal.addEventListener("abort", resolve));

      cluster.signal(node, "SIGTERM");
      await poll(() => !cluster.isRunning(node), { intervalMs: POLL_MS, timeoutMs: STOP_TIMEOUT_MS });
      if ("socket" in startup && cluster.exitStatus(node) !== 0) process.exitCode = 1;
    }
  } finally {
    await cluster.dispose();
  }
}

void keep()
  .catch((error: unknown) => report({ problem: errorText(error) }))
  .finally(() => process.channel?.unref());
