// Tests watchdog fencing without a power switch. A hung node is reset before its service starts elsewhere. A
// partitioned node stops its service instead, survives, and rejoins.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Cluster, type ClusterNode, configuration, dummy, processesOf } from "../lab/cluster.ts";
import { resettingMachines } from "../lab/machine.ts";
import { requires } from "../lab/requires.ts";
import { FakeWatchdog, waitForWatchdogs } from "../process/watchdog-fake.ts";

const skip = requires("namespaces");

async function begin(t: TestContext): Promise<{
  readonly cluster: Cluster;
  readonly watchdogs: ReadonlyMap<string, FakeWatchdog>;
  readonly victim: ClusterNode;
  readonly others: readonly ClusterNode[];
}> {
  const cluster = await Cluster.create(t, { networks: true, machines: resettingMachines, losesNodes: true });
  const watchdogs = new Map(cluster.nodes.map((node) => [node.name, new FakeWatchdog(cluster, node)]));
  t.after(() => {
    for (const watchdog of watchdogs.values()) watchdog.close();
  });
  for (const node of cluster.nodes) {
    cluster.configure(node, watchdogs.get(node.name)?.config);
    cluster.start(node);
  }
  await cluster.together(...cluster.nodes);
  const [first] = cluster.nodes;
  const coordinator = first && cluster.status(first)?.coordinator;
  const victim = cluster.nodes.find((node) => node.name !== coordinator);
  assert.ok(first && victim);
  const device = `<primitive id="watchdog" class="stonith" type="systole:watchdog"/>`;
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  const wanted = { fencing: device, constraints: prefer, resources: dummy("app") };
  await cluster.give(first, configuration(cluster, wanted));
  await cluster.runs(first, "app", (on) => on === victim.name);
  await waitForWatchdogs(cluster);
  return { cluster, watchdogs, victim, others: cluster.nodes.filter((node) => node !== victim) };
}

test("fencing by watchdog", { skip }, async (t) => {
  const { cluster, watchdogs, victim, others } = await begin(t);

  await t.test("a partitioned node stops its service in time, is not reset, and rejoins", async () => {
    const since = cluster.watch.events.length;
    for (const link of [0, 1]) cluster.networks?.cable(victim.id, link, false);
    const started = cluster.event(
      "app elsewhere",
      since,
      ({ code, resource, node }) => code === "start-done" && resource === "app" && node !== victim.name,
    );
    await started;
    assert.deepEqual(await processesOf(cluster, victim, "sleep"), []);
    for (const link of [0, 1]) cluster.networks?.cable(victim.id, link, true);
    await cluster.together(...cluster.nodes);
    const [first] = others;
    assert.ok(first);
    await cluster.runs(first, "app");
    for (const [name, { resetMs }] of watchdogs) assert.equal(resetMs, undefined, `${name} was reset`);
  });

  await t.test("a hung machine is reset by its watchdog before its service starts elsewhere", async () => {
    for (const node of cluster.nodes) await cluster.runs(node, "app", (on) => on === victim.name);
    await waitForWatchdogs(cluster);

    const since = cluster.watch.events.length;
    await cluster.freeze(victim);
    const started = await cluster.event(
      "app elsewhere",
      since,
      ({ code, resource, node }) => code === "start-done" && resource === "app" && node !== victim.name,
    );
    const startedMs = performance.now();
    const resetMs = watchdogs.get(victim.name)?.resetMs;
    assert.ok(resetMs !== undefined && resetMs < startedMs, `${victim.name} was not reset before ${started.text}`);
    assert.deepEqual(await processesOf(cluster, victim, "sleep"), []);
    for (const { name } of others) assert.equal(watchdogs.get(name)?.resetMs, undefined);

    cluster.start(victim);
    await cluster.together(...cluster.nodes);
  });
});
