// Tests that stonith-watchdog-timeout alone gives watchdog fencing, with the values that Pacemaker's clusters have.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastWritten } from "../../../runtime/model/cib/moment.ts";
import { propertyEdits } from "../../../runtime/model/edits/cluster.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { runToCompletion } from "../../../runtime/model/steps.ts";
import { unfenceableNodes } from "../../../runtime/services/fence-coverage.ts";
import { pairs, prefers, type Values } from "./configuration.ts";
import { Machines } from "./machines.ts";

const TIMEOUT = "stonith-watchdog-timeout";
const ALL = ["n1", "n2", "n3"];

const start = (properties: Values, devices = "") =>
  Machines.start({ properties, devices, constraints: prefers("web", "n1") });

const unfenceable = ({ cib }: Machines) => [...runToCompletion(unfenceableNodes(cib, lastWritten(cib), ALL)).keys()];

for (const [properties, waitMs] of [
  [{ [TIMEOUT]: "20s" }, 20_000],
  [{ [TIMEOUT]: "-1", "have-watchdog": "true" }, 15_000],
] as const) {
  test(`${JSON.stringify(properties)}: the service starts, and fails over once the watchdog has reset its node`, async () => {
    const cluster = await start(properties);
    assert.deepEqual([cluster.hosts, cluster.armed], [["n1"], ALL]);
    assert.equal(clusterStatus(cluster.cib).fencing.devices, 1);

    cluster.node(1).life?.stop("all");
    await cluster.pass(waitMs);
    assert.deepEqual([cluster.node(1).power, cluster.hosts], ["off", []]);
    await cluster.pass(5_000);
    assert.equal(cluster.hosts.length, 1);
  });
}

test("0 arms and starts nothing; a value that is set later does both", async () => {
  const cluster = await start({ [TIMEOUT]: "0" });
  assert.deepEqual([cluster.hosts, cluster.armed], [[], []]);

  await cluster.change(propertyEdits(cluster.cib, TIMEOUT, "-1s"));
  assert.deepEqual([cluster.hosts, cluster.armed], [["n1"], ALL]);
});

test("fence_watchdog names the nodes that are fenced by their watchdogs", async () => {
  const list = pairs("instance_attributes", "list", { pcmk_host_list: "n1 n2" });
  const device = `<primitive id="watchdog" class="stonith" type="fence_watchdog">${list}</primitive>`;
  const cluster = await start({ [TIMEOUT]: "15s" }, device);
  assert.deepEqual([unfenceable(cluster), clusterStatus(cluster.cib).failedOperations], [["n3"], []]);

  cluster.node(1).switchPower("off", "by the test");
  await cluster.pass(20_000);
  assert.equal(cluster.hosts.length, 1);
});

test("A node whose watchdog is unusable is reported, and its services are not taken over", async () => {
  const cluster = await start({ [TIMEOUT]: "15s" });
  cluster.node(1).life?.input({ type: "watchdog-device", device: { problem: "The device is gone." } });
  await cluster.pass(2_000);
  assert.deepEqual([cluster.hosts, unfenceable(cluster)], [["n1"], ["n1"]]);

  cluster.node(1).switchPower("off", "by the test");
  await cluster.pass(30_000);
  assert.deepEqual(cluster.hosts, []);
});
