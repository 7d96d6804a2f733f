// Tests a script that stops all nodes in quick succession: no service is started during the shutdown.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import { Cluster } from "./cluster.ts";

test("nodes that are stopped within a moment start nothing on the way down", () => {
  const primitives = ["a", "b", "c"].map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`);
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
  const cluster = new Cluster(3, `${options}<resources>${primitives.join("")}</resources><constraints/>`);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3000);
  const sinceMs = cluster.nowMs;
  let here: NodeId[] = [1, 2, 3];
  for (const id of here) {
    cluster.input(id, { type: "shutdown" });
    cluster.run(300);
  }
  for (let round = 0; round < 3 && here.length > 0; round++) {
    cluster.run(10_000, () => here.some((id) => cluster.node(id).exit !== undefined));
    here = here.filter((id) => cluster.node(id).exit === undefined);
    if (here.length > 0) cluster.view(here, "left");
  }
  assert.deepEqual(here, [], "all have left");
  const started = cluster.lines.filter(({ atMs, text }) => atMs >= sinceMs && text.startsWith("start "));
  assert.deepEqual(started, []);
  assert.deepEqual(
    cluster.nodes.map(({ exit }) => exit?.code),
    [0, 0, 0],
  );
});
