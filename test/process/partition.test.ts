// Tests partitions between real nodes in network namespaces with two links. Losing one link is harmless. A node that
// loses both is fenced before its resources start elsewhere. A one-way loss counts as a loss.
//
// `networks.cable(node, link, false)` unplugs a link, and `true` plugs it in again.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, type ClusterNode, configuration, dummy, processesOf } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const skip = requires("namespaces");
const LINKS = [0, 1] as const;

/** Far longer than the detection timeout of these clusters. */
const SILENCE_MS = 2_500;
/** A few heartbeat intervals. */
const HEALTHY_SILENCE_MS = 600;

/** Starts three nodes in one view, with `app` on a node other than the coordinator. */
async function begin(t: Parameters<typeof Cluster.create>[0]): Promise<{ cluster: Cluster; victim: ClusterNode }> {
  const cluster = await Cluster.create(t, { networks: true, losesNodes: true });
  const [first] = cluster.nodes;
  assert.ok(first);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const coordinator = cluster.status(first)?.coordinator;
  const victim = cluster.nodes.find((node) => node.name !== coordinator);
  assert.ok(victim);
  const prefer = `<rsc_location id="prefer" rsc="app" node="${victim.name}" score="50"/>`;
  await cluster.give(first, configuration(cluster, { constraints: prefer, resources: dummy("app", "10s") }));
  await cluster.runs(first, "app", (on) => on === victim.name);
  return { cluster, victim };
}

/** Asserts that `victim` is fenced before `app` starts on another node, and that the others form a view. */
async function fencedFirst(cluster: Cluster, victim: ClusterNode, since: number): Promise<void> {
  const others = cluster.nodes.filter((node) => node.id !== victim.id);
  const fenced = await cluster.event(`${victim.name} fenced`, since, (event) => event.code === "fenced");
  assert.equal(fenced.node, victim.name);
  // The event of its start on the victim may still be in flight.
  const started = await cluster.event(
    "app elsewhere",
    since,
    (event) => event.code === "start-done" && event.resource === "app" && event.node !== victim.name,
  );
  assert.ok(fenced.epochMs <= started.epochMs, `fenced ${fenced.epochMs}, started ${started.epochMs}`);
  assert.equal(await cluster.ended(victim), "SIGKILL");
  assert.deepEqual(await processesOf(cluster, victim, "sleep"), []);
  await cluster.together(...others);
}

/** One lost link is only reported; with both lost the node is fenced first, and rejoins when reconnected. */
async function lostLinks(cluster: Cluster, victim: ClusterNode): Promise<void> {
  const { networks } = cluster;
  const [other] = cluster.nodes.filter((node) => node.id !== victim.id);
  assert.ok(networks && other);

  const quiet = cluster.watch.events.length;
  networks.cable(victim.id, 0, false);
  await cluster.until("silence on one link, longer than a failure takes to detect", (reports) => {
    const report = reports.find(({ node }) => node.id === other.id)?.report;
    const peer = report?.transport.peers.find(({ id }) => id === victim.id);
    return (peer?.links[0]?.silenceMs ?? 0) > SILENCE_MS ? true : undefined;
  });
  assert.deepEqual(
    cluster.watch.events.slice(quiet).map((event) => event.text),
    [],
  );
  const reported = await cluster.until("the lost link in the status", () =>
    cluster.status(other)?.problems.find((problem) => problem.includes(`10.99.1.${victim.id}`)),
  );
  assert.match(reported, new RegExp(`${victim.name}.*10\\.99\\.1\\.${victim.id}.*redundancy`));

  const since = cluster.watch.events.length;
  networks.cable(victim.id, 1, false);
  await fencedFirst(cluster, victim, since);

  cluster.start(victim);
  const alone = await cluster.until("the node alone says so", () => {
    const status = cluster.status(victim);
    return status !== undefined && status.quorum.reason !== "" && !status.quorum.quorate ? status : undefined;
  });
  assert.match(alone.quorum.reason, /No quorum: 1 of 3/);
  for (const link of LINKS) networks.cable(victim.id, link, true);
  await cluster.together(...cluster.nodes);
  await cluster.runs(victim, "app");
}

/** A node that cannot send on one link stays a member, and runs operations. */
async function muteLink(cluster: Cluster, victim: ClusterNode): Promise<void> {
  for (const link of LINKS) {
    const since = cluster.watch.events.length;
    cluster.networks?.lose(victim.id, link, "mute");
    const { code, err } = await cluster.systole(victim, "standby", victim.name);
    assert.equal(code, 0, err);
    await cluster.runs(victim, "app", (on) => on !== victim.name && on !== undefined);
    assert.equal((await cluster.systole(victim, "online", victim.name)).code, 0);
    await cluster.runs(victim, "app", (on) => on === victim.name);
    cluster.networks?.lose(victim.id, link, "nothing");
    const lost = cluster.watch.events.slice(since).filter(({ code }) => code === "fenced" || code === "channel-broken");
    assert.deepEqual(lost, []);
  }
}

/** A node that cannot send, or cannot receive, is fenced, and the others continue. */
async function oneWayLoss(cluster: Cluster, victim: ClusterNode): Promise<void> {
  for (const how of ["mute", "deaf"] as const) {
    await cluster.runs(victim, "app", (on) => on === victim.name);
    const since = cluster.watch.events.length;
    for (const link of LINKS) cluster.networks?.lose(victim.id, link, how);
    await fencedFirst(cluster, victim, since);
    for (const link of LINKS) cluster.networks?.lose(victim.id, link, "nothing");
    cluster.start(victim);
    await cluster.together(...cluster.nodes);
  }
}

/** Of two nodes that reach only the third, one is evicted and fenced, and nothing else changes. */
async function partialPartition(cluster: Cluster, victim: ClusterNode): Promise<void> {
  const [one, two] = cluster.nodes.filter((node) => node.id !== victim.id);
  assert.ok(one && two && cluster.networks);
  const since = cluster.watch.events.length;
  cluster.networks.cable(one.id, 0, false);
  cluster.networks.cable(victim.id, 1, false);
  const fenced = await cluster.event("one of them fenced", since, (event) => event.code === "fenced");
  assert.ok(fenced.node === one.name || fenced.node === victim.name, fenced.text);
  const lost = cluster.node(fenced.node ?? "");
  assert.equal(await cluster.ended(lost), "SIGKILL");
  await cluster.together(...cluster.nodes.filter((node) => node.id !== lost.id));
  await cluster.runs(two, "app");
  assert.equal(cluster.watch.events.slice(since).filter((event) => event.code === "fenced").length, 1);
}

/** Waits until the previous fault is over: `app` is back on `victim`, and every link carries heartbeats. */
async function recovered(cluster: Cluster, victim: ClusterNode): Promise<void> {
  for (const node of cluster.nodes) await cluster.runs(node, "app", (on) => on === victim.name);

  await cluster.until("all links work", (reports) => {
    const links = reports.flatMap(({ report }) => report.transport.peers).flatMap((peer) => peer.links);
    return links.every((link) => (link.silenceMs ?? Number.POSITIVE_INFINITY) < HEALTHY_SILENCE_MS) || undefined;
  });
}

test("three nodes survive lost links, one-way losses and a partial partition", { skip }, async (t) => {
  const { cluster, victim } = await begin(t);

  for (const scenario of [lostLinks, muteLink, oneWayLoss, partialPartition]) {
    await recovered(cluster, victim);
    await scenario(cluster, victim);
  }
});
