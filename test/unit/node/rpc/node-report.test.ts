// What each node tells of itself comes together, and who does not answer is named.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { AccountExchange } from "../../../../runtime/node/rpc/node-report.ts";
import { createMessageCodec } from "../../../../runtime/protocol/codec-message.ts";
import type { AccountFile, AccountMessage } from "../../../../runtime/protocol/peer/node-report.ts";

const fileOf = (id: number): AccountFile => ({ name: "plans/1.xml", text: `of ${id}` });

/** Two nodes, and a third one that is silent. `name`: what the second one calls its file. */
function exchanges(name = "plans/1.xml"): ReadonlyMap<number, AccountExchange> {
  const codec = createMessageCodec();
  const all = new Map<number, AccountExchange>();
  for (const self of [1, 2]) {
    const send = (to: number, message: AccountMessage): void => {
      const [decoded] = codec.decodeAll(codec.encode(message));
      if (decoded === undefined || !("value" in decoded)) return;
      const { value } = decoded;
      assert.ok(value.type === "account-wanted" || value.type === "account-given");
      void all.get(to)?.hear(self, value);
    };
    const give = async () => [{ ...fileOf(self), ...(self === 2 ? { name } : {}) }];
    all.set(self, new AccountExchange({ self, peers: () => [1, 2, 3].filter((id) => id !== self), send, give }));
  }
  return all;
}

async function asked(t: { after(done: () => void): void }, all: ReadonlyMap<number, AccountExchange>) {
  t.after(() => mock.timers.reset());
  mock.timers.enable({ apis: ["setTimeout"] });
  const answer = all.get(1)?.ask();
  await new Promise((resolve) => setImmediate(resolve));
  mock.timers.tick(30_000);
  return await answer;
}

test("accounts come together, by id", async (t) => {
  assert.deepEqual(await asked(t, exchanges()), [
    { from: 1, files: [fileOf(1)] },
    { from: 2, files: [fileOf(2)] },
    { from: 3 },
  ]);
});

test("a file that would lie elsewhere is not taken", async (t) => {
  for (const name of ["../../etc/passwd", "/etc/passwd", "a/../b", "a/b/c"]) {
    const [, second] = (await asked(t, exchanges(name))) ?? [];
    assert.deepEqual(second, { from: 2 }, name);
    mock.timers.reset();
  }
});
