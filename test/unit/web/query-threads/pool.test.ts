// The sharing and the limits of queries, with threads that answer on command.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { MAX_PENDING_QUERIES, QueryPool } from "../../../../runtime/web/query-threads/pool.ts";

function createPool() {
  const started: { thread: object; name: string; finish(result: unknown): void }[] = [];
  const pool = new QueryPool(() => {
    const thread = {
      answer: ({ name }: { name: string }) => new Promise((finish) => started.push({ thread, name, finish })),
      stop: async () => {},
    };
    return thread;
  });
  // `revision` stands for the state of the cluster, and rises with each change.
  const ask = (name: string, input: unknown = {}, revision = 1) => pool.answer({ socket: "s", name, input }, revision);
  return { started, ask };
}

test("identical queries share one run, but none that began before a change", async () => {
  const { started, ask } = createPool();
  const answers = [ask("events")];
  await nextTurn();
  answers.push(ask("events"), ask("events", {}, 2), ask("events", {}, 3));
  await nextTurn();
  assert.equal(started.length, 1);
  started[0]?.finish("old");
  await nextTurn();
  started[1]?.finish("new");
  assert.deepEqual(await Promise.all(answers), ["old", "old", "new", "new"]);
  void ask("events", {}, 3);
  await nextTurn();
  assert.equal(started.length, 3, "a result is not kept");
});

test("a what-if holds up no other query", async () => {
  const { started, ask } = createPool();
  for (const name of ["whatIf", "resource", "events"]) void ask(name);
  await nextTurn();
  assert.equal(new Set(started.map(({ thread }) => thread)).size, 3);
});

test("few queries run at once, and too many are refused", async () => {
  const { started, ask } = createPool();
  for (let id = 0; id < MAX_PENDING_QUERIES; id += 1) void ask("incident", { id });
  await assert.rejects(ask("events"), { code: "too-many-requests" });
  await nextTurn();
  assert.equal(started.length, 6);
  started[0]?.finish(null);
  await nextTurn();
  assert.equal(started.length, 7);
});
