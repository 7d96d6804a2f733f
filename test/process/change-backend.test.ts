// Switches the backend while services keep running, as in docs/topics/backends.md. The new backend is `udp` with other
// addresses. Nodes would still meet at those of the roster, so it also has another key.
// test/interop/change-backend.test.ts switches between different backends.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { test } from "node:test";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";
import { begin, fences, mustRun, services } from "./change-backend.ts";

/** Networks that the test cluster does not otherwise use. */
const NEW_NETWORKS = ["127.50.0.", "127.60.0."];
const NEW_KEY = randomBytes(32).toString("hex");

/** The node's configuration for the new backend. */
function configureNew(cluster: Cluster, node: ClusterNode): void {
  const links = (id: number) => NEW_NETWORKS.map((network) => ({ address: `${network}${id}`, port: cluster.port }));
  const keyFile = `${node.directory}/new.key`;
  writeFileSync(keyFile, `${NEW_KEY}\n`, { mode: 0o600 });
  cluster.configure(node, { keyFile, nodes: cluster.nodes.map(({ id, name }) => ({ id, name, links: links(id) })) });
}

/** Waits until the node reports that it is alone and has no quorum. */
async function alone(cluster: Cluster, node: ClusterNode): Promise<void> {
  await cluster.until(`${node.name} is alone without quorum`, (reports) => {
    const quorumState = reports.find((one) => one.node.name === node.name)?.report.standing;
    return quorumState?.primary === false && quorumState.view.members.length === 1 ? true : undefined;
  });
}

/** Stops every node. In maintenance, the services keep running. */
async function stopAll(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes) {
    await mustRun(cluster, node, "stop");
    assert.equal(await cluster.ended(node), 0, cluster.log(node));
  }
}

test("three nodes change their backend twice", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const before = await begin(cluster);

  await t.test("a backend change interrupts no service, even if a node is forgotten or late", async () => {
    const since = cluster.watch.events.length;

    await mustRun(cluster, one, "maintenance", "on");
    await stopAll(cluster);
    assert.deepEqual(await services(cluster), before, "stopped nodes leave their services running");

    // Only some are started, and one of them with the old file.
    configureNew(cluster, one);
    configureNew(cluster, three);
    cluster.start(one);
    cluster.start(two);
    await alone(cluster, one);
    await alone(cluster, two);
    cluster.start(three);
    await cluster.together(one, three);
    assert.deepEqual(await services(cluster), before, "without all nodes, services run on");

    await mustRun(cluster, two, "stop");
    assert.equal(await cluster.ended(two), 0, cluster.log(two));
    configureNew(cluster, two);
    cluster.start(two);
    await cluster.together(one, two, three);
    await mustRun(cluster, one, "maintenance", "off");
    for (const { name } of cluster.nodes) await cluster.runs(one, `app-${name}`, (on) => on === name);
    assert.deepEqual(await services(cluster), before, "the same processes run on");
    assert.deepEqual(fences(cluster, since), []);
    assert.match(await mustRun(cluster, one, "status"), /app-n3/);
  });

  await t.test(
    "a machine that dies during the change back loses only its own services, which start elsewhere after maintenance",
    async () => {
      await mustRun(cluster, one, "maintenance", "on");
      for (const node of cluster.nodes) {
        await mustRun(cluster, node, "stop");
        assert.equal(await cluster.ended(node), 0, cluster.log(node));
        cluster.configure(node);
      }
      await cluster.powerOff(three);
      cluster.start(one);
      cluster.start(two);
      await cluster.together(one, two);
      assert.deepEqual((await services(cluster)).slice(0, 2), before.slice(0, 2));
      await mustRun(cluster, one, "maintenance", "off");
      await cluster.runs(one, "app-n3", (on) => on !== "n3");
      const after = await services(cluster);
      const survived = before.slice(0, 2).map((each) => each.split(": ")[1] ?? "");
      for (const [at, identity] of survived.entries())
        assert.ok(after[at]?.includes(identity), `${after[at]} has ${identity}`);
    },
  );
});

test("of two nodes, one is forgotten: both wait, and neither fences the other", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, config: { quorum: { twoNode: true } } });
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  const before = await begin(cluster);
  const since = cluster.watch.events.length;
  await mustRun(cluster, one, "maintenance", "on");
  await stopAll(cluster);
  configureNew(cluster, one);
  for (const node of cluster.nodes) cluster.start(node);
  await alone(cluster, one);
  await alone(cluster, two);
  await mustRun(cluster, two, "stop");
  assert.equal(await cluster.ended(two), 0, cluster.log(two));
  configureNew(cluster, two);
  cluster.start(two);
  await cluster.together(one, two);
  await mustRun(cluster, one, "maintenance", "off");
  for (const { name } of cluster.nodes) await cluster.runs(one, `app-${name}`, (on) => on === name);
  assert.deepEqual(await services(cluster), before);
  assert.deepEqual(fences(cluster, since), []);
});
