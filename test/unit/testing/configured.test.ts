// Testing a configuration before it is applied: the real scheduler places its services, which are fakes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clone, cluster, fenceDevice, group, promotable, resource } from "systole/config";
import { testCluster } from "systole/testing";

const configuration = cluster({
  resources: [
    fenceDevice("pdu", "pdu", { address: "192.0.2.20", community: "secret:kept", pcmk_host_map: "n1:1;n2:2;n3:3" }),
    group("site", [
      resource("address", "ip-address", { address: "192.0.2.10", device: "eth0" }),
      resource("web", "nginx", {}, { monitor: "5s" }),
    ]),
    promotable("database-everywhere", resource("database", "postgresql", { dataDirectory: "/srv/database" })),
    clone("gateway-everywhere", resource("gateway", "ping", { hosts: "192.0.2.1" })),
  ],
  constraints: ["promoted database-everywhere prefers n1 200", "database-everywhere prefers n2 100", "site prefers n1"],
  defaults: { "resource-stickiness": 1 },
});

test("when n1 dies, web is back within 5 s and the database is promoted on n2", async () => {
  const scenario = await testCluster({ configuration });
  assert.equal(scenario.where("web"), "n1");
  assert.equal(scenario.where("database"), "n1");
  assert.deepEqual(scenario.roles("gateway"), { n1: "running", n2: "running", n3: "running" });
  scenario.kill("n1");
  await scenario.advance(5_000);
  assert.ok(scenario.where("web") !== undefined && scenario.where("web") !== "n1", scenario.log.join("\n"));
  assert.equal(scenario.where("address"), scenario.where("web"));
  await scenario.settle();
  assert.equal(scenario.where("database"), "n2");
});
