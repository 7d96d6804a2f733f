// Agents and operators who write at the same time, on real nodes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Cluster, type ClusterNode } from "../lab/cluster.ts";

const { connect }: typeof import("systole/client") = await import(join(ROOT, "dist/client.mjs"));

/** The arguments and the output of `cluster-tool` are hex-encoded. */
const hex = (text: string): string => Buffer.from(text).toString("hex");

test("concurrent writers neither overwrite nor starve each other", async (t) => {
  const lab = await Cluster.create(t, { nodes: 2 });
  const [one, two] = [lab.node("n1"), lab.node("n2")];
  for (const node of lab.nodes) lab.start(node);
  await lab.together(...lab.nodes);

  function crmAttribute(node: ClusterNode, line: string) {
    const call = { name: "crm_attribute", words: line.split(" ").map(hex), resource: hex("db") };
    return lab.client(node).call("cluster-tool", call);
  }

  // The coordinator lists the nodes a moment after the view has formed.
  for (const node of lab.nodes) {
    for (const name of ["n1", "n2"]) {
      const isListed = async () => (await crmAttribute(node, `-N ${name} -l forever -n unset -G -d 0`)).code === 0;
      await eventually(isListed, `the CIB lists ${name}`);
    }
  }

  async function asAgent(node: ClusterNode, line: string): Promise<string> {
    const { code, out, err } = await crmAttribute(node, line);
    assert.equal(code, 0, Buffer.from(err, "hex").toString());
    return Buffer.from(out, "hex").toString().trim();
  }

  for (const lifetime of ["forever", "reboot"]) {
    await t.test(`every increment of an agent counts (${lifetime})`, async () => {
      const counter = `-N n1 -l ${lifetime} -n count-${lifetime}`;
      await Promise.all([one, two, one, two, one, two].map((node) => asAgent(node, `${counter} -v value++`)));
      await eventually(async () => (await asAgent(one, `${counter} -G -q`)) === "6", "the counter is 6");
    });
  }

  await t.test("a command succeeds beside an operator's script that writes in a loop", async () => {
    const script = await connect({ socket: two.socketPath });
    t.after(() => script.close());
    let isDone = false;
    const loop = async (): Promise<void> => {
      for (let count = 0; !isDone; count += 1) await script.nodes.setAttribute("n2", "tick", `${count}`).apply();
    };

    const command = lab.systole(one, "resource", "create", "web", "dummy", "--no-wait").finally(() => {
      isDone = true;
    });
    const [{ code, err }] = await Promise.all([command, loop()]);
    assert.equal(code, 0, err);
  });
});
