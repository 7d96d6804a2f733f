// Tests that the metrics endpoint works as soon as a node runs, with or without quorum, and that a node survives a port
// conflict.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";

test("a node serves its metrics over HTTP", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  const metrics = { address: "127.30.0.1", port: cluster.port };
  // Two nodes cannot share a port: the second reports that and keeps running.
  for (const node of [one, two]) cluster.configure(node, { metrics });
  const get = (path: string) => fetch(`http://${metrics.address}:${metrics.port}${path}`);
  const value = async (name: string): Promise<string | undefined> => {
    const text = await (await get("/metrics")).text();
    return text
      .split("\n")
      .find((line) => line.startsWith(`${name} `))
      ?.slice(name.length + 1);
  };

  cluster.start(one);
  await cluster.until("n1 answers", () => cluster.status(one));
  assert.equal(await value("systole_quorum"), "0");
  assert.equal((await get("/")).status, 404);

  cluster.start(two);
  cluster.start(three);
  await cluster.together(...cluster.nodes);
  await cluster.give(one, configuration(cluster));
  await cluster.runs(one, "app");
  assert.match(cluster.log(two, 200), /The metrics cannot be read at 127\.30\.0\.1/);
  // Metrics are regenerated once a second.
  await eventually(async () => (await value("systole_quorum")) === "1", "the metrics show quorum");
  assert.equal(await value('systole_resource_running{resource="app"}'), "1");

  const probes = 'systole_operation_duration_seconds_count{agent="ocf:systole:dummy",operation="probe"}';
  await eventually(async () => Number(await value(probes)) >= 1, "the probe is timed");
  const fences = 'systole_fences_total{node="n3",result="done"}';
  assert.equal(await value(fences), "0");
  assert.equal((await cluster.systole(one, "fence", "n3", "--yes")).code, 0);
  await eventually(async () => (await value(fences)) === "1", "the fence is counted");
  const sent = () => value('systole_datagrams_sent_total{node="n2"}');
  const before = await sent();
  await eventually(async () => (await sent()) !== before, "the metrics are made again");
  assert.equal(await value('systole_fence_duration_seconds_count{result="done"}'), "1", "it is counted once");
});
