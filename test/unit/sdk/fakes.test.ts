// The fake world describes other nodes as a cluster would.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, exampleNotification } from "../../../sdk/testing/mod.ts";

test("other nodes with their attributes, and the instances of the clone", async () => {
  const world = createFakeWorld({
    node: "n1",
    others: { n2: { lag: "3" }, n3: {} },
    instances: [{ instance: "db", node: "n2", role: "promoted" }],
  });
  const { attributes, cluster } = world.context({});
  await attributes.set("lag", "0");
  assert.deepEqual(await Promise.all(["n1", "n2", "n3", "n4"].map((node) => attributes.get("lag", node))), [
    ...["0", "3", undefined, undefined],
  ]);
  assert.equal(await attributes.get("lag"), "0");
  world.others.delete("n2");
  world.instances.length = 0;
  assert.deepEqual(await cluster.nodes(), [
    { name: "n1", online: true },
    { name: "n2", online: false },
    { name: "n3", online: true },
  ]);
  assert.deepEqual(await cluster.instances(), []);
});

test("a notification has all its lists", () => {
  const promoting = [{ instance: "db", node: "n2" }];
  const { promoted, meta, ...rest } = exampleNotification("pre", "promote", { promoting });
  assert.deepEqual([promoted, rest.promoting, meta["notify_operation"]], [[], promoting, "promote"]);
});
