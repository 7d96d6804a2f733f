// A failed reload in a whole cluster: the scheduler neither recovers the service nor reloads it again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineResourceAgent, Type } from "systole/sdk";
import { testCluster } from "systole/testing";

for (const fault of ["fail", "hang"] as const) {
  test(`a service outlives a reload that ${fault}s, and reports it until one succeeds`, async () => {
    const calls: string[] = [];
    const agent = defineResourceAgent({
      name: "server",
      summary: "A server that reloads",
      parameters: Type.Object({}),
      permissions: { daemon: ["server"] },
      monitor: async ({ daemon }) => ((await daemon.adopt()).identity === undefined ? "stopped" : "running"),
      async start({ daemon }) {
        calls.push("start");
        await daemon.start("server");
      },
      stop: ({ daemon }) => daemon.stop(),
      reload: async () => void calls.push("reload"),
    });
    const cluster = await testCluster({ resources: { web: { agent } } });
    const node = cluster.where("web");
    assert.ok(node);

    cluster[fault]("web", "reload");
    await cluster.reload("web");
    await cluster.advance(60_000);
    assert.deepEqual([cluster.where("web"), calls], [node, ["start"]]);
    assert.match(cluster.report("web", node).degraded ?? "", /reload/);

    await cluster.reload("web");
    await cluster.advance(30_000);
    assert.deepEqual([cluster.report("web", node).degraded, calls], [undefined, ["start", "reload"]]);
  });
}
