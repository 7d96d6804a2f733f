// Waiting is driven by the node's pushes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { connectApi } from "../../../runtime/client/connection.ts";
import { watch } from "../../../runtime/client/watch.ts";
import { FakeNode } from "../cli/fake-node.ts";

test("a push ends the wait, and reaches every subscriber", { timeout: 60_000 }, async (t) => {
  const node = await FakeNode.start();
  const connection = await connectApi(node.socket);
  t.after(async () => {
    connection.close();
    await node.stop();
  });
  const pushed = new Promise((resolve) => void connection.subscribe(0, resolve));
  const stop = new AbortController();
  const updates = watch(connection, { timeoutMs: 600_000, recheckMs: 600_000, signal: stop.signal });
  await updates.next();
  await connection.call("status", {});
  const next = updates.next();
  await nextTurn();
  node.events.changed();
  assert.equal((await next).done, false);
  assert.deepEqual(await pushed, { push: "changed" });
  stop.abort();
  assert.equal((await updates.next()).done, true);
});
