// Tests two network threads over real sockets with a transport that has its own views, which they must treat as
// authoritative. Also tests how the main thread wakes a network thread that has given up on it.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import type { View } from "../../runtime/kernel/membership/view.ts";
import { FEATURE_LEVEL } from "../../runtime/kernel/release.ts";
import { startNetworkThread } from "../../runtime/node/network/worker-link.ts";
import type { FromNetwork, NetworkNode, NetworkStart, ToNetwork } from "../../runtime/node/network/worker-protocol.ts";
import { eventually } from "../eventually.ts";
import { freePort } from "../free-port.ts";

const NETWORK_THREAD = new URL("../../dist/pulse.mjs", import.meta.url);
const TRANSPORT = fileURLToPath(new URL("../conformance/ring-transport.ts", import.meta.url));

const directory = mkdtempSync(join(tmpdir(), "systole-views-"));
after(() => rmSync(directory, { recursive: true, force: true }));

async function makeNodes(names: readonly string[]): Promise<NetworkNode[]> {
  return await Promise.all(
    names.map(async (id, index) => ({ number: index + 1, id, addresses: [`127.0.0.1:${await freePort()}`] })),
  );
}

function startOf(self: NetworkNode, nodes: readonly NetworkNode[]): NetworkStart {
  return {
    cluster: "views",
    key: new Uint8Array(32).fill(7),
    self,
    peers: nodes.filter((node) => node !== self),
    // Silence does not count as failure here, so a slow machine causes none.
    timing: { heartbeatIntervalMs: 100, detectionTimeoutMs: 60_000, mainSilenceMs: 600_000 },
    incarnation: 1,
    featureLevel: FEATURE_LEVEL,
    chain: { primaryNumber: 0, seniority: 0 },
    watchdog: { device: "/dev/watchdog" },
    transport: { name: "ring-transport", parameters: {} },
    plugins: [TRANSPORT],
    pluginsBase: directory,
    stateDirectory: join(directory, self.id),
  };
}

/** The first view of this size that the transport reports as quorate. */
function quorateView(thread: Worker, size: number): Promise<View> {
  return new Promise((resolve, reject) => {
    thread.on("error", reject);
    thread.on("message", (message: FromNetwork) => {
      if (message.type === "failed") reject(new Error(message.message));
      if (message.type !== "view") return;
      const { members, backendQuorate } = message.view;
      if (members.length === size && backendQuorate === true) resolve(message.view);
    });
  });
}

test("the network thread adopts a transport's views and quorum state", { timeout: 120_000 }, async () => {
  const nodes = await makeNodes(["n1", "n2", "n3"]);
  const threads = nodes
    .slice(0, 2)
    .map((node) => new Worker(NETWORK_THREAD, { workerData: startOf(node, nodes), execArgv: [] }));
  const [first, second] = await Promise.all(threads.map((thread) => quorateView(thread, 2)));
  assert.deepEqual(first, second);
  const close: ToNetwork = { type: "close" };
  for (const thread of threads) thread.postMessage(close);
  await Promise.all(threads.map((thread) => once(thread, "exit")));
});

test("a keepalive ends a hang", async (t) => {
  const [self = assert.fail()] = await makeNodes(["alone"]);
  const timing = { heartbeatIntervalMs: 100, detectionTimeoutMs: 1_000, mainSilenceMs: 300 };
  const link = await startNetworkThread({ ...startOf(self, []), timing, transport: { name: "udp", parameters: {} } });
  t.after(() => link.close());
  const types: string[] = [];
  link.listen({ message: ({ type }) => types.push(type), died: assert.fail });

  // A hang is reported again only if the thread has resumed meanwhile.
  for (const count of [1, 2, 3]) {
    await eventually(() => types.filter((type) => type === "hung").length >= count, `hang ${count} is reported`);
    link.post({ type: "alive" });
  }
});
