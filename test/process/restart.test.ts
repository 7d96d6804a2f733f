// Tests restarts: of the whole cluster after a stop or power cut, and of nodes with a lost, damaged or outdated store.
// Every acknowledged change must be on every node.

import assert from "node:assert/strict";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { change } from "../../runtime/cli/demo/operator.ts";
import { childrenNamed, type Element } from "../../runtime/kernel/cib/element.ts";
import { Cluster, type ClusterNode, configuration, dummy } from "../lab/cluster.ts";

/** The prefix of the numbered cluster properties. Each change of the test adds one. */
const COUNTER = "counter-";

const OPTIONS = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "options" }];

/** All descendant elements with that name. */
function everywhere(element: Element, name: string): Element[] {
  return [...childrenNamed(element, name), ...element.children.flatMap((child) => everywhere(child, name))];
}

function noteNumber(cluster: Cluster, node: ClusterNode, number: number): Promise<void> {
  const element: Element = {
    name: "nvpair",
    attributes: { id: `${COUNTER}${number}`, name: `${COUNTER}${number}`, value: "1" },
    children: [],
  };
  return change(cluster.client(node), [{ edit: "put", parent: OPTIONS, element }], "count");
}

async function numbersOn(cluster: Cluster, node: ClusterNode): Promise<number[]> {
  const { element } = await cluster.client(node).call("cib-query", { section: "configuration" });
  return everywhere(element, "nvpair")
    .flatMap(({ attributes: { name } }) => (name?.startsWith(COUNTER) ? [Number(name.slice(COUNTER.length))] : []))
    .sort((one, other) => one - other);
}

async function historyOn(cluster: Cluster, node: ClusterNode) {
  return (await cluster.client(node).call("cib-history", { limit: 1000 })).changes;
}

type Nodes = readonly [ClusterNode, ClusterNode, ClusterNode];

async function begin(t: Parameters<typeof Cluster.create>[0]): Promise<{ cluster: Cluster; nodes: Nodes }> {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.give(one, configuration(cluster, { resources: dummy("app") }));
  await cluster.runs(one, "app");
  return { cluster, nodes: [one, two, three] };
}

/** No acknowledged change is lost in a cluster restart, or in a power cut during changes. */
async function restartAll(cluster: Cluster, nodes: Nodes): Promise<void> {
  const [one, two, three] = nodes;
  await noteNumber(cluster, one, 0);
  for (const node of nodes) cluster.signal(node, "SIGTERM");
  for (const node of nodes) assert.equal(await cluster.ended(node), 0, cluster.log(node));
  for (const node of nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.runs(two, "app");
  assert.deepEqual(await numbersOn(cluster, three), [0]);
  const history = await historyOn(cluster, three);
  const last = history.findLast(({ who }) => !who.startsWith("coordinator"));
  assert.match(last?.why ?? "", /count/);
  assert.match(last?.who ?? "", /@/);

  const acknowledged = [0];
  const cut = { now: false };
  const writers = nodes.map(async (node, index) => {
    for (let number = index + 1; !cut.now; number += nodes.length) {
      try {
        await noteNumber(cluster, node, number);
      } catch {
        return;
      }
      acknowledged.push(number);
    }
  });
  await cluster.until("some changes", () => (acknowledged.length > 60 ? true : undefined));
  await Promise.all(nodes.map((node) => cluster.powerOff(node)));
  cut.now = true;
  for (const node of nodes) assert.equal(await cluster.ended(node), "SIGKILL");
  await Promise.all(writers);

  for (const node of nodes) cluster.start(node);
  await cluster.together(one, two, three);
  await cluster.runs(one, "app");
  const kept = await Promise.all(nodes.map((node) => numbersOn(cluster, node)));
  for (const numbers of kept) assert.deepEqual(numbers, kept[0]);
  const histories = await Promise.all(nodes.map((node) => historyOn(cluster, node)));
  for (const each of histories) assert.deepEqual(each, histories[0]);
  assert.deepEqual(histories[0]?.slice(0, history.length), history);
  const missing = acknowledged.filter((number) => kept[0]?.includes(number) !== true);
  assert.deepEqual(missing, [], `of ${acknowledged.length} acknowledged`);
}

/** A node that missed many changes, lost its store, or has a damaged one, catches up. */
async function catchUp(cluster: Cluster, nodes: Nodes): Promise<void> {
  const [one, two, three] = nodes;
  cluster.signal(three, "SIGTERM");
  assert.equal(await cluster.ended(three), 0);
  await cluster.together(one, two);
  const expected = await numbersOn(cluster, one);
  let number = Math.max(...expected) + 1;
  const change20 = async (): Promise<void> => {
    for (let count = 0; count < 20; count += 1, number += 1) {
      await noteNumber(cluster, one, number);
      expected.push(number);
    }
  };
  /** Starts n3, and asserts that it has the same changes and history as the others. */
  const backWith = async (what: string): Promise<void> => {
    cluster.start(three);
    await cluster.together(one, two, three);
    assert.deepEqual(await numbersOn(cluster, three), expected, what);
    assert.deepEqual(await historyOn(cluster, three), await historyOn(cluster, one), what);
  };
  await change20();
  await backWith("a stale store");

  const store = join(three.directory, "state", "cib");
  for (const damage of ["deleted", "overwritten"] as const) {
    await cluster.powerOff(three);
    assert.equal(await cluster.ended(three), "SIGKILL");
    await cluster.together(one, two);
    await change20();
    if (damage === "deleted") rmSync(store, { recursive: true });
    else for (const file of readdirSync(store)) writeFileSync(join(store, file), "no store at all, only some text");
    await backWith(`a store that is ${damage}`);
  }
  const status = await cluster.systole(three, "status");
  assert.equal(status.code, 0, status.err);
}

test("every node has every acknowledged change after a restart, a power cut and the loss of its store", async (t) => {
  const { cluster, nodes } = await begin(t);

  await restartAll(cluster, nodes);
  await catchUp(cluster, nodes);
});
