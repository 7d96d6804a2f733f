// Tests the watchdog lease of a real remote node, in a cluster without a power switch.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { promiseOfNode } from "../../runtime/model/watchdog.ts";
import { ownerOf } from "../../runtime/services/remote/node-state.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";
import { resettingMachines } from "../lab/machine.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { requires } from "../lab/requires.ts";
import { FakeWatchdog, waitForWatchdogs } from "../process/watchdog-fake.ts";

test("a remote node is fenced by its watchdog", { skip: requires("namespaces") }, async (t) => {
  const cluster = await Cluster.create(t, { networks: true, machines: resettingMachines, losesNodes: true });
  const remotes = await RemoteNodes.create(cluster, { machines: resettingMachines });
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  const machineOf = (node: ClusterNode) => (node === r1 ? remotes.machine(r1) : cluster.machine(node));
  const switches = { powerOff: (node: ClusterNode) => machineOf(node).powerOff() };
  const remoteWatchdog = new FakeWatchdog(switches, r1);
  t.after(() => remoteWatchdog.close());

  const settings = JSON.parse(readFileSync(r1.configPath, "utf8"));
  writeFileSync(r1.configPath, JSON.stringify({ ...settings, ...remoteWatchdog.config }));
  for (const node of cluster.nodes) {
    const watchdog = new FakeWatchdog(switches, node);
    t.after(() => watchdog.close());
    cluster.configure(node, watchdog.config);
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);

  const fencing = `<primitive id="watchdog" class="stonith" type="systole:watchdog"/>`;
  const constraints = `<rsc_location id="app-r1" rsc="app" node="r1" score="50"/>
<rsc_location id="r1-n2" rsc="r1" node="n2" score="50"/>`;
  const resources = remotes.connections({ timeout: "5s" }) + dummy("app");
  await cluster.give(n1, configuration(cluster, { fencing, constraints, resources }));
  await waitForWatchdogs(cluster);
  await remotes.joinAll(n1);

  const cib = async () => (await cluster.client(n1).call("cib-query", {})).element;
  await eventually(async () => promiseOfNode(await cib(), "r1") !== undefined, "r1 announces its watchdog");
  await cluster.runs(n1, "app", (on) => on === "r1");

  await t.test("it keeps its service when its owner is lost", async () => {
    const since = cluster.watch.events.length;
    assert.equal(ownerOf(await cib(), "r1")?.member, 2);
    await cluster.powerOff(cluster.node("n2"));
    await cluster.event("another owner", since, ({ code }) => code === "remote-connected");

    assert.equal(remoteWatchdog.resetMs, undefined);
    const later = cluster.watch.events.slice(since);
    assert.ok(!later.some(({ resource, code }) => resource === "app" && code.startsWith("st")));
  });

  await t.test("when it is cut off, it is reset before its service starts elsewhere", async () => {
    const since = cluster.watch.events.length;
    for (const link of [0, 1]) cluster.networks?.cable(r1.id, link, false);
    await cluster.event("app elsewhere", since, ({ code, resource }) => code === "start-done" && resource === "app");

    assert.ok((remoteWatchdog.resetMs ?? Number.POSITIVE_INFINITY) < performance.now());
    assert.match(remotes.machine(r1).log(), /"code":"watchdog-expired"/);
  });

  await t.test("it takes the service back after its reboot", async () => {
    for (const link of [0, 1]) cluster.networks?.cable(r1.id, link, true);
    await remotes.start(r1);
    await cluster.runs(n1, "app", (on) => on === "r1");
  });
});
