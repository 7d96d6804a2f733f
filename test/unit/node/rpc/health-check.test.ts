// What each node finds wrong comes together, and clocks are compared without taking the time on the way for a difference.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { CheckupExchange } from "../../../../runtime/node/rpc/health-check.ts";
import { createMessageCodec } from "../../../../runtime/protocol/codec-message.ts";
import type { CheckupMessage, Finding } from "../../../../runtime/protocol/peer/health-check.ts";

const FULL: Finding = { topic: "space", text: "The disk is full.", command: "df" };

/** Two nodes; each message is `wayMs` on its way. The second one's clock is ahead, and it examines for 100 ms. */
function twoNodes(aheadMs: number, wayMs: number) {
  let nowMs = 1_000_000;
  const codec = createMessageCodec();
  const exchanges = new Map<number, CheckupExchange>();
  for (const self of [1, 2]) {
    const send = (to: number, message: CheckupMessage): void => {
      const [decoded] = codec.decodeAll(codec.encode(message));
      assert.ok(decoded !== undefined && "value" in decoded);
      const heard = decoded.value;
      assert.ok(heard.type === "checkup-wanted" || heard.type === "checkup-given");
      queueMicrotask(() => {
        nowMs += wayMs;
        void exchanges.get(to)?.hear(self, heard);
      });
    };
    const examine = async (): Promise<readonly Finding[]> => {
      if (self === 2) nowMs += 100;
      return self === 2 ? [FULL] : [];
    };
    const clock = () => nowMs + (self === 2 ? aheadMs : 0);
    const exchange = new CheckupExchange({ self, version: `${self}.0`, peers: () => [3 - self], send, examine, clock });
    exchanges.set(self, exchange);
  }
  return exchanges;
}

test("each node says what it finds, its release, and how its clock goes", async () => {
  for (const [aheadMs, clockAheadMs] of [
    [0, 0],
    [300, 0],
    [-300, 0],
    [5_000, 4_600],
    [-5_000, -4_600],
  ] as const) {
    assert.deepEqual(await twoNodes(aheadMs, 400).get(1)?.ask(), [
      { from: 1, answer: { version: "1.0", findings: [], clockAheadMs: 0 } },
      { from: 2, answer: { version: "2.0", findings: [FULL], clockAheadMs } },
    ]);
  }
});

test("who does not answer is named, after a while", async (t) => {
  t.after(() => mock.timers.reset());
  mock.timers.enable({ apis: ["setTimeout"] });
  const options = { self: 1, version: "1.0", peers: () => [2], send: () => {}, examine: async () => [] };
  const asked = new CheckupExchange(options).ask();
  mock.timers.tick(15_000);
  assert.deepEqual((await asked)[1], { from: 2 });
});
