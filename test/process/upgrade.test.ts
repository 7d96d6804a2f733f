// Tests a rolling upgrade: nodes of the previous release and of this one form one cluster and recover each other's
// services, while the configuration is changed through each of them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHealth } from "../../runtime/client/diagnostics/doctor.ts";
import { readStatus } from "../../runtime/client/read-status.ts";
import { MIN_MEMBER_LEVEL } from "../../runtime/kernel/release.ts";
import { Cluster, type ClusterNode, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { LATEST_RELEASE, releaseMissing, releaseProgram } from "../releases.ts";
import { SteadyChanges } from "./steady-changes.ts";

const LONG_TIMEOUTS = { detectionTimeoutMs: 2_500, mainSilenceMs: 30_000, persistTimeoutMs: 60_000 };

async function restart(cluster: Cluster, node: ClusterNode, program: string): Promise<void> {
  cluster.signal(node, "SIGTERM");
  assert.equal(await cluster.ended(node), 0, cluster.log(node));
  cluster.start(node, {}, program);
  await cluster.together(...cluster.nodes);
}

/**
 * Powers off the node that runs `app`. It must be fenced, and `app` must fail over, and fail back when the node
 * returns.
 */
async function failOver(
  cluster: Cluster,
  victim: ClusterNode,
  coordinator: ClusterNode,
  program: string,
): Promise<void> {
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await cluster.give(coordinator, configuration(cluster, { resources: dummy("app"), constraints: prefer }));
  await cluster.runs(coordinator, "app", (on) => on === victim.name);
  assert.equal((await readStatus(cluster.client(coordinator))).localNode, coordinator.name);
  const since = cluster.watch.events.length;
  await cluster.powerOff(victim);
  await cluster.event(`${victim.name} is fenced`, since, ({ code, node }) => code === "fenced" && node === victim.name);
  await cluster.runs(coordinator, "app", (on) => on !== victim.name);
  cluster.start(victim, {}, program);
  await cluster.together(...cluster.nodes);
  await cluster.runs(coordinator, "app", (on) => on === victim.name);
}

function coordinatorOf(cluster: Cluster, node: ClusterNode): string | undefined {
  return cluster.status(node)?.coordinator;
}

/** The nodes in which `doctor` sees another release than that of `node`. */
async function otherReleases(cluster: Cluster, node: ClusterNode): Promise<string[]> {
  const findings = await checkHealth(cluster.client(node));
  return findings
    .filter(({ topic, command }) => topic === "version" && command.includes("systemctl"))
    .map((finding) => finding.node);
}

async function upgradeOneByOne(cluster: Cluster, earlier: string): Promise<void> {
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);

  for (const node of cluster.nodes) cluster.start(node, {}, earlier);
  await cluster.together(...cluster.nodes);
  await cluster.give(one, configuration(cluster));
  await cluster.runs(one, "app");
  const changes = new SteadyChanges(cluster);

  await restart(cluster, three, PROGRAM);
  await changes.goesOn(...cluster.nodes);
  assert.notEqual(coordinatorOf(cluster, one), "n3", "who joined last does not coordinate");
  assert.deepEqual(await otherReleases(cluster, three), ["n1", "n2"]);
  assert.equal((await cluster.client(one).call("status", {})).node.featureLevel, MIN_MEMBER_LEVEL);
  const { nodes } = await cluster.client(one).call("checkup", {});
  assert.equal(nodes.at(-1)?.answer?.version, cluster.client(three).hello.version, "an older node accepts the commit");
  await failOver(cluster, three, one, PROGRAM);

  await restart(cluster, one, PROGRAM);
  await restart(cluster, two, earlier);
  await changes.goesOn(...cluster.nodes);
  assert.notEqual(coordinatorOf(cluster, one), "n2");
  await failOver(cluster, two, one, earlier);

  await restart(cluster, two, PROGRAM);
  await cluster.runs(one, "app", (on) => on === "n2");
  await changes.stop();
  assert.deepEqual(await otherReleases(cluster, one), []);
}

/** A node restarts while its services keep running, and the others are managed meanwhile. */
async function restartWithServices(cluster: Cluster): Promise<void> {
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);

  const home = (id: string, node: ClusterNode) =>
    `<rsc_location id="home-${id}" rsc="${id}" node="${node.name}" score="50"/>`;
  const resources = `${dummy("stays")}${dummy("other")}`;
  await cluster.give(
    one,
    configuration(cluster, { resources, constraints: home("stays", two) + home("other", three) }),
  );
  await cluster.runs(one, "stays", (on) => on === "n2");
  await cluster.runs(one, "other", (on) => on === "n3");

  const since = cluster.watch.events.length;
  const stopped = await cluster.systole(two, "stop", "--keep-services");
  assert.equal(stopped.code, 0, stopped.err);
  await cluster.together(one, three);
  const moved = await cluster.systole(one, "resource", "move", "other", "n1");
  assert.equal(moved.code, 0, moved.err);
  cluster.start(two);
  await cluster.together(...cluster.nodes);
  await cluster.runs(one, "stays", (on) => on === "n2");
  const status = await cluster.systole(one, "status");
  assert.doesNotMatch(status.out, /maintenance/);
  const about = cluster.watch.events
    .slice(since)
    .filter(({ resource, code }) => resource === "stays" && /^(start|stop)/.test(code));
  assert.deepEqual(about, []);
  assert.ok(!cluster.watch.events.slice(since).some(({ code }) => /fence/.test(code)));

  // This time n2 does not come back, and the operator fences it.
  assert.equal((await cluster.systole(two, "stop", "--keep-services")).code, 0);
  const fenced = await cluster.systole(one, "fence", "n2", "--yes");
  assert.equal(fenced.code, 0, fenced.err);
  await cluster.runs(one, "stays", (on) => on !== "n2");
}

test("nodes of the previous release and of this one form one cluster, and each fences the other", {
  skip: releaseMissing(LATEST_RELEASE),
}, async (t) => {
  const cluster = await Cluster.create(t, { config: LONG_TIMEOUTS });
  await upgradeOneByOne(cluster, releaseProgram(LATEST_RELEASE));
  await restartWithServices(cluster);
});
