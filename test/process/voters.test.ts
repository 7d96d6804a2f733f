// Grows a cluster from three nodes to five, and shrinks it to four. The nodes' files change one by one, and the votes
// follow automatically, one at a time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { votersText } from "../../runtime/services/controller/voters.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";

test("the committed votes follow the files as nodes join and leave, one vote per change", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 5 });
  const [one, two, three, four, five] = cluster.nodes;
  assert.ok(one && two && three && four && five);
  const links = (node: ClusterNode): unknown =>
    ["127.30.0.", "127.40.0."].map((network) => ({ address: `${network}${node.id}`, port: cluster.port }));
  /** Writes the configuration file of `node` with this list of nodes. */
  const knows = (node: ClusterNode, ...nodes: readonly ClusterNode[]): void =>
    cluster.configure(node, { nodes: nodes.map((other) => ({ id: other.id, name: other.name, links: links(other) })) });
  const read = async (): Promise<string | undefined> =>
    votersText((await cluster.client(one).call("cib-query", {})).element);
  /** Waits until these voters are committed, each written as ID:VOTES. */
  const votes = (wanted: string) =>
    eventually(async () => (await read()) === wanted, `the votes ${wanted}`, { state: read });
  const restart = async (node: ClusterNode, ...members: readonly ClusterNode[]): Promise<void> => {
    cluster.signal(node, "SIGTERM");
    assert.equal(await cluster.ended(node), 0);
    cluster.start(node);
    await cluster.together(...members);
  };

  for (const node of [one, two, three]) knows(node, one, two, three);
  for (const node of [one, two, three]) cluster.start(node);
  await cluster.together(one, two, three);
  await votes("1:1 2:1 3:1");

  const old = [one, two, three] as const;
  for (const node of cluster.nodes) knows(node, ...cluster.nodes);
  for (const node of old) await restart(node, ...old);
  assert.equal(await read(), "1:1 2:1 3:1", "nobody who is away gets a vote");
  for (const node of [four, five]) cluster.start(node);
  await cluster.together(...cluster.nodes);
  await votes("1:1 2:1 3:1 4:1 5:1");
  const { changes } = await cluster.client(one).call("cib-history", { limit: 100 });
  const steps = changes.filter((change) => change.who.startsWith("coordinator"));
  assert.ok(steps.length >= 3, "a change for the list, and one for each vote");

  cluster.signal(five, "SIGTERM");
  assert.equal(await cluster.ended(five), 0);
  const left = [one, two, three, four] as const;
  await cluster.together(...left);
  for (const node of left) knows(node, ...left);
  for (const node of left) await restart(node, ...left);
  await votes("1:1 2:1 3:1 4:1");
});
