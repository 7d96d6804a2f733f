// Measures how long the main threads of nodes are away, by asking each a small question every few milliseconds. It runs
// in a thread of its own, so that the benchmark's other work does not count.

import { once } from "node:events";
import { setTimeout as wait } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import { procText, threadsOf } from "../../runtime/os/processes/proc.ts";
import { maintainPriority } from "../../runtime/os/scheduling-priority.ts";
import { threadMs } from "./processes.ts";

const ASK_EVERY_MS = 20;
const TIMEOUT_MS = 60_000;

export interface LongestWait {
  readonly waitMs: number;
  /**
   * CPU time of the main thread before a response. Three nodes share the cores here, so the rest of a wait is mostly
   * the other nodes' work.
   */
  readonly busyMs: number;
  /** For how long the network thread was ready to run, and had no core. */
  readonly queuedMs: number;
}

/** Resolves when the measurement has begun, with the function that ends it. */
export async function probeMainThreads(sockets: readonly string[]): Promise<() => Promise<readonly LongestWait[]>> {
  const entry = `import("tsx/esm/api").then(({ tsImport }) => tsImport(${JSON.stringify(import.meta.url)}, ${JSON.stringify(import.meta.url)}))`;
  const worker = new Worker(entry, { eval: true, workerData: sockets });
  maintainPriority();
  await once(worker, "message");
  // A lost node fails the probe. That must not end this process before it has removed the cluster.
  const result = once(worker, "message");
  result.catch(() => {});

  return async () => {
    worker.postMessage("end");
    const [waits] = await result;
    await worker.terminate();
    return waits;
  };
}

/** The kernel adds each wait to this sum when it ends. */
async function longestQueuedMs(pid: number, over: AbortSignal): Promise<number> {
  const thread = threadsOf(pid).find((id) => procText(`${pid}/task/${id}/comm`) === "pulse\n");
  const sumMs = () => Number(procText(`${pid}/task/${thread}/schedstat`)?.split(" ")[1]) / 1e6;

  let longestMs = 0;
  while (!over.aborted) {
    const beforeMs = sumMs();
    await wait(ASK_EVERY_MS);
    longestMs = Math.max(longestMs, sumMs() - beforeMs);
  }
  return longestMs;
}

async function longestWait(client: Connection, over: AbortSignal): Promise<LongestWait> {
  const { pid } = client.hello;
  const queuedMs = longestQueuedMs(pid, over);
  const longest = { waitMs: 0, busyMs: 0 };
  while (!over.aborted) {
    const [askedMs, beforeMs] = [performance.now(), threadMs(pid, pid)];
    await client.call("member-list", {});
    longest.waitMs = Math.max(longest.waitMs, performance.now() - askedMs);
    longest.busyMs = Math.max(longest.busyMs, threadMs(pid, pid) - beforeMs);
    await wait(ASK_EVERY_MS);
  }
  return { ...longest, queuedMs: await queuedMs };
}

if (!isMainThread) {
  const sockets: readonly string[] = workerData;
  const clients = await Promise.all(sockets.map((socket) => connectApi(socket, { timeoutMs: TIMEOUT_MS })));
  const over = new AbortController();
  parentPort?.once("message", () => over.abort()).postMessage("begun");
  parentPort?.postMessage(await Promise.all(clients.map((client) => longestWait(client, over.signal))));
}
