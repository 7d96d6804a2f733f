// Tests a promotable clone on real nodes: its instances see each other, get notifications with lists, and read each
// other's reports.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { change } from "../../runtime/cli/demo/operator.ts";
import { parseXml } from "../../runtime/formats/xml.ts";
import { eventually } from "../eventually.ts";
import { Cluster, configuration } from "../lab/cluster.ts";

/** An agent that writes what it sees of the cluster to the file NODE, and each notification to NODE-TYPE-OPERATION. */
const PAIR = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "pair", summary: "Sees the others", parameters: Type.Object({ directory: Type.String() }),
  permissions: { write: ["{directory}/*"], attributes: ["word-{resource}"], cluster: true, promotionScore: true },
  async monitor({ attributes, cluster, fs, node, params, state }) {
    const role = await state.get("role");
    if (role === undefined) return "stopped";
    const [nodes, instances] = [await cluster.nodes(), await cluster.instances()];
    const words = await Promise.all(nodes.map(({ name }) => attributes.get("word-pair", name)));
    await fs.writeText(params.directory + "/" + node, JSON.stringify({ nodes, instances, words }));
    return role === "promoted" ? "promoted" : "running";
  },
  async start({ attributes, node, promotionScore, state }) {
    await state.set("role", "running");
    await attributes.set("word-pair", "I am " + node);
    await promotionScore(node === "n2" ? 20 : 10);
  },
  stop: ({ state }) => state.remove("role"),
  promotion: {
    promote: ({ state }) => state.set("role", "promoted"),
    demote: ({ state }) => state.set("role", "running"),
  },
  async notify({ fs, node, params }, { type, operation, meta, ...lists }) {
    await fs.writeText(params.directory + "/" + [node, type, operation].join("-"), JSON.stringify(lists));
  },
});
`;

const CLONE = (directory: string): string => `<clone id="pairs">
  <meta_attributes id="pairs-m"><nvpair id="pairs-p" name="promotable" value="true"/><nvpair id="pairs-n" name="notify" value="true"/></meta_attributes>
  <primitive id="pair" class="ocf" provider="systole" type="pair">
    <instance_attributes id="pair-p"><nvpair id="pair-d" name="directory" value="${directory}"/></instance_attributes>
    <operations><op id="pair-m" name="monitor" interval="500ms" timeout="20s"/><op id="pair-mp" name="monitor" interval="400ms" role="Promoted" timeout="20s"/></operations>
  </primitive></clone>`;

test("instances of a clone know each other", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2 });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const [one] = cluster.nodes;
  assert.ok(one);
  await cluster.give(one, configuration(cluster));
  const marks = join(cluster.directory, "marks");
  mkdirSync(marks);
  writeFileSync(join(cluster.directory, "pair.ts"), PAIR);
  const added = await cluster.systole(one, "plugin", "add", "./pair.ts", "--yes");
  assert.equal(added.code, 0, added.err);
  const parent = [{ name: "configuration" }, { name: "resources" }];
  await change(cluster.client(one), [{ edit: "put", parent, element: parseXml(CLONE(marks)) }], "test");

  /** Waits until the file has the expected content. `read` selects the part to compare. */
  const waitForContent = async (
    name: string,
    wanted: unknown,
    read = (all: string): unknown => JSON.parse(all),
  ): Promise<void> => {
    const file = join(marks, name);
    await eventually(() => {
      const seen: unknown = existsSync(file) ? read(readFileSync(file, "utf8")) : undefined;
      assert.deepEqual(seen, wanted);
      return true;
    }, `the agent writes ${name}`);
  };
  const seen = {
    nodes: ["n1", "n2"].map((name) => ({ name, online: true })),
    instances: [
      { instance: "pair", node: "n1", role: "running" },
      { instance: "pair", node: "n2", role: "promoted" },
    ],
    words: ["I am n1", "I am n2"],
  };
  for (const node of ["n1", "n2"]) await waitForContent(node, seen);
  const both = ["n1", "n2"].map((node) => ({ instance: "pair", node }));
  // Start and promotion may be in one transition or in two.
  await waitForContent("n1-post-promote", [both, both.slice(1), []], (all) => {
    const { starting, active, promoting, promoted } = JSON.parse(all);
    return [active.length === 0 ? starting : active, promoting, promoted];
  });
});
