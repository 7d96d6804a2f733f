// Calls between nodes: timeouts, invalid and stale responses, failing handlers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { rpcNetwork } from "./network.ts";

test("callAll returns every member by id, and an invalid response counts as none", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  for (const name of ["../../etc/passwd", "/etc/passwd", "a/../b", "a/b/c"]) {
    const { node } = rpcNetwork(4, { dead: [4] });
    const files = (id: number) => [{ name: id === 3 ? name : "plans/1.xml", text: `of ${id}` }];
    for (const id of [1, 2, 3]) node(id).serve("account", async () => ({ files: files(id) }));
    const responses = node(2).callAll("account", {});
    await nextTurn();
    t.mock.timers.tick(30_000);
    assert.deepEqual(await responses, [
      { from: 1, result: { files: files(1) } },
      { from: 2, result: { files: files(2) } },
      { from: 3, result: undefined },
      { from: 4, result: undefined },
    ]);
  }
});

test("a response to an earlier incarnation, or from another node, is dropped", async () => {
  const [earlier, later] = [rpcNetwork(3, { dead: [2] }), rpcNetwork(3, { dead: [2] })];
  void earlier.node(1).call(2, "account", {});
  const result = later.node(1).call(2, "account", {});
  const respond = (from: number, { sent }: typeof later, text: string) =>
    later.node(1).receive(from, { ...sent[0]?.message, type: "account-given", files: [{ name: "a", text }] });
  await respond(2, earlier, "stale");
  await respond(3, later, "forged");
  await respond(2, later, "right");
  assert.equal((await result)?.files[0]?.text, "right");
});

test("a failing diagnostic handler is logged; any other is a bug", async () => {
  const { node, failed } = rpcNetwork(2);
  node(1).serve("account", () => Promise.reject(new Error("account")));
  node(1).serve("bundle", () => Promise.reject(new Error("bundle")));
  await node(1).receive(2, { type: "account-wanted", request: 1 });
  assert.deepEqual(failed, ["account-wanted"]);
  await assert.rejects(node(1).receive(2, { type: "bundle-wanted", sha512: "" }), /bundle/);
});
