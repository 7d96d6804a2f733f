// Tests on real nodes that a resource with a former id shows nothing of the former resource's output.

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, pairs } from "../lab/cluster.ts";
import { addRemoteNode } from "../lab/remote-node.ts";

/** A service that prints `said-WORD` when it starts and when it stops. */
function service(id: string, word: string, more: Record<string, string> = {}): string {
  const script = `-c 'trap &quot;echo said-${word}; exit&quot; TERM; echo said-${word}; while sleep 0.2; do :; done'`;
  const parameters = pairs(id, { program: "sh", arguments: script, ...more });
  const meta = pairs(`${id}-m`, { stateless: "true" });
  return `<primitive id="${id}" class="ocf" provider="systole" type="process"><instance_attributes id="${id}-i">${parameters}</instance_attributes><meta_attributes id="${id}-m">${meta}</meta_attributes></primitive>`;
}

async function begin(t: TestContext, nodes: number) {
  const cluster = await Cluster.create(t, { nodes, config: { detectionTimeoutMs: 10_000 } });
  const n1 = cluster.node("n1");
  await cluster.startAll();

  const give = (resources: string, constraints = "") =>
    cluster.give(n1, configuration(cluster, { resources, constraints }));
  /** The distinct words in the output of the resource on a node. */
  const said = async (id: string, node: string): Promise<string> => {
    const query = { node, resources: [id], lines: 100, cursors: [] };
    const { state, outputs } = await cluster.client(n1).call("resource-output", query);
    return state === "answered" ? [...new Set(JSON.stringify(outputs).match(/(?<=said-)\w+/g))].join() : state;
  };
  const says = (id: string, node: string, word: string) =>
    eventually(async () => (await said(id, node)).includes(word), `${id} says "${word}" on ${node}`);
  return { cluster, n1, give, said, says };
}

test("after a rename, a swap, and the deletion of a clone", async (t) => {
  const { cluster, n1, give, said, says } = await begin(t, 1);
  const unique = `<meta_attributes id="all-m">${pairs("all-m", { "globally-unique": "true" })}</meta_attributes>`;
  const logFile = join(cluster.directory, "named.log");
  await give(
    `${service("app", "pay", { logFile })}${service("web", "shop")}<clone id="all">${unique}${service("each", "tax")}</clone>`,
  );
  await Promise.all([says("app", "n1", "pay"), says("web", "n1", "shop"), says("each", "n1", "tax")]);

  await cluster.sh(n1, "systole resource delete all --yes && systole resource delete app --yes");
  await cluster.sh(n1, "systole resource rename web app --yes");
  await says("app", "n1", "shop");
  assert.equal(await said("app", "n1"), "shop");

  await give(`${service("app", "shop")}<clone id="all">${unique}${service("each", "mail")}</clone>`);
  assert.doesNotMatch(await said("each", "n1"), /tax/);
  await give(service("app", "shop") + service("web", "news"));
  await says("web", "n1", "news");

  await give(service("app", "news") + service("web", "shop"));
  assert.doesNotMatch(await said("app", "n1"), /shop/);
  await says("app", "n1", "news");
  assert.equal(await said("app", "n1"), "news");

  await give(service("app", "update") + service("web", "shop"));
  await says("app", "n1", "update");
  assert.equal(await said("app", "n1"), "news,update", "an update keeps the output");
});

test("on a member that was offline during the change, and on a remote node", async (t) => {
  const { cluster, n1, give, said, says } = await begin(t, 3);
  await give(service("app", "pay"), '<rsc_location id="home" rsc="app" node="n3" score="50"/>');
  await says("app", "n3", "pay");
  await addRemoteNode(t, cluster, n1);
  await cluster.sh(n1, "systole resource move app r1");
  await says("app", "r1", "pay");

  const n3 = cluster.node("n3");
  cluster.signal(n3, "SIGTERM");
  await cluster.ended(n3);
  await cluster.sh(n1, "systole resource delete app --yes");
  await cluster.sh(
    n1,
    `systole resource create app process --param program=sh --param "arguments=-c 'echo said-shop; exec sleep 999'" --meta stateless=true --disabled`,
  );
  cluster.start(n3);
  await cluster.together(...cluster.nodes);
  assert.deepEqual([await said("app", "n3"), await said("app", "r1")], ["", ""]);

  await cluster.sh(n1, "systole resource move app r1 && systole resource enable app");
  await says("app", "r1", "shop");
  assert.equal(await said("app", "r1"), "shop");
});
