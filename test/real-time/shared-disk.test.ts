// Tests two nodes with watchdogs and a shared disk against the real `sbd`, which formats the disk, reads Systole's
// slots and messages, and resets a node with its own message.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, configuration, dummy, pairs } from "../lab/cluster.ts";
import { runSync } from "../lab/command.ts";
import { resettingMachines } from "../lab/machine.ts";
import { requires } from "../lab/requires.ts";
import { makeSharedDisk, SHARED_DISK } from "../lab/shared-disk.ts";
import { FakeWatchdog, waitForWatchdogs } from "../process/watchdog-fake.ts";

test("sbd resets one of two nodes and its service fails over; sbd reads what Systole writes", {
  skip: requires("namespaces", ...SHARED_DISK),
}, async (t) => {
  const disk = makeSharedDisk(t);
  const cluster = await Cluster.create(t, {
    nodes: 2,
    losesNodes: true,
    machines: resettingMachines,
    networks: true,
    config: { quorum: { twoNode: true } },
  });
  const watchdogs = new Map(cluster.nodes.map((node) => [node.name, new FakeWatchdog(cluster, node)]));
  t.after(() => {
    for (const watchdog of watchdogs.values()) watchdog.close();
  });
  const [first, second] = cluster.nodes;
  assert.ok(first && second);
  for (const node of cluster.nodes) {
    cluster.configure(node, watchdogs.get(node.name)?.config);
    cluster.start(node);
  }
  await cluster.together(first, second);
  const parameters = `<instance_attributes id="wd-parameters">${pairs("wd", { disk })}</instance_attributes>`;
  const fencing = `<primitive id="wd" class="stonith" type="systole:watchdog">${parameters}</primitive>`;
  const constraints = `<rsc_location id="prefer" rsc="app" node="${second.name}" score="50"/>`;
  await cluster.give(first, configuration(cluster, { fencing, constraints, resources: dummy("app") }));
  await cluster.runs(first, "app", (on) => on === second.name);
  const slots = () => runSync(["sbd", "-d", disk, "list"]);
  await cluster.until("both nodes have a slot", () =>
    /\tn1\tclear/.test(slots()) && /\tn2\tclear/.test(slots()) ? true : undefined,
  );
  await waitForWatchdogs(cluster);

  runSync(["sbd", "-d", disk, "message", second.name, "reset"]);
  await cluster.runs(first, "app", (on) => on === first.name);
  assert.notEqual(watchdogs.get(second.name)?.resetMs, undefined);
  assert.equal(watchdogs.get(first.name)?.resetMs, undefined);
  assert.match(slots(), /\tn2\treset\tn1/);
});
