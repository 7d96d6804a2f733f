// Tests real nodes of 0.3.0 (ed5e587), which is too old: a node of this release waits beside them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { statusOfReport } from "../../runtime/advice/status/status-of-report.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";
import { RemoteNodes } from "../lab/remote-nodes.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";

const skip = releaseMissing("ed5e587", LATEST_RELEASE);

async function stop(cluster: Cluster, node: ClusterNode, ...flags: string[]): Promise<string> {
  const { code, err } = await cluster.systole(node, "stop", ...flags);
  assert.equal(code, 0, err);
  assert.equal(await cluster.ended(node), 0);
  return err;
}

/** Waits until the node has dropped this many datagrams of its too old peer, and has no view. Checks its advice. */
async function waits(cluster: Cluster, node: ClusterNode, datagrams: number): Promise<void> {
  const report = await eventually(async () => {
    const status = await cluster.watch
      .client(node.name)
      ?.call("status", {})
      .catch(() => undefined);
    const dropped = status?.transport.peers[0]?.dropped["node-too-old"] ?? 0;
    return dropped >= datagrams && status?.standing === undefined ? status : undefined;
  }, `${node.name} waits`);
  assert.match(statusOfReport(report).problems.join(), /Node n1 .* through 0\.4\.0/);
  assert.match(statusOfReport(report).quorum.reason, /0\.4\.0 runs on n1/);
}

test("a node that skips a release waits, keeps its services, and can go back", { skip }, async (t) => {
  const config = {
    quorum: { twoNode: true, waitForAll: false, acceptLoss: true },
    detectionTimeoutMs: 2_500,
    heartbeatIntervalMs: 160,
  };
  const cluster = await Cluster.create(t, { nodes: 2, config });
  const [old, fresh] = [cluster.node("n1"), cluster.node("n2")];
  await cluster.startAll(releaseProgram("ed5e587"));
  const constraints = '<rsc_location id="home" rsc="app" node="n2" score="100"/>';
  await cluster.give(old, configuration(cluster, { constraints, options: { "dc-deadtime": "1s" } }));
  await cluster.runs(old, "app", (on) => on === "n2");
  await stop(cluster, fresh, "--keep-services");
  await cluster.together(old);
  const oldView = async () => (await cluster.client(old).call("status", {})).standing?.view.id;
  const [since, before] = [cluster.watch.events.length, await oldView()];

  cluster.start(fresh);
  // On two links, 40 datagrams take longer than the detection timeout.
  await waits(cluster, fresh, 40);
  assert.match((await cluster.systole(fresh, "status")).out, /through\s+0\.4\.0/);
  assert.match(cluster.log(fresh, 100), /"node-too-old"/);
  const { findings } = JSON.parse((await cluster.systole(fresh, "doctor", "--json")).out);
  assert.doesNotMatch(JSON.stringify(findings), /systemctl start/);
  assert.match(await stop(cluster, fresh), /keep running/);

  cluster.start(fresh);
  await waits(cluster, fresh, 1);
  await stop(cluster, fresh, "--keep-services");
  assert.deepEqual(await oldView(), before);

  cluster.start(fresh, {}, releaseProgram(LATEST_RELEASE));
  await cluster.together(old, fresh);
  await cluster.runs(old, "app", (on) => on === "n2");
  const harm = cluster.watch.events
    .slice(since)
    .filter(({ kind, code, resource }) => kind === "fence" || (resource === "app" && /^(start|stop)/.test(code)));
  assert.deepEqual(harm, []);
});

test("a node that has started first waits too, until the older one has gone or is upgraded", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, losesNodes: true });
  const [old, fresh] = [cluster.node("n1"), cluster.node("n2")];
  const hasView = () => cluster.status(fresh)?.quorum.established || undefined;
  cluster.start(fresh);
  await cluster.until("n2 is alone", hasView);

  cluster.start(old, {}, releaseProgram("ed5e587"));
  await waits(cluster, fresh, 10);

  await cluster.powerOff(old);
  await cluster.until("n2 proceeds", hasView);
  cluster.start(old);
  await cluster.together(old, fresh);
  assert.doesNotMatch(cluster.status(fresh)?.problems.join() ?? assert.fail(), /0\.4\.0/);
});

test("upgrade check refuses a cluster whose remote node is too old", { skip }, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const remotes = await RemoteNodes.create(cluster);
  const [n1, r1 = assert.fail()] = [cluster.node("n1"), ...remotes.nodes];
  await cluster.startAll(releaseProgram(LATEST_RELEASE));
  await cluster.give(n1, configuration(cluster, { resources: remotes.connections() }));
  await remotes.start(r1, {}, releaseProgram("ed5e587"));
  await remotes.join(r1, n1);
  await remotes.online(n1, r1);

  const { out } = await cluster.systole(n1, "upgrade", "check", "--config", n1.configPath, "--json");

  assert.equal(JSON.parse(out).error?.code, "node-too-old");
});

test("a node of 0.4.0 gets no recipient of problems from a newer command", {
  skip: releaseMissing("ab93ead"),
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  await cluster.startAll(releaseProgram("ab93ead"));
  const words = "alert add pager systole:webhook --to http://127.0.0.1:1/ --problems --json".split(" ");
  assert.equal(JSON.parse((await cluster.systole(cluster.node("n1"), ...words)).out).error?.code, "node-too-old");
});
